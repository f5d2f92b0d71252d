{{/*
The Service's name, and the prefix of all others. It must begin with a letter and have no dots. A
StatefulSet with more than 52 characters can't create pods, and "-replica" takes 8 of them.
*/}}
{{- define "kvorum.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- if not (regexMatch "^[a-z]" $name) -}}
{{- $name = printf "kvorum-%s" $name -}}
{{- else if not (contains "kvorum" $name) -}}
{{- $name = printf "%s-kvorum" $name -}}
{{- end -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- if gt (len $name) 44 -}}
{{- $name = printf "%s-%s" (trunc 35 $name) (sha256sum $name | trunc 8) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* What follows a Service's name in DNS. */}}
{{- define "kvorum.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* What follows a pod's name in DNS. */}}
{{- define "kvorum.podDomain" -}}
{{ include "kvorum.name" . }}-headless.{{ include "kvorum.domain" . }}
{{- end }}

{{/* The names of a group's pods, as JSON. Takes (list <root> <"voters" or "readReplicas">). */}}
{{- define "kvorum.podNames" -}}
{{- $root := first . -}}
{{- $suffix := ternary "" "-replica" (eq (last .) "voters") -}}
{{- $names := list -}}
{{- range until (int (index $root.Values (last .)).count) -}}
{{- $names = append $names (printf "%s%s-%d" (include "kvorum.name" $root) $suffix .) -}}
{{- end -}}
{{- toJson $names -}}
{{- end }}

{{/* The group that backups, the archive and `helm test` use. A standby has only replicas. */}}
{{- define "kvorum.mainGroup" -}}
{{ ternary "voters" "readReplicas" (gt (int .Values.voters.count) 0) }}
{{- end }}

{{/* The client addresses of that group, separated by commas. */}}
{{- define "kvorum.mainNodes" -}}
{{- $nodes := list }}
{{- range include "kvorum.podNames" (list . (include "kvorum.mainGroup" .)) | fromJsonArray }}
{{- $nodes = append $nodes (printf "%s.%s:6379" . (include "kvorum.podDomain" $)) }}
{{- end }}
{{- join "," $nodes }}
{{- end }}

{{/* The name of that group's Service and StatefulSet. */}}
{{- define "kvorum.mainName" -}}
{{ include "kvorum.name" . }}{{ if eq (int .Values.voters.count) 0 }}-replica{{ end }}
{{- end }}

{{/*
Each spelling of the names of the Services and of a pod, separated by commas.
Takes (list <root> <the pod's name>).
*/}}
{{- define "kvorum.hosts" -}}
{{- $root := first . -}}
{{- $name := include "kvorum.name" $root -}}
{{- $namespace := $root.Release.Namespace -}}
{{- $headless := printf "%s-headless" $name -}}
{{- $hosts := list -}}
{{- range list $name (printf "%s-replica" $name) $headless (printf "%s.%s" (last .) $headless) -}}
{{- $full := printf "%s.%s" . (include "kvorum.domain" $root) -}}
{{- $short := printf "%s.%s" . $namespace -}}
{{- $hosts = concat $hosts (list . $short (printf "%s.svc" $short) $full) -}}
{{- end -}}
{{- join "," $hosts -}}
{{- end }}

{{- define "kvorum.authSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-auth" (include "kvorum.name" .)) }}
{{- end }}

{{- define "kvorum.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "kvorum.name" .)) }}
{{- end }}

{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes (list <root> <name>). */}}
{{- define "kvorum.metadata" -}}
{{- $root := first . -}}
name: {{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "kvorum.selector" $root | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
  helm.sh/chart: {{ printf "kvorum-%s" $root.Chart.Version | replace "+" "_" }}
{{- end }}
