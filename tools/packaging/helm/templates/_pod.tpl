{{/* The pod of a group of members.yaml. */}}
{{- define "kvorum.pod" -}}
{{- $values := .root.Values -}}
metadata:
  labels:
    {{- toYaml (merge (dict) .selector $values.podLabels) | nindent 4 }}
  annotations:
    {{- /* raft.join is left out, so that scaling restarts nothing. */}}
    checksum/config: {{ include "kvorum.config" .root | sha256sum | quote }}
    kubectl.kubernetes.io/default-container: kvorum
    {{- with $values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- include "kvorum.podSettings" .root | nindent 2 }}
  terminationGracePeriodSeconds: {{ int $values.terminationGracePeriodSeconds }}
  {{- include "kvorum.placement" . | nindent 2 }}
  containers:
    {{- include "kvorum.nodeContainer" . | nindent 4 }}
    {{- if and .backup (not $values.maintenance) }}
    {{- include "kvorum.backupContainer" .root | nindent 4 }}
    {{- end }}
  volumes:
    - name: config
      configMap: {name: {{ include "kvorum.name" .root }}}
    {{- if not .backup }}
    - name: backups
      emptyDir: {}
    {{- end }}
    {{- if $values.tls.enabled }}
    {{- include "kvorum.tlsVolume" .root | nindent 4 }}
    {{- end }}
{{- end }}

{{- define "kvorum.podSettings" -}}
automountServiceAccountToken: false
# Their variables would begin with KVORUM_, like ours.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.placement" -}}
{{- $peers := dict "matchLabels" .selector -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $peers -}}
affinity:
  podAntiAffinity:
    {{- if eq .values.antiAffinity "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      {{- toYaml (list $term) | nindent 6 }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- toYaml (list (dict "weight" 100 "podAffinityTerm" $term)) | nindent 6 }}
    {{- end }}
  {{- with .values.nodeAffinity }}
  nodeAffinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      {{- toYaml $peers | nindent 6 }}
{{- with .values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "kvorum.tlsVolume" -}}
- name: tls
  secret: {secretName: {{ include "kvorum.tlsSecret" . | quote }}, defaultMode: 288}  # 0440
{{- end }}

{{/* Takes (list <name> <volume>). It has no labels, because an upgrade could not change them. */}}
{{- define "kvorum.claim" -}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    name: {{ first . }}
  spec:
    accessModes: [ReadWriteOnce]
    {{- with (last .).storageClass }}
    storageClassName: {{ quote . }}
    {{- end }}
    resources:
      requests: {storage: {{ (last .).size }}}
{{- end }}
