{{/* kvorum.yaml without raft.join: the value `config`, and the options that the chart needs. */}}
{{- define "kvorum.config" -}}
{{- $own := include "kvorum.ownOptions" . | fromYaml -}}
{{- $config := deepCopy .Values.config -}}
{{- $reserved := list "raft.join" "raft.advertise" "raft.replica" "node.site" -}}
{{- $reserved = concat $reserved (list "raft.secret" "server.requirepass") -}}
{{- range $section, $options := $config -}}
{{- range $key, $_ := $options -}}
{{- $option := printf "%s.%s" $section $key -}}
{{- if or (has $option $reserved) (hasKey (get $own $section | default dict) $key) -}}
{{- fail (printf "the chart sets %s: remove it from config, and see values.yaml" $option) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toYaml (mergeOverwrite $config $own) -}}
{{- end }}

{{- define "kvorum.ownOptions" -}}
server:
  bind: ["0.0.0.0", "-::"]
  port: {{ ternary 0 6379 .Values.tls.enabled }}
raft:
  peer_port: 7379
node:
  # The top of a volume belongs to root, so the node could not keep others out of it.
  data_dir: /var/lib/kvorum/data
  backup_dir: /var/lib/kvorum-backups
http:
  bind: ["0.0.0.0", "-::"]
  port: 9379
  tls: {{ .Values.tls.enabled }}
{{- if .Values.tls.enabled }}
tls:
  port: 6379
  cert_file: /etc/kvorum-tls/tls.crt
  key_file: /etc/kvorum-tls/tls.key
  ca_file: /etc/kvorum-tls/ca.crt
  auth_clients: {{ ternary "yes" "no" .Values.tls.authClients | quote }}
  peers: true
  peer_ca_file: /etc/kvorum-tls/ca.crt
{{- end }}
{{- end }}

{{/* The flags of redis-cli and `kvorum backup` in a pod, separated by spaces. */}}
{{- define "kvorum.tlsFlags" -}}
{{- if .Values.tls.enabled -}}
--tls --cacert /etc/kvorum-tls/ca.crt
{{- if .Values.tls.authClients }} --cert /etc/kvorum-tls/tls.crt --key /etc/kvorum-tls/tls.key
{{- end -}}
{{- end -}}
{{- end }}
