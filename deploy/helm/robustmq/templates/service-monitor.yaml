{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (include "robustmq.selector" . | fromYaml) .Values.serviceMonitor.labels | toJson }}
spec:
  # The alerts in config/monitoring expect the job "robustmq".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "robustmq.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: https
      scheme: https
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      tlsConfig:
        # All pods have the same certificate.
        serverName: {{ .Release.Name }}-0.{{ include "robustmq.domain" . }}
        ca:
          secret: { name: {{ include "robustmq.nodeSecret" . | quote }}, key: ca.crt }
      {{- with .Values.serviceMonitor.tokenSecret }}
      authorization:
        credentials: { name: {{ quote . }}, key: token }
      {{- end }}
{{- end }}
