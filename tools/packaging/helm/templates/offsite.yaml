{{- if and ((.Values.offsite).archive).destination (not .Values.archive.enabled) }}
{{- fail "offsite.archive copies the archive: set archive.enabled" }}
{{- end }}
{{- if ((.Values.offsite).backup).destination }}
{{- $backup := .Values.offsite.backup }}
{{- $secret := $backup.existingSecret | default (include "kvorum.authSecret" .) }}
{{- $advice := "set offsite.backup.recipients to public keys from age-keygen" }}
{{- /* Its own name keeps it out of the headless Service, which lists the members. */}}
{{- $labels := include "kvorum.selector" . | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/name" "kvorum-offsite" }}
{{- $name := printf "%s-offsite" (include "kvorum.name" .) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "kvorum.metadata" (list . $name) | nindent 2 }}
spec:
  schedule: {{ quote $backup.schedule }}
  suspend: {{ .Values.maintenance }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: 86400
      template:
        metadata:
          labels:
            {{- toYaml (merge $labels .Values.podLabels) | nindent 12 }}
          {{- with .Values.podAnnotations }}
          annotations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          {{- include "kvorum.podSettings" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: upload
              {{- include "kvorum.containerSettings" . | nindent 14 }}
              command: [bash, -c, {{ .Files.Get "files/upload-backup" | quote }}, upload-backup]
              args:
                - --nodes={{ include "kvorum.mainNodes" . }}
                {{- with $backup.user }}
                - {{ printf "--user=%s" . | quote }}
                {{- end }}
                {{- range include "kvorum.tlsFlags" . | splitList " " | compact }}
                - {{ . }}
                {{- end }}
              env:
                - {name: DESTINATION, value: {{ quote $backup.destination }}}
                - name: RECIPIENTS
                  value: {{ join "\n" $backup.recipients | required $advice | quote }}
                {{- $password := list "KVORUM_PASSWORD" $secret "password" }}
                {{- include "kvorum.secretVariable" $password | nindent 16 }}
                {{- include "kvorum.rcloneVariables" . | nindent 16 }}
              resources:
                {{- toYaml .Values.offsite.resources | nindent 16 }}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                {{- include "kvorum.rcloneMounts" . | nindent 16 }}
                {{- if .Values.tls.enabled }}
                - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
                {{- end }}
          volumes:
            {{- include "kvorum.rcloneVolumes" . | nindent 12 }}
            {{- if .Values.tls.enabled }}
            {{- include "kvorum.tlsVolume" . | nindent 12 }}
            {{- end }}
{{- end }}
