{{- /* `helm test`. The pod lacks the chart's labels, so that no Service selects it. */ -}}
{{- $name := include "kvorum.name" . -}}
{{- $password := list "REDISCLI_AUTH" (include "kvorum.authSecret" .) "password" -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  namespace: {{ .Release.Namespace | quote }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  {{- include "kvorum.podSettings" . | nindent 2 }}
  {{- with .Values.voters.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: test
      {{- include "kvorum.containerSettings" . | nindent 6 }}
      command:
        - sh
        - -exc
        - |
          cli="redis-cli -e -h {{ $name }} {{ include "kvorum.tlsFlags" . }}"
          $cli exists kvorum-helm-test
          test "`$cli raft members | grep -cx voter`" -eq {{ int .Values.voters.count }}
      env:
        {{- include "kvorum.secretVariable" $password | nindent 8 }}
      resources:
        requests: {cpu: 10m, memory: 32Mi}
        limits: {memory: 32Mi}
      {{- if .Values.tls.enabled }}
      volumeMounts:
        - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
  volumes:
    {{- include "kvorum.tlsVolume" . | nindent 4 }}
      {{- end }}
