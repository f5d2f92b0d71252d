{{- if .Values.archive.enabled }}
{{- $name := include "kvorum.name" . }}
{{- $archive := .Values.archive }}
{{- $secret := $archive.existingSecret | default (include "kvorum.authSecret" .) }}
{{- $copies := ((.Values.offsite).archive).destination }}
{{- /* Its own name keeps it out of the headless Service, which lists the members. */}}
{{- $selector := include "kvorum.selector" . | fromYaml }}
{{- $_ := set $selector "app.kubernetes.io/name" "kvorum-archive" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kvorum.metadata" (list . (printf "%s-archive" $name)) | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ $name }}-headless
  # Otherwise an upgrade would wait for a failing pod instead of replacing it.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- toYaml (merge (dict) $selector .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kvorum.podSettings" . | nindent 6 }}
      {{- with $archive.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $archive.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: archive
          {{- include "kvorum.containerSettings" . | nindent 10 }}
          args:
            - backup
            - --archive=/var/lib/kvorum-backups/archive
            - --nodes={{ include "kvorum.mainNodes" . }}
            - --every={{ $archive.every }}
            - --keep={{ int $archive.keep }}
            - --password-file=/etc/kvorum-password/password
            {{- with $archive.user }}
            - {{ printf "--user=%s" . | quote }}
            {{- end }}
            {{- range include "kvorum.tlsFlags" . | splitList " " | compact }}
            - {{ . }}
            {{- end }}
          env:
            # For commands in `kubectl exec`. The archiver uses the file, which is renewed.
            {{- $password := list "KVORUM_PASSWORD" $secret "password" }}
            {{- include "kvorum.secretVariable" $password | nindent 12 }}
            # For `kvorum events`.
            - {name: TMPDIR, value: /var/lib/kvorum-backups}
          resources:
            {{- toYaml $archive.resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: archive, mountPath: /var/lib/kvorum-backups}
            - {name: password, mountPath: /etc/kvorum-password, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
            {{- end }}
        {{- if $copies }}
        {{- include "kvorum.archiveCopyContainer" . | nindent 8 }}
        {{- end }}
      volumes:
        - name: password
          secret:
            secretName: {{ quote $secret }}
            items: [{key: password, path: password}]
            defaultMode: 288  # 0440
        {{- if $copies }}
        {{- include "kvorum.rcloneVolumes" . | nindent 8 }}
        {{- end }}
        {{- if .Values.tls.enabled }}
        {{- include "kvorum.tlsVolume" . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    {{- include "kvorum.claim" (list "archive" $archive.volume) | nindent 4 }}
{{- end }}
