{{/* The settings that the chart owns, for .pool of the release .root. They become variables, which win over server.toml. */}}
{{- define "robustmq.settings" -}}
{{- $values := .root.Values }}
{{- $host := print "$(POD_NAME)." (include "robustmq.domain" .root) }}
{{- if .pool.isStateless }}{{ $host = "$(POD_IP)" }}{{ end }}
data_path: /data
roles: {{ join "," .pool.roles }}
node.id: $(POD_NAME)
node.zone: {{ .pool.zone | default "$(POD_ZONE)" | quote }}
node.advertised_host: {{ $values.advertisedHost | replace "{pod}" "$(POD_NAME)" | default $host | quote }}
{{- with .pool.shards }}
runtime.shards: {{ . }}
{{- end }}
security.profile: {{ ternary "open" "hardened" $values.auth.allowAnonymous }}
{{- if and $values.auth.allowAnonymous (not (regexMatch `(?m)^[^#]*anonymous"?\s*=` ($values.settings | default ""))) }}
auth.anonymous: true
{{- end }}
bootstrap.password_file: /secrets/auth/client-password
bootstrap.secret_key: {{ $values.protocols.rocketmq }}
bootstrap.operator_password_file: /secrets/auth/dashboard-password
metadata.token_file: /secrets/auth/cluster-token
grpc.host: 0.0.0.0
grpc.port: 1228
grpc.advertised: {{ $host }}:1228
grpc.tls.cert: /secrets/node/tls.crt
grpc.tls.key: /secrets/node/tls.key
grpc.tls.ca: /secrets/node/ca.crt
{{- if ($values.statelessBrokers).enabled }}
# The pods of a Deployment have no DNS names. This name matches the wildcard in the certificate of the nodes.
grpc.tls.peer_name: stateless.{{ include "robustmq.domain" .root }}
{{- end }}
cluster.port: 1238
http.enabled: true
http.host: 0.0.0.0
http.port: 58080
http.token_file: /secrets/auth/api-token
http.tls.enabled: true
http.tls.cert: /secrets/node/tls.crt
http.tls.key: /secrets/node/tls.key
{{- if and $values.serviceMonitor.enabled (not $values.serviceMonitor.tokenSecret) }}
http.metrics: anybody
{{- end }}
{{- if not $values.protocols.amqp }}
amqp.management.enabled: false
{{- else if $values.amqpManagement }}
amqp.management.enabled: true
amqp.management.host: 0.0.0.0
amqp.management.port: 15672
{{- if $values.tls.required }}
amqp.management.tls.enabled: true
amqp.management.tls.cert: /secrets/client/tls.crt
amqp.management.tls.key: /secrets/client/tls.key
{{- end }}
{{- end }}
{{- range include "robustmq.listeners" .root | fromYamlArray }}
{{- if .section }}
{{ .section }}.enabled: {{ .open }}
{{- if .open }}
{{ .section }}.host: 0.0.0.0
{{ .section }}.port: {{ .port }}
{{- if .tls }}
{{ .section }}.cert: /secrets/client/tls.crt
{{ .section }}.key: /secrets/client/tls.key
{{- if hasPrefix "rocketmq" .section }}
{{ .section }}.tls_mode: {{ ternary "enforcing" "permissive" $values.tls.required }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
