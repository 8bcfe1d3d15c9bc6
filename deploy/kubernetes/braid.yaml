# Three nodes of Braid. ../README.md says what to do before and after `kubectl apply -f`.
apiVersion: v1
kind: Service
metadata:
  name: braid
spec:
  # Each pod has a name, braid-0.braid and so on. Nodes find each other by it before any of them is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: braid}
  ports:
    - {name: mqtt, port: 1883}
    - {name: amqp, port: 5672}
    - {name: cluster, port: 7400}
    - {name: http, port: 8080}
    - {name: kafka, port: 9092}
---
# For clients: any pod that is ready will do. Kafka's go on to the leader, by its pod's name.
apiVersion: v1
kind: Service
metadata:
  name: braid-clients
spec:
  selector: {app.kubernetes.io/name: braid}
  ports:
    - {name: mqtt, port: 1883}
    - {name: amqp, port: 5672}
    - {name: http, port: 8080}
    - {name: kafka, port: 9092}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: braid
spec:
  # Two of three are a majority.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: braid}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: braid
spec:
  serviceName: braid
  replicas: 3
  # The first pod is not ready before the others are there.
  podManagementPolicy: Parallel
  # Clients and leaders come back to a pod before the next one goes.
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: braid}
  template:
    metadata:
      labels: {app.kubernetes.io/name: braid}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: braid}
      containers:
        - name: braid
          image: braid:0.1.0
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: BRAID_NODE__ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - {name: BRAID_CLUSTER__SERVICE, value: "braid.$(NAMESPACE).svc"}
            - {name: BRAID_CLUSTER__ADVERTISED, value: "$(POD).braid.$(NAMESPACE).svc:7400"}
            - {name: BRAID_KAFKA__ADVERTISED, value: "$(POD).braid.$(NAMESPACE).svc:9092"}
            - {name: BRAID_LISTENERS__CLUSTER__BIND, value: 0.0.0.0}
            - {name: BRAID_CLUSTER__SECRET, value: "${file:/etc/braid/cluster-secret}"}
            - {name: BRAID_SECURITY__ADMIN_PASSWORD, value: "${file:/etc/braid/admin-password}"}
            # The volume's top has a lost+found, and is not ours.
            - {name: BRAID_STORAGE__PATH, value: /var/lib/braid/data}
            - {name: BRAID_LOG__FORMAT, value: json}
            # By itself Braid counts the cores of the machine, not of the pod: a loop for each core asked for.
            - name: BRAID_NODE__LOOPS
              valueFrom: {resourceFieldRef: {resource: requests.cpu}}
          resources:
            requests: {cpu: "2", memory: 4Gi}
            limits: {memory: 4Gi}
          ports:
            - {name: mqtt, containerPort: 1883}
            - {name: amqp, containerPort: 5672}
            - {name: cluster, containerPort: 7400}
            - {name: http, containerPort: 8080}
            - {name: kafka, containerPort: 9092}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 300
          # Ten minutes for reading journals, with the port closed. A node does that after its first answer, when it has
          # found the others, and again whenever it has lost the shards.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            failureThreshold: 60
            timeoutSeconds: 5
          readinessProbe:
            # An update, and the budget above, let the next pod go when this one is ready: so not while it still fetches.
            httpGet: {path: "/readyz?in_sync", port: http}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/braid}
            - {name: secrets, mountPath: /etc/braid, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: braid, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
