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
  {{- with (index .Values (include "kvorum.mainGroup" .)).tolerations }}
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
          cli="redis-cli -e -h {{ include "kvorum.mainName" . }} {{ include "kvorum.tlsFlags" . }}"
          $cli exists kvorum-helm-test
          {{- /* Other releases may have voters too. */}}
          {{- $compare := ternary "-eq" "-ge" (empty (.Values.peers).join) }}
          test "`$cli raft members | grep -cx voter`" {{ $compare }} {{ int .Values.voters.count }}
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
