{{- if not .Values.operator.enabled }}
{{- if ne .Values.updateStrategy "Rolling" }}{{ fail "updateStrategy: Recreate requires operator.enabled" }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "braid.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.replicas }}
  # The first pod is not ready before the others run.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: {{ .Values.deletionPolicy }}, whenScaled: Retain}
  selector:
    matchLabels: {{- include "braid.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "braid.labels" . | nindent 8 }}
      annotations: {{- include "braid.podAnnotations" . | nindent 8 }}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      serviceAccountName: {{ .Release.Name }}
      terminationGracePeriodSeconds: {{ add 60 .Values.preStopSeconds }}
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- range $name, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if $value }}
      {{ $name }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "braid.labels" . | nindent 14 }}
      {{- if .Values.zones.enabled }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.zones.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{- include "braid.labels" . | nindent 14 }}
      initContainers:
        - name: zone
          image: {{ .Values.image | quote }}
          args: [pod-zone, $(NODE_NAME), /run/braid/zone/name]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 64Mi}
          securityContext: {{ include "braid.restrictedContainer" . }}
          volumeMounts:
            - {name: zone, mountPath: /run/braid/zone}
            - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      {{- end }}
      containers:
        - name: braid
          image: {{ .Values.image | quote }}
          args: {{- include "braid.arguments" . | nindent 12 }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: POD_CORES, valueFrom: {resourceFieldRef: {resource: requests.cpu}}}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          resources: {{ toJson .Values.resources }}
          ports:
            {{- range include "braid.clientPorts" . | fromYamlArray }}
            - {name: {{ .name }}, containerPort: {{ .port }}}
            {{- end }}
            - {name: cluster, containerPort: 7400}
            {{- if .Values.external.enabled }}
            - {name: kafka-external, containerPort: 9094}
            {{- end }}
          # A node does not answer while it reads its journals, which gets ten minutes.
          startupProbe:
            httpGet: {path: /livez, {{ include "braid.probePort" . }}}
            periodSeconds: 2
            failureThreshold: 300
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, {{ include "braid.probePort" . }}}
            periodSeconds: 10
            failureThreshold: 60
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: "/readyz?in_sync", {{ include "braid.probePort" . }}}
            periodSeconds: 2
            failureThreshold: 3
            timeoutSeconds: 5
          {{- with .Values.preStopSeconds }}
          lifecycle:
            preStop: {sleep: {seconds: {{ . }}}}
          {{- end }}
          securityContext: {{ include "braid.restrictedContainer" . }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/braid}
            - {name: credentials, mountPath: /run/braid/credentials, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /run/braid/tls, readOnly: true}
            {{- end }}
            {{- if .Values.zones.enabled }}
            - {name: zone, mountPath: /run/braid/zone, readOnly: true}
            {{- end }}
            {{- range $number, $secret := .Values.secretMounts }}
            - {name: secret-{{ $number }}, mountPath: /run/secrets/{{ $secret }}, readOnly: true}
            {{- end }}
      volumes:
        - name: credentials
          secret: {secretName: {{ include "braid.credentialsSecret" . | quote }}, defaultMode: 0440}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ required "without the operator, tls.enabled requires tls.secretName" .Values.tls.secretName | quote }}
            defaultMode: 0440
        {{- end }}
        {{- if .Values.zones.enabled }}
        - {name: zone, emptyDir: {}}
        # Only the init container gets the service account's token.
        - name: service-account
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
        {{- end }}
        {{- range $number, $secret := .Values.secretMounts }}
        - name: secret-{{ $number }}
          secret: {secretName: {{ $secret | quote }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "braid.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "braid.labels" . | nindent 6 }}
{{- end }}
