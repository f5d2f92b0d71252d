{{- $name := printf "%s-headless" (include "kvorum.name" .) -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "kvorum.metadata" (list . $name) | nindent 2 }}
spec:
  clusterIP: None
  # No pod is ready before the members have found each other by these names.
  publishNotReadyAddresses: true
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: peer, port: 7379, targetPort: peer}
    - {name: http, port: 9379, targetPort: http}
    {{- if (.Values.etcd).enabled }}
    - {name: etcd, port: 2379, targetPort: etcd}
    {{- end }}
