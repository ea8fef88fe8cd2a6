{{- /* The broker warns of a settings file that sets nothing. */}}
{{- $settings := .Values.settings | default "data_path = '/data'" }}
{{- range $pool := include "robustmq.pools" . | fromJsonArray }}
{{- $selector := set (include "robustmq.selector" $ | fromYaml) "robustmq.io/pool" .name }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .setName }}
  {{- include "robustmq.metadata" $ | nindent 2 }}
    robustmq.io/pool: {{ quote .name }}
  annotations:
    robustmq.io/roles: {{ sortAlpha .roles | join "," }}
    robustmq.io/storage-size: {{ .storage.size }}
spec:
  replicas: {{ .replicas }}
  serviceName: {{ $.Release.Name }}-nodes
  # No pod is ready before a majority runs, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  updateStrategy: { type: {{ $.Values.updateStrategy }} }
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (dict "robustmq.io/broker" (has "broker" .roles | toString)) $selector $.Values.podLabels | toJson }}
      # Each pod carries its own settings file, so a faulty change cannot reach the pods that an update has not replaced.
      annotations: {{ merge (dict "robustmq.io/settings" $settings) $.Values.podAnnotations | toJson }}
    spec:
      {{- include "robustmq.pod" (dict "root" $ "pool" $pool) | nindent 6 }}
  {{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace .setName }}
  # Kubernetes refuses any change of this field.
  volumeClaimTemplates: {{ toJson .spec.volumeClaimTemplates }}
  {{- else }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .storage.size }} }
  {{- end }}
{{- end }}
