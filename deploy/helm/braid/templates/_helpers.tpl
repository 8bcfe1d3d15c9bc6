{{/* apps/braid/kubernetes/workload.cpp makes the same objects for the operator. A test compares the two. */}}

{{- define "braid.labels" -}}
app.kubernetes.io/name: braid
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "braid.credentialsSecret" -}}
{{ .Values.credentialsSecret | default (printf "%s-credentials" .Release.Name) }}
{{- end }}

{{/* Not empty if the plain ports are open. */}}
{{- define "braid.hasPlainPorts" -}}
{{ if or (not .Values.tls.enabled) .Values.tls.plainPorts }}true{{ end }}
{{- end }}

{{- define "braid.clientPorts" -}}
{{- if include "braid.hasPlainPorts" . }}
- {name: mqtt, port: 1883, appProtocol: tcp}
- {name: amqp, port: 5672, appProtocol: tcp}
- {name: kafka, port: 9092, appProtocol: tcp}
- {name: http, port: 8080, appProtocol: http}
{{- end }}
{{- if .Values.tls.enabled }}
- {name: mqtts, port: 8883, appProtocol: tls}
- {name: amqps, port: 5671, appProtocol: tls}
- {name: kafka-tls, port: 9093, appProtocol: tls}
- {name: https, port: 8443, appProtocol: https}
{{- end }}
{{- end }}

{{- define "braid.restrictedContainer" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{- define "braid.probePort" -}}
{{ if include "braid.hasPlainPorts" . }}port: http, scheme: HTTP{{ else }}port: https, scheme: HTTPS{{ end }}
{{- end }}

{{- define "braid.arguments" -}}
{{- $bind := .Values.bindAddress }}
{{- $settings := dict
  "node.id" "$(POD_INDEX)"
  "cluster.service" (printf "%s.%s.svc" .Release.Name .Release.Namespace)
  "cluster.secret" "${file:/run/braid/credentials/cluster-secret}"
  "security.admin_password" "${file:/run/braid/credentials/admin-password}"
  "storage.path" "/var/lib/braid/data"
  "log.format" "json"
  "listeners.cluster.bind" $bind }}
{{- range list "mqtt" "kafka" "amqp" "http" }}
  {{- $_ := set $settings (printf "listeners.%s.bind" .) $bind }}
  {{- if not (include "braid.hasPlainPorts" $) }}{{ $_ := set $settings (printf "listeners.%s.port" .) "off" }}{{ end }}
{{- end }}
{{- if dig "requests" "cpu" "" .Values.resources }}{{ $_ := set $settings "node.loops" "$(POD_CORES)" }}{{ end }}
{{- if .Values.zones.enabled }}{{ $_ := set $settings "node.rack" "${file:/run/braid/zone/name}" }}{{ end }}
{{- if .Values.tls.enabled }}
  {{- $_ := set $settings "tls.certificate" "/run/braid/tls/tls.crt" }}
  {{- $_ := set $settings "tls.key" "/run/braid/tls/tls.key" }}
{{- end }}
{{- range $name, $value := .Values.settings }}{{ $_ := set $settings $name $value }}{{ end }}
{{- if .Values.external.enabled }}
  {{- $listener := dict "name" "external" "protocol" "kafka" "bind" $bind "port" 9094 "tls" .Values.tls.enabled
    "advertised" (printf "$(POD_NAME).%s:9094" .Values.external.domain) }}
  {{- $_ := set $settings "listeners.more" (append (get $settings "listeners.more" | default list) $listener) }}
{{- end -}}
- serve
{{- range $name, $value := $settings }}
- {{ printf "--set=%s=%s" $name (kindIs "string" $value | ternary $value (toRawJson $value)) | quote }}
{{- end }}
{{- end }}

{{/* Nodes encrypt and authenticate their own traffic, and must reach each other before they are ready. */}}
{{- define "braid.podAnnotations" -}}
{{- $all := deepCopy .Values.podAnnotations }}
{{- range list "traffic.sidecar.istio.io/excludeInboundPorts" "traffic.sidecar.istio.io/excludeOutboundPorts"
  "config.linkerd.io/skip-inbound-ports" "config.linkerd.io/skip-outbound-ports" }}
  {{- $_ := set $all . (list "7400" (get $all .) | compact | join ",") }}
{{- end }}
{{- toYaml $all }}
{{- end }}
