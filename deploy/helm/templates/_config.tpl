{{/* Nothing here depends on `nodes`, so that scaling restarts no pod. */}}

{{- define "odradek.voters" -}}
{{- range $id := until (int .Values.voters) -}}
{{ if $id }},{{ end }}{{ $id }}@{{ include "odradek.name" $ }}-{{ $id }}.{{ include "odradek.domain" $ }}:9093
{{- end }}
{{- end }}

{{- define "odradek.protocol" -}}
{{ if .Values.logins.secret }}SASL_{{ end }}{{ if .Values.tls.secret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* The configs that the value `config` may override. */}}
{{- define "odradek.defaultConfig" -}}
default.replication.factor: {{ min 3 .Values.voters }}
min.insync.replicas: {{ min 2 .Values.voters }}
offsets.topic.replication.factor: {{ min 3 .Values.voters }}
transaction.state.log.replication.factor: {{ min 3 .Values.voters }}
share.coordinator.state.topic.replication.factor: {{ min 3 .Values.voters }}
odradek.port.check.delay.ms: -1
{{- if and .Values.logins.secret .Values.logins.acls }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:node;User:admin
{{- end }}
{{- end }}

{{/* The configs on which the Services, probes and volumes rely. */}}
{{- define "odradek.fixedConfig" -}}
{{- $protocol := include "odradek.protocol" . }}
{{- $scheme := empty .Values.tls.secret | ternary "" "https://" -}}
log.dirs: /var/lib/odradek
controller.quorum.voters: {{ include "odradek.voters" . }}
controller.listener.names: CONTROLLER
inter.broker.listener.name: CLIENT
listener.security.protocol.map: CLIENT:{{ $protocol }},CONTROLLER:{{ $protocol }},EXTERNAL:{{ $protocol }}
odradek.admin.listener: '[::]:9404'
{{- if .Values.tls.secret }}
ssl.keystore.type: PEM
ssl.keystore.location: /etc/odradek/tls
ssl.truststore.type: PEM
ssl.truststore.location: /etc/odradek/tls/ca.crt
{{- end }}
{{- if .Values.registry.enabled }}
odradek.schema.registry.listener: '{{ $scheme }}[::]:8081'
odradek.schema.registry.unprotected: {{ not (and .Values.tls.secret .Values.registry.secret) }}
{{- end }}
{{- if .Values.console.enabled }}
odradek.console.listener: '{{ $scheme }}[::]:9080'
{{- end }}
{{- end }}

{{/* The configs are arguments and not a ConfigMap, so a pod keeps them until the rolling update reaches it. */}}
{{- define "odradek.arguments" -}}
{{- $defaults := include "odradek.defaultConfig" . | fromYaml }}
{{- $fixed := include "odradek.fixedConfig" . | fromYaml }}
{{- range $key, $value := mergeOverwrite $defaults .Values.config $fixed }}
{{- /* toJson writes a large number without an exponent. Kubernetes reads $$ as $. */}}
{{- $text := kindIs "string" $value | ternary $value (toJson $value) | replace "$" "$$" }}
- -c
- {{ printf "%s=%s" $key $text | quote }}
{{- end }}
{{- end }}
