{{- /* Generated Secrets outlive the release, like its volumes, whose data belongs to these tokens and passwords. */}}
{{- if not .Values.auth.existingSecret }}
{{- $name := include "robustmq.authSecret" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "robustmq.metadata" . | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- range list "cluster-token" "api-token" "client-password" "dashboard-password" }}
  {{ . }}: {{ dig "data" . (randAlphaNum 32 | b64enc) $existing | quote }}
  {{- end }}
  {{- /* An upgrade adds no encryption key, because a rollback would delete it. */}}
  {{- if or (not $existing) (dig "data" "encryption-key" "" $existing) }}
  encryption-key: {{ dig "data" "encryption-key" (randAlphaNum 48 | b64enc) $existing | quote }}
  {{- end }}
{{- end }}
{{- if not .Values.tls.nodeSecret }}
{{- $name := include "robustmq.nodeSecret" . }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}
  {{- include "robustmq.metadata" . | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- with lookup "v1" "Secret" .Release.Namespace $name }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $ca := genCAWithKey (print .Release.Name " node CA") 3650 (genPrivateKey "ecdsa") }}
  {{- $hosts := list (print "*." (include "robustmq.domain" .)) "localhost" }}
  {{- $node := genSignedCertWithKey .Release.Name (list "127.0.0.1") $hosts 3650 $ca (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $node.Cert }}
  tls.key: {{ b64enc $node.Key }}
  {{- end }}
{{- end }}
