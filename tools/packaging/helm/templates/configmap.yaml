{{- $name := include "kvorum.name" . -}}
{{- $join := list -}}
{{- range until (int .Values.voters.count) -}}
{{- $join = append $join (printf "%s-%d.%s:7379" $name . (include "kvorum.podDomain" $)) -}}
{{- end -}}
{{- $config := include "kvorum.config" . | fromYaml -}}
{{- $_ := set $config.raft "join" $join -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.metadata" (list . $name) | nindent 2 }}
data:
  kvorum.yaml: |
    {{- toYaml $config | nindent 4 }}
