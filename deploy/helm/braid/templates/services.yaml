{{- if not .Values.operator.enabled }}
# Gives each pod a name, by which the nodes find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "braid.labels" . | nindent 4 }}
    operator.braid/service: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "braid.labels" . | nindent 4 }}
  ports: {{- include "braid.clientPorts" . | trim | nindent 4 }}
    - {name: cluster, port: 7400, appProtocol: tcp}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-clients
  labels: {{- include "braid.labels" . | nindent 4 }}
    operator.braid/service: clients
spec:
  selector: {{- include "braid.labels" . | nindent 4 }}
  ports: {{- include "braid.clientPorts" . | trim | nindent 4 }}
{{- range until (.Values.external.enabled | ternary (int .Values.replicas) 0) }}
{{- $pod := printf "%s-%d" $.Release.Name . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-external
  labels: {{- include "braid.labels" $ | nindent 4 }}
    operator.braid/service: external
  annotations:
    {{- $host := dict "external-dns.alpha.kubernetes.io/hostname" (printf "%s.%s" $pod $.Values.external.domain) }}
    {{- merge $host $.Values.external.annotations | toYaml | nindent 4 }}
spec:
  type: {{ $.Values.external.type }}
  publishNotReadyAddresses: true
  selector: {{- include "braid.labels" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    {{- if $.Values.tls.enabled }}
    - {name: mqtts, port: 8883, appProtocol: tls}
    - {name: amqps, port: 5671, appProtocol: tls}
    - {name: kafka-external, port: 9094, appProtocol: tls}
    {{- else }}
    - {name: mqtt, port: 1883, appProtocol: tcp}
    - {name: amqp, port: 5672, appProtocol: tcp}
    - {name: kafka-external, port: 9094, appProtocol: tcp}
    {{- end }}
{{- end }}
{{- end }}
