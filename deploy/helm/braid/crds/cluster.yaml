# The spec has the same fields as ../values.yaml.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidclusters.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidCluster
    plural: braidclusters
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}
      additionalPrinterColumns:
        - {name: Nodes, type: integer, jsonPath: .spec.replicas}
        - {name: In sync, type: integer, jsonPath: .status.readyReplicas}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A cluster of Braid nodes.
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$')
              message: the name must be a DNS label of at most 40 characters that begins with a letter
          properties:
            spec:
              type: object
              required: [image]
              properties:
                image: {type: string, description: The broker's container image., minLength: 1}
                imagePullSecrets:
                  type: array
                  items:
                    type: object
                    required: [name]
                    properties: {name: {type: string}}
                serviceAccountName:
                  type: string
                  description: The pods' service account. With zones, it must be allowed to get nodes.
                replicas:
                  type: integer
                  description: The number of nodes.
                  default: 3
                  minimum: 3
                  maximum: 64
                resources:
                  type: object
                  description: The container's resources. A node runs one event loop for each requested core.
                  default: {requests: {cpu: '2', memory: 4Gi}, limits: {memory: 4Gi}}
                  x-kubernetes-preserve-unknown-fields: true
                storage:
                  type: object
                  default: {}
                  properties:
                    size:
                      type: string
                      description: The size of each node's volume. It can only grow.
                      default: 50Gi
                      pattern: ^[1-9][0-9]{0,5}(Mi|Gi|Ti|M|G|T)$
                      maxLength: 8
                      x-kubernetes-validations:
                        - rule: '!quantity(self).isLessThan(quantity(oldSelf))'
                          message: a volume cannot shrink
                    className: {type: string, description: The storage class of new volumes.}
                settings:
                  type: object
                  description: Node settings by their dotted names. A change restarts the nodes one by one.
                  x-kubernetes-preserve-unknown-fields: true
                env:
                  type: array
                  description: Further environment variables of the broker's container.
                  items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                secretMounts:
                  type: array
                  description: Secrets to mount at /run/secrets/NAME.
                  items: {type: string}
                credentialsSecret:
                  type: string
                  description: A Secret with the keys admin-password and cluster-secret. By default, one is generated.
                bindAddress:
                  type: string
                  description: The address that the listeners bind to.
                  default: 0.0.0.0
                  enum: [0.0.0.0, '::']
                minReadySeconds:
                  type: integer
                  description: How long a restarted node must be ready before the next one restarts.
                  default: 30
                  minimum: 0
                  maximum: 86400
                preStopSeconds:
                  type: integer
                  description: How long a stopping node keeps serving.
                  default: 5
                  minimum: 0
                  maximum: 3600
                podAnnotations:
                  type: object
                  description: Annotations of the pods. A change restarts the nodes one by one.
                  additionalProperties: {type: string}
                nodeSelector: {type: object, additionalProperties: {type: string}}
                tolerations: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}
                priorityClassName: {type: string}
                updateStrategy:
                  type: string
                  description: Recreate stops all nodes at once for a new image.
                  default: Rolling
                  enum: [Rolling, Recreate]
                deletionPolicy:
                  type: string
                  description: What happens to the volumes and generated Secrets when the cluster is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                tls:
                  type: object
                  default: {}
                  properties:
                    enabled: {type: boolean}
                    secretName:
                      type: string
                      description: A Secret with tls.crt, tls.key and optionally ca.crt. By default, the operator issues
                        a certificate.
                    plainPorts: {type: boolean, description: Keeps the plain ports open inside Kubernetes.}
                    validity:
                      type: string
                      description: The lifetime of a certificate that the operator issues.
                      default: 90d
                      pattern: ^[1-9][0-9]{0,3}(s|m|h|d)$
                    dnsNames:
                      type: array
                      description: Further names of that certificate.
                      items: {type: string, pattern: '^[*a-z0-9][a-z0-9.-]*$'}
                external:
                  type: object
                  x-kubernetes-validations:
                    - rule: '!self.enabled || size(self.domain) > 0'
                      message: external.enabled requires external.domain
                  properties:
                    enabled: {type: boolean, description: Creates a Service for each pod., default: false}
                    domain:
                      type: string
                      description: Kafka clients outside are told the address POD.DOMAIN:9094.
                      default: ''
                      pattern: ^[a-z0-9.-]*$
                    type: {type: string, default: LoadBalancer, enum: [LoadBalancer, ClusterIP]}
                    annotations: {type: object, additionalProperties: {type: string}}
                zones:
                  type: object
                  properties:
                    enabled:
                      type: boolean
                      description: Spreads the pods over zones, and sets node.rack to each pod's zone.
                    whenUnsatisfiable: {type: string, default: ScheduleAnyway, enum: [ScheduleAnyway, DoNotSchedule]}
            status:
              type: object
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer}
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type: {type: string}
                      status: {type: string}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer}
                      lastTransitionTime: {type: string, format: date-time}
                replicas: {type: integer}
                readyReplicas: {type: integer}
