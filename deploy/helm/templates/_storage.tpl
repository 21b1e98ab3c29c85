{{/* Converts a quantity such as 1.5Gi, which the API server writes as 1536Mi. */}}
{{- define "odradek.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 "Pi" 0x4000000000000 }}
{{- $number := regexFind "^[0-9.]+" . }}
{{- mulf $number (get $units (trimPrefix $number .)) | int64 }}
{{- end }}

{{- define "odradek.resizing" -}}
To change the size, enlarge the claims, run "kubectl -n {{ .Release.Namespace }} delete statefulset/{{ include "odradek.name" . }} --cascade=orphan", and upgrade with the new storage.size.
{{- end }}

{{/* Has a warning if a new volume would be smaller than an existing one, whose data it might have to hold. */}}
{{- define "odradek.smallVolumes" -}}
{{- $largest := .Values.storage.size }}
{{- range $id := until (int .Values.nodes) }}
  {{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" (include "odradek.name" $) $id) }}
    {{- $size := .spec.resources.requests.storage }}
    {{- if gt (include "odradek.bytes" $size | int64) (include "odradek.bytes" $largest | int64) }}{{ $largest = $size }}{{ end }}
  {{- end }}
{{- end }}
{{- if ne $largest .Values.storage.size -}}
A new or replaced volume would get {{ .Values.storage.size }}, although a claim has {{ $largest }}. {{ include "odradek.resizing" . }}
{{- end }}
{{- end }}
