{{- /* The voters and the read replicas, if there are any, each have these three objects. */ -}}
{{- $name := include "kvorum.name" . }}
{{- $groups := list }}
{{- if gt (int .Values.voters.count) 0 }}
{{- $groups = list (dict "root" . "role" "voter" "name" $name "values" .Values.voters) }}
{{- end }}
{{- with .Values.readReplicas }}
{{- if gt (int .count) 0 }}
{{- $replicas := dict "root" $ "role" "replica" "name" (printf "%s-replica" $name) "values" . }}
{{- $groups = append $groups $replicas }}
{{- end }}
{{- end }}

{{- range $groups }}
{{- $_ := set . "backup" (and $.Values.backup.enabled (eq .name (include "kvorum.mainName" $))) }}
{{- $selector := include "kvorum.selector" $ | fromYaml }}
{{- $_ := set . "selector" (set $selector "app.kubernetes.io/component" .role) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kvorum.metadata" (list $ .name) | nindent 2 }}
  {{- with $.Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.service.type }}
  selector:
    {{- toYaml .selector | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 9379, targetPort: http}
    {{- if ($.Values.etcd).enabled }}
    - {name: etcd, port: 2379, targetPort: etcd}
    {{- end }}
    {{- with $.Values.service.extraPorts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kvorum.metadata" (list $ .name) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: {{ $.Values.unhealthyPodEvictionPolicy | default "AlwaysAllow" }}
  selector:
    matchLabels:
      {{- toYaml .selector | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kvorum.metadata" (list $ .name) | nindent 2 }}
spec:
  replicas: {{ int .values.count }}
  serviceName: {{ $name }}-headless
  # A pod is only ready with a majority, so it can't wait for its predecessor.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int $.Values.minReadySeconds }}
  updateStrategy:
    type: RollingUpdate
    # Without a partition, a pod that is deleted during an update would return in its old version.
    rollingUpdate: {partition: 0}
  selector:
    matchLabels:
      {{- toYaml .selector | nindent 6 }}
  template:
    {{- include "kvorum.pod" . | nindent 4 }}
  volumeClaimTemplates:
    {{- include "kvorum.claim" (list "data" .values.volume) | nindent 4 }}
    {{- if .backup }}
    {{- include "kvorum.claim" (list "backups" $.Values.backup.volume) | nindent 4 }}
    {{- end }}
{{- end }}
