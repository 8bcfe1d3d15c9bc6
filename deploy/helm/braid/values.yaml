# The values down to `zones` are also the spec of a BraidCluster.

# The broker's image, which the operator uses too. Copy it to your registry first.
image: braid:0.1.0
imagePullSecrets: []
# The number of nodes. Only the operator can lower it safely.
replicas: 3
# A node runs one event loop for each requested core.
resources:
  requests: {cpu: "2", memory: 4Gi}
  limits: {memory: 4Gi}
storage:
  # Only the operator can change the size later.
  size: 50Gi
  # Empty selects the default storage class.
  className: ""
# Node settings by their dotted names, such as `log.level: debug`. A change restarts the nodes one by one.
# Shared settings count only when the cluster forms; change them later with a BraidSettings or `braid apply`.
settings: {}
# Further environment variables, in the form of a container's `env`.
env: []
# The names of Secrets to mount at /run/secrets/NAME, for `${file:...}` in settings and connectors.
secretMounts: []
# A Secret with the keys admin-password and cluster-secret. If empty, RELEASE-credentials is generated.
credentialsSecret: ""
# Use "::" if pods have IPv6 addresses only or first.
bindAddress: 0.0.0.0
# How long a restarted node must be ready before the next one restarts.
minReadySeconds: 30
# How long a stopping node keeps serving, so that load balancers can take it out first.
preStopSeconds: 5
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# Rolling or Recreate. Recreate stops all nodes for a new image, as some upgrades require. Operator only.
updateStrategy: Rolling
# Retain or Delete: what happens to the volumes when the cluster is deleted.
deletionPolicy: Retain

tls:
  enabled: false
  # A Secret with tls.crt, tls.key and, unless a public authority has signed it, ca.crt. The certificate must cover
  # *.RELEASE.NAMESPACE.svc. If empty, the operator issues and renews one.
  secretName: ""
  # Keeps the plain ports open inside Kubernetes. Probes and the operator then use them.
  plainPorts: false
  # The lifetime and further names of a certificate that the operator issues.
  validity: 90d
  dnsNames: []

# One Service for each pod. Kafka clients outside are told the address POD.DOMAIN:9094.
external:
  enabled: false
  domain: ""
  # LoadBalancer, or ClusterIP behind a gateway of your own.
  type: LoadBalancer
  annotations: {}

# Spreads the pods over zones, and sets node.rack to each pod's zone. This needs a ClusterRole that can get nodes.
zones:
  enabled: true
  # DoNotSchedule enforces the spread, but then each Kubernetes node must have a zone.
  whenUnsatisfiable: ScheduleAnyway

operator:
  # If true, the chart creates a BraidCluster. If false, it creates the StatefulSet and the Services itself.
  enabled: true
  # Set this to false if the namespace has an operator already. Run only one in a namespace.
  deploy: true
  interval: 5s
  resync: 1m
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 256Mi}

monitoring:
  # These two need the Prometheus Operator.
  serviceMonitor: false
  alerts: false
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboards: false
  # Labels by which your Prometheus selects ServiceMonitors and PrometheusRules.
  labels: {}
  # A Secret with the username and password of a user with the role monitoring. If empty, the operator creates one.
  credentialsSecret: ""
