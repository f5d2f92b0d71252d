{{/* What a container with rclone needs: variables, mounts, and the volumes of its pod. */}}
{{- define "kvorum.rcloneVariables" -}}
- {name: RCLONE_CONFIG, value: /etc/kvorum-offsite/rclone.conf}
- {name: HOME, value: /tmp}
{{- end }}

{{- define "kvorum.rcloneMounts" -}}
- {name: offsite, mountPath: /etc/kvorum-offsite, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- end }}

{{- define "kvorum.rcloneVolumes" -}}
{{- $advice := "set offsite.existingSecret to a Secret with the key rclone.conf" -}}
- name: offsite
  secret:
    secretName: {{ required $advice .Values.offsite.existingSecret | quote }}
    defaultMode: 288  # 0440
- name: tmp
  emptyDir: {}
{{- end }}

{{- define "kvorum.archiveCopyContainer" -}}
{{- $offsite := .Values.offsite -}}
- name: offsite
  {{- include "kvorum.containerSettings" . | nindent 2 }}
  command: [bash, -c, {{ .Files.Get "files/copy-archive" | quote }}, copy-archive]
  args:
    - /var/lib/kvorum-backups/archive
    - {{ quote $offsite.archive.destination }}
    - {{ $offsite.archive.every }}
  env:
    {{- include "kvorum.rcloneVariables" . | nindent 4 }}
  resources:
    {{- toYaml $offsite.resources | nindent 4 }}
  volumeMounts:
    - {name: archive, mountPath: /var/lib/kvorum-backups, readOnly: true}
    {{- include "kvorum.rcloneMounts" . | nindent 4 }}
{{- end }}
