{{- $name := include "kvorum.name" . -}}
{{- include "kvorum.checkStandby" . -}}
{{- /* Empty voters would found a second cluster if only members outside their list had data. */ -}}
{{- $join := list -}}
{{- range list "voters" "readReplicas" -}}
{{- range include "kvorum.podNames" (list $ .) | fromJsonArray -}}
{{- $join = append $join (printf "%s.%s:7379" . (include "kvorum.podDomain" $)) -}}
{{- end -}}
{{- end -}}
{{- $join = concat $join ((.Values.peers).join | default list) -}}
{{- $config := include "kvorum.config" . | fromYaml -}}
{{- $_ := set $config.raft "join" $join -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.metadata" (list . $name) | nindent 2 }}
data:
  kvorum.yaml: |
    {{- toYaml $config | nindent 4 }}
