apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  {{- include "robustmq.metadata" . | nindent 2 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # Nodes become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector:
    {{- include "robustmq.selector" . | nindent 4 }}
  ports:
    - { name: catalogue, port: 1228, targetPort: catalogue }
    - { name: cluster, port: 1238, targetPort: cluster }
    - { name: https, port: 58080, targetPort: https }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  {{- include "robustmq.metadata" . | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  {{- include "robustmq.serviceType" .Values.service | nindent 2 }}
  selector:
    {{- include "robustmq.selector" . | nindent 4 }}
    robustmq.io/broker: "true"
  {{- include "robustmq.clientPorts" . | nindent 2 }}
{{- if .Values.amqpManagement }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-management
  {{- include "robustmq.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "robustmq.selector" . | nindent 4 }}
    robustmq.io/broker: "true"
  ports:
    - { name: management, port: 15672, targetPort: 15672 }
{{- end }}
{{- range $pool := include "robustmq.pools" . | fromJsonArray }}
{{- if and $.Values.podServices.enabled (has "broker" .roles) }}
{{- range until (int .replicas) }}
{{- $pod := printf "%s-%d" $pool.setName . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  {{- include "robustmq.metadata" $ | nindent 2 }}
  annotations: {{ toJson $.Values.podServices.annotations | replace "{pod}" $pod }}
spec:
  {{- include "robustmq.serviceType" $.Values.podServices | nindent 2 }}
  # The cluster sends Kafka clients to a node before its readiness probe has passed.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  {{- include "robustmq.clientPorts" $ | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
