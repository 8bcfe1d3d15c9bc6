{{- if and .Values.operator.enabled .Values.operator.deploy }}
{{- $name := printf "%s-operator" .Release.Name }}
{{- $declared := list "braidacls" "braidbindings" "braidconnectors" "braidexchanges" "braidpolicies" "braidqueues"
  "braidquotas" "braidrules" "braidschemas" "braidsettings" "braidtopics" "braidusers" "braidvirtualhosts" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
---
# The operator has no rights outside its namespace, and cannot list or delete Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
rules:
  - {apiGroups: [operator.braid], resources: [braidclusters], verbs: [list]}
  # It patches these to set its finalizer.
  - {apiGroups: [operator.braid], resources: {{ toJson $declared }}, verbs: [list, patch]}
  - apiGroups: [operator.braid]
    resources:
      {{- range append $declared "braidclusters" }}
      - {{ . }}/status
      {{- end }}
    verbs: [patch]
  # A StatefulSet is replaced to change the size of its volumes.
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, patch]}
  - {apiGroups: [""], resources: [services], verbs: [list, create, patch, delete]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, create, patch]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, patch, delete]}
  - {apiGroups: [""], resources: [pods], verbs: [list, delete]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  # There is no leader election, so two operators must not overlap.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: braid-operator, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: braid-operator, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: operator
          image: {{ .Values.image | quote }}
          args: [operator, --interval={{ .Values.operator.interval }}, --resync={{ .Values.operator.resync }}]
          resources: {{ toJson .Values.operator.resources }}
          securityContext: {{ include "braid.restrictedContainer" . }}
{{- end }}
