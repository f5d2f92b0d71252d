{{/* kvorum.yaml without raft.join: the value `config`, and the options that the chart needs. */}}
{{- define "kvorum.config" -}}
{{- $own := include "kvorum.ownOptions" . | fromYaml -}}
{{- if and .Values.tls.authClients (not .Values.tls.enabled) -}}
{{- fail "tls.authClients has no effect without TLS: set tls.enabled" -}}
{{- end -}}
{{- if and .Values.tls.existingSecret (not .Values.tls.enabled) -}}
{{- fail "tls.existingSecret has no effect without TLS: set tls.enabled" -}}
{{- end -}}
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

{{/* Refuses a release without voters that could never join its cluster. */}}
{{- define "kvorum.checkStandby" -}}
{{- if eq (int .Values.voters.count) 0 -}}
{{- $needs := "with voters.count=0, this release is a standby: set %s" -}}
{{- if eq (int .Values.readReplicas.count) 0 -}}
{{- fail (printf $needs "readReplicas.count") -}}
{{- else if not (.Values.peers).join -}}
{{- fail (printf $needs "peers.join to the members of the main release") -}}
{{- else if not .Values.auth.existingSecret -}}
{{- fail (printf $needs "auth.existingSecret to a copy of the main release's Secret") -}}
{{- else if and .Values.tls.enabled (not .Values.tls.existingSecret) -}}
{{- fail (printf $needs "tls.existingSecret to a certificate that the main release trusts") -}}
{{- end -}}
{{- end -}}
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
{{- if (.Values.etcd).enabled }}
etcd:
  # With this address, MemberList gives clients the name that the pod announces.
  bind: ["0.0.0.0", "-::"]
  port: 2379
  tls: {{ .Values.tls.enabled }}
  {{- if .Values.tls.authClients }}
  auth_clients: "yes"
  {{- end }}
{{- end }}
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
