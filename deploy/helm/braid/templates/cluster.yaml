{{- if .Values.operator.enabled }}
apiVersion: operator.braid/v1alpha1
kind: BraidCluster
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "braid.labels" . | nindent 4 }}
spec:
  serviceAccountName: {{ .Release.Name }}
  {{- omit .Values "operator" "monitoring" "global" | toYaml | nindent 2 }}
{{- end }}
