{{- define "kvorum.containerSettings" -}}
{{- $advice := "set image.repository to an image built from tools/packaging/Dockerfile" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
image: {{ printf "%s:%s" (required $advice .Values.image.repository) $tag | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* Takes (list <variable> <Secret> <key>). */}}
{{- define "kvorum.secretVariable" -}}
- name: {{ index . 0 }}
  valueFrom:
    secretKeyRef: {name: {{ index . 1 | quote }}, key: {{ index . 2 }}}
{{- end }}

{{/* Takes a group of members.yaml. */}}
{{- define "kvorum.nodeContainer" -}}
{{- $values := .root.Values -}}
{{- $secret := include "kvorum.authSecret" .root -}}
{{- $hosts := include "kvorum.hosts" (list .root "$(POD_NAME)") | splitList "," -}}
{{- range $hosts -}}
{{- if hasSuffix (include "kvorum.domain" $.root) . -}}
{{- $hosts = append $hosts (printf "%s." .) -}}
{{- end -}}
{{- end -}}
- name: kvorum
  {{- include "kvorum.containerSettings" .root | nindent 2 }}
  {{- if $values.maintenance }}
  command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
  {{- else }}
  args:
    - --config=/etc/kvorum/kvorum.yaml
    {{- $podDomain := include "kvorum.podDomain" .root }}
    - --raft.advertise=$(POD_NAME).{{ ($values.peers).domain | default $podDomain }}:7379
    {{- if and ($values.peers).domain (not ($values.config.raft).advertise_client) }}
    - --raft.advertise-client=$(POD_NAME).{{ $podDomain }}:6379
    {{- end }}
    - --http.hosts={{ concat $hosts (dig "http" "hosts" list $values.config) | join "," }}
    {{- if eq .role "replica" }}
    - --replica
    {{- end }}
    {{- with .values.site }}
    - --site={{ . }}
    {{- end }}
  {{- if $values.drainSeconds }}
  lifecycle:
    preStop:
      exec: {command: [sleep, {{ int $values.drainSeconds | quote }}]}
  {{- end }}
  startupProbe:
    {{- include "kvorum.probe" (list $values "startup" "/health") | nindent 4 }}
  livenessProbe:
    {{- include "kvorum.probe" (list $values "liveness" "/health") | nindent 4 }}
  {{- end }}
  readinessProbe:
    {{- $ready := ternary "/ready" "/ready?eventual" (eq $values.keepCutOffReplicas false) }}
    {{- include "kvorum.probe" (list $values "readiness" $ready) | nindent 4 }}
    {{- /* Some versions ignore minReadySeconds with the policy Parallel (kubernetes#119234). */}}
    {{- if not (hasKey $values.probes.readiness "initialDelaySeconds") }}
    initialDelaySeconds: {{ int $values.minReadySeconds }}
    {{- end }}
  env:
    - name: POD_NAME
      valueFrom:
        fieldRef: {fieldPath: metadata.name}
    {{- /* The root is read-only, and memory overflows here while the data volume is full. */}}
    - {name: TMPDIR, value: /var/lib/kvorum-backups}
    {{- range list "KVORUM_SERVER_REQUIREPASS" "REDISCLI_AUTH" }}
    {{- include "kvorum.secretVariable" (list . $secret "password") | nindent 4 }}
    {{- end }}
    {{- $raftSecret := list "KVORUM_RAFT_SECRET" $secret "raft-secret" }}
    {{- include "kvorum.secretVariable" $raftSecret | nindent 4 }}
  ports:
    - {name: redis, containerPort: 6379}
    - {name: peer, containerPort: 7379}
    - {name: http, containerPort: 9379}
    {{- if ($values.etcd).enabled }}
    - {name: etcd, containerPort: 2379}
    {{- end }}
  resources:
    {{- toYaml .values.resources | nindent 4 }}
  terminationMessagePolicy: FallbackToLogsOnError
  volumeMounts:
    - {name: config, mountPath: /etc/kvorum, readOnly: true}
    - {name: data, mountPath: /var/lib/kvorum}
    - {name: backups, mountPath: /var/lib/kvorum-backups}
    {{- if $values.tls.enabled }}
    - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
    {{- end }}
{{- end }}

{{/* Takes (list <values> <probe> <path>). */}}
{{- define "kvorum.probe" -}}
{{- $values := first . -}}
{{- $scheme := ternary "HTTPS" "HTTP" $values.tls.enabled -}}
httpGet: {path: {{ last . | quote }}, port: http, scheme: {{ $scheme }}}
{{ toYaml (get $values.probes (index . 1)) }}
{{- end }}

{{- define "kvorum.backupContainer" -}}
{{- $backup := .Values.backup -}}
{{- $secret := $backup.existingSecret | default (include "kvorum.authSecret" .) -}}
{{- $unit := get (dict "s" 1 "m" 60 "h" 3600) (regexFind "[smh]" $backup.every) -}}
{{- $seconds := regexFind "[0-9]+" $backup.every | atoi | mul $unit -}}
- name: backup
  {{- include "kvorum.containerSettings" . | nindent 2 }}
  {{- /*
  `kvorum backup` begins with a backup, so a few restarts would push out all older ones. The shell
  waits until one is due. It also tries again after a refused login, because a container that has
  ended would take the pod out of the Service.
  */}}
  command:
    - sh
    - -c
    - |
      trap 'kill $!; wait; exit 0' TERM
      while true; do
        if ! find /var/lib/kvorum-backups/auto-*/receipt -newermt '{{ $seconds }} seconds ago' \
          2>/dev/null | grep -q .; then
          kvorum backup "$@" & wait $!
        fi
        sleep 10 & wait $!
      done
    - backup
  args:
    - --nodes=$(POD_NAME).{{ include "kvorum.podDomain" . }}:6379
    - --dir=/var/lib/kvorum-backups
    - --every={{ $backup.every }}
    - --keep={{ int $backup.keep }}
    {{- with $backup.user }}
    - {{ printf "--user=%s" . | quote }}
    {{- end }}
    {{- range include "kvorum.tlsFlags" . | splitList " " | compact }}
    - {{ . }}
    {{- end }}
  env:
    - name: POD_NAME
      valueFrom:
        fieldRef: {fieldPath: metadata.name}
    {{- include "kvorum.secretVariable" (list "KVORUM_PASSWORD" $secret "password") | nindent 4 }}
  resources:
    {{- toYaml $backup.resources | nindent 4 }}
  volumeMounts:
    - {name: backups, mountPath: /var/lib/kvorum-backups}
    {{- if .Values.tls.enabled }}
    - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
    {{- end }}
{{- end }}
