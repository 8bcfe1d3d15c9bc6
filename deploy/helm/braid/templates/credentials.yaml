{{- if not (or .Values.operator.enabled .Values.credentialsSecret) }}
{{- $name := include "braid.credentialsSecret" . }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
# A tool that renders the chart without a connection, as Argo CD does, gets new values each time: set credentialsSecret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "braid.labels" . | nindent 4 }}
  {{- if eq .Values.deletionPolicy "Retain" }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
data:
  admin-password: {{ get $stored "admin-password" | default (randAlphaNum 24 | b64enc) | quote }}
  cluster-secret: {{ get $stored "cluster-secret" | default (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
