{{- $monitoring := .Values.monitoring }}
{{- if $monitoring.serviceMonitor }}
{{- $secret := $monitoring.credentialsSecret | default (printf "%s-monitoring" .Release.Name) }}
{{- if not $monitoring.credentialsSecret }}
{{- if not .Values.operator.enabled }}
{{- fail "without the operator, monitoring.serviceMonitor requires monitoring.credentialsSecret" }}
{{- end }}
apiVersion: operator.braid/v1alpha1
kind: BraidUser
metadata:
  name: {{ $secret }}
spec:
  cluster: {{ .Release.Name }}
  roles: [monitoring]
  # Deleting the user would need the operator, which `helm uninstall` removes at the same time.
  deletionPolicy: Retain
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- merge (include "braid.labels" . | fromYaml) $monitoring.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "braid.labels" . | nindent 6 }}
      operator.braid/service: nodes
  # The alerts and dashboards expect these jobs. Only the leader of shard 0 answers those for details.
  {{- $jobs := dict "braid" "" "braid-groups" "group" }}
  {{- if $monitoring.dashboards }}
  {{- $jobs = dict "braid" "" "braid-groups" "group" "braid-queues" "queue" "braid-topics" "topic" }}
  {{- end }}
  endpoints:
    {{- range $job, $detail := $jobs }}
    - path: {{ if $detail }}/metrics/detail{{ else }}/metrics{{ end }}
      {{- if $detail }}
      params:
        {{ $detail }}: ["*"]
      {{- end }}
      {{- if include "braid.hasPlainPorts" $ }}
      port: http
      {{- else }}
      port: https
      scheme: https
      tlsConfig:
        serverName: {{ printf "%s-0.%s.%s.svc" $.Release.Name $.Release.Name $.Release.Namespace }}
        ca:
          secret: {name: {{ $.Values.tls.secretName | default (printf "%s-tls" $.Release.Name) | quote }}, key: ca.crt}
      {{- end }}
      basicAuth:
        username: {name: {{ $secret | quote }}, key: username}
        password: {name: {{ $secret | quote }}, key: password}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
    {{- end }}
{{- end }}
{{- if $monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{- merge (include "braid.labels" . | fromYaml) $monitoring.labels | toYaml | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboards }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboards
  labels: {{- include "braid.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  braid.json: {{ .Files.Get "files/braid.json" | toJson }}
  braid-groups.json: {{ .Files.Get "files/groups.json" | toJson }}
  braid-object-stores.json: {{ .Files.Get "files/object-stores.json" | toJson }}
  braid-queues.json: {{ .Files.Get "files/queues.json" | toJson }}
  braid-topics.json: {{ .Files.Get "files/topics.json" | toJson }}
{{- end }}
