{{- /* A Service for each member, through which those in other Kubernetes clusters reach it. */ -}}
{{- $service := (.Values.peers).service | default dict }}
{{- if $service.enabled }}
{{- $voters := include "kvorum.podNames" (list . "voters") | fromJsonArray }}
{{- $replicas := include "kvorum.podNames" (list . "readReplicas") | fromJsonArray }}
{{- range $pod := concat $voters $replicas }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "kvorum.metadata" (list $ $pod) | nindent 2 }}
  {{- with $service.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ replace "{pod}" $pod $value | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $service.type | default "LoadBalancer" }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  # No pod is ready before the members have reached it.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: peer, port: 7379, targetPort: peer}
{{- end }}
{{- end }}
