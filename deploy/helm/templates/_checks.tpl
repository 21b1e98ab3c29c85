{{/* Refuses combinations of values. values.schema.json checks each value by itself. */}}
{{- define "odradek.checks" -}}
{{- $name := include "odradek.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" $name) }}
  {{- fail (printf "%s cannot name the Services: it must begin with a letter, and have no dot and at most 50 characters. Choose another release name." $name) }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if gt (sub .spec.replicas $.Values.nodes) 1 }}
    {{- fail (printf "nodes=%v would stop several of the %v brokers at once. Drain and remove one at a time." $.Values.nodes .spec.replicas) }}
  {{- end }}
  {{- $installed := (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
  {{- if ne (include "odradek.bytes" $installed) (include "odradek.bytes" $.Values.storage.size) }}
    {{- fail (printf "storage.size is %s, but Kubernetes keeps the StatefulSet at %s. %s" $.Values.storage.size $installed (include "odradek.resizing" $)) }}
  {{- end }}
  {{- if gt (int $.Values.nodes) (int .spec.replicas) }}
    {{- with include "odradek.smallVolumes" $ }}{{ fail . }}{{ end }}
  {{- end }}
{{- end }}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
  {{- $installed := dig "metadata" "annotations" "odradek/voters" "" . }}
  {{- if and $installed (ne $installed (include "odradek.voters" $)) }}
    {{- fail (printf "voters and clusterDomain cannot change: the volumes belong to the voters %s. To add brokers, raise only nodes." $installed) }}
  {{- end }}
{{- end }}

{{- $fixed := include "odradek.fixedConfig" . | fromYaml | keys }}
{{- range concat $fixed (list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "log.dir" "controller.quorum.bootstrap.servers") }}
  {{- if hasKey $.Values.config . }}
    {{- fail (printf "config has %s, which the chart decides. Remove it." .) }}
  {{- end }}
{{- end }}

{{- with .Values }}
  {{- if regexMatch ":[^/]*$" .image.repository }}
    {{- fail "image.repository ends with a tag. Move the tag to image.tag." }}
  {{- end }}
  {{- if and .logins.secret (not (regexMatch "(^|;) *User:node *(;|$)" (dig "super.users" "User:node" .config))) }}
    {{- fail "super.users lacks User:node, so the nodes would refuse each other. Add User:node;User:admin." }}
  {{- end }}
  {{- if lt (int .nodes) (int .voters) }}
    {{- fail (printf "nodes=%v is less than voters=%v. For a new cluster of one node, also set voters=1." .nodes .voters) }}
  {{- end }}
  {{- if and .console.enabled (not .logins.secret) (not .console.secret) }}
    {{- fail "The console needs a login. Set console.secret or logins.secret." }}
  {{- end }}
  {{- if and .registry.enabled .logins.secret (not .registry.secret) }}
    {{- fail "The users of logins.secret do not apply to the registry, which would be open to all. Set registry.secret." }}
  {{- end }}
  {{- if and .external.enabled (not .external.unprotected) (not (and .tls.secret .logins.secret)) }}
    {{- fail "Outside access needs tls.secret and logins.secret. In a trusted network, set external.unprotected=true." }}
  {{- end }}
  {{- if and .external.enabled (eq .external.type "LoadBalancer") (not (contains "{id}" .external.host)) }}
    {{- fail "Each load balancer needs a name of its own. Set external.host to a name such as kafka-{id}.example.com." }}
  {{- end }}
{{- end }}
{{- end }}
