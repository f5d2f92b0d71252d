{{- /* Generated once. Like the volumes, they outlast upgrades and `helm uninstall`. */ -}}
{{- if not .Values.auth.existingSecret }}
{{- $name := include "kvorum.authSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "kvorum.metadata" (list . $name) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
data:
  password: {{ get $data "password" | default (randAlphaNum 32 | b64enc) | quote }}
  raft-secret: {{ get $data "raft-secret" | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}

{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := include "kvorum.tlsSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "kvorum.metadata" (list . $name) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  {{- if $data }}
  {{- toYaml $data | nindent 2 }}
  {{- else }}
  {{- $hosts := append (include "kvorum.hosts" (list . "*") | splitList ",") "localhost" }}
  {{- /* Clients accept no wildcard in front of a single label. */}}
  {{- $hosts = without $hosts (printf "*.%s-headless" (include "kvorum.name" .)) }}
  {{- $hosts = concat $hosts (dig "http" "hosts" list .Values.config) }}
  {{- $ca := genCA (printf "%s-ca" (include "kvorum.name" .)) 3650 }}
  {{- $own := genSignedCert (include "kvorum.name" .) (list "127.0.0.1") $hosts 3650 $ca }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $own.Cert }}
  tls.key: {{ b64enc $own.Key }}
  {{- end }}
{{- end }}
