# The kinds of `braid apply`, with their fields in camel case (docs/reference/resources.md).
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidtopics.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidTopic
    plural: braidtopics
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A topic.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: name cannot change
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                deleteMessages: {type: boolean, description: Allows a change that can delete messages.}
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                partitions: {type: integer, description: It can only grow., minimum: 1}
                config:
                  type: object
                  description: The topic's settings under Kafka's names.
                  x-kubernetes-preserve-unknown-fields: true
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidvirtualhosts.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidVirtualHost
    plural: braidvirtualhosts
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: An AMQP virtual host.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                description: {type: string}
                tags: {type: array, items: {type: string}}
                defaultQueueType: {type: string, enum: [classic, quorum, stream]}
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidexchanges.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidExchange
    plural: braidexchanges
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: An AMQP exchange.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                vhost: {type: string, description: The virtual host. The default is /.}
                type: {type: string, description: The default is direct.}
                durable: {type: boolean}
                autoDelete: {type: boolean}
                internal: {type: boolean}
                arguments:
                  type: object
                  description: AMQP arguments.
                  x-kubernetes-preserve-unknown-fields: true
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidqueues.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidQueue
    plural: braidqueues
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: An AMQP queue.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: name cannot change
                - rule: has(self.vhost) == has(oldSelf.vhost) && (!has(self.vhost) || self.vhost == oldSelf.vhost)
                  message: vhost cannot change
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                vhost: {type: string, description: The virtual host. The default is /.}
                type: {type: string, enum: [classic, quorum, stream]}
                durable: {type: boolean}
                autoDelete: {type: boolean}
                arguments:
                  type: object
                  description: AMQP arguments.
                  x-kubernetes-preserve-unknown-fields: true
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidbindings.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidBinding
    plural: braidbindings
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A binding of a queue or an exchange to an exchange.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, source, destination]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Delete
                  enum: [Retain, Delete]
                vhost: {type: string, description: The virtual host. The default is /.}
                source: {type: string}
                destination: {type: string}
                destinationType: {type: string, enum: [queue, exchange]}
                routingKey: {type: string}
                arguments:
                  type: object
                  description: AMQP arguments.
                  x-kubernetes-preserve-unknown-fields: true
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidpolicies.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidPolicy
    plural: braidpolicies
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A policy for AMQP queues and exchanges.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, definition]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Delete
                  enum: [Retain, Delete]
                deleteMessages: {type: boolean, description: Allows a change that can delete messages.}
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                vhost: {type: string, description: The virtual host. The default is /.}
                type: {type: string, enum: [regular, operator]}
                pattern: {type: string}
                applyTo: {type: string}
                priority: {type: integer}
                definition: {type: object, x-kubernetes-preserve-unknown-fields: true}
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidusers.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidUser
    plural: braidusers
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A user, whose credentials and addresses appear in a Secret.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Delete
                  enum: [Retain, Delete]
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                roles: {type: array, items: {type: string}}
                tenant: {type: string}
                disabled: {type: boolean}
                passwordSecret:
                  type: object
                  description: Where the password is. By default, one is generated.
                  required: [name]
                  properties: {name: {type: string, minLength: 1}, key: {type: string, default: password}}
                secretName:
                  type: string
                  description: The Secret to write. The default is metadata.name.
                  pattern: ^[a-z0-9][a-z0-9.-]*$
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidacls.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidACL
    plural: braidacls
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A list of ACLs.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, acls]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Delete
                  enum: [Retain, Delete]
                acls:
                  type: array
                  items:
                    type: object
                    required: [subject, operations, resource]
                    properties:
                      effect: {type: string, enum: [allow, deny]}
                      subject: {type: string, description: 'user:NAME, role:NAME or *.'}
                      operations: {type: array, items: {type: string}}
                      resource: {type: string, description: 'For example topic:orders* or mqtt:sensors/#.'}
                      vhost: {type: string}
                      exchange: {type: string}
                      from: {type: string}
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidquotas.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidQuota
    plural: braidquotas
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: The quota of a user, a client ID, a tenant or an address.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, limits]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Delete
                  enum: [Retain, Delete]
                user: {type: string}
                clientId: {type: string}
                tenant: {type: string}
                ip: {type: string}
                limits: {type: object, x-kubernetes-preserve-unknown-fields: true}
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidschemas.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidSchema
    plural: braidschemas
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A subject of the Schema Registry, with its latest schema.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, schema]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                subject: {type: string, description: The default is metadata.name.}
                type: {type: string, enum: [AVRO, JSON, PROTOBUF]}
                compatibility: {type: string}
                references:
                  type: array
                  items:
                    type: object
                    required: [name, subject]
                    properties: {name: {type: string}, subject: {type: string}, version: {type: integer, minimum: 1}}
                schema: {type: string}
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidconnectors.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidConnector
    plural: braidconnectors
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A connector.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, type]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                type: {type: string}
                options:
                  type: object
                  description: The options of its type. The brokers resolve references to secrets.
                  x-kubernetes-preserve-unknown-fields: true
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidrules.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidRule
    plural: braidrules
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A SQL rule.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, sql]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Delete
                  enum: [Retain, Delete]
                name: {type: string, description: The name on the broker. The default is metadata.name.}
                about: {type: string}
                tenant: {type: string}
                enabled: {type: boolean}
                sql: {type: string}
                onFailure: {type: string, enum: [pass, refuse]}
                actions: {type: array, items: {x-kubernetes-preserve-unknown-fields: true}}
                tests: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: braidsettings.operator.braid}
spec:
  group: operator.braid
  scope: Namespaced
  names:
    kind: BraidSettings
    plural: braidsettings
    categories: [braid]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: Shared settings of a cluster.
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster, settings]
              properties:
                cluster:
                  type: string
                  description: A BraidCluster in this namespace.
                  maxLength: 40
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the cluster cannot change}
                deletionPolicy:
                  type: string
                  description: What happens on the broker when this resource is deleted.
                  default: Retain
                  enum: [Retain, Delete]
                deleteMessages: {type: boolean, description: Allows a change that can delete messages.}
                settings:
                  type: object
                  description: Shared settings by their dotted names.
                  x-kubernetes-preserve-unknown-fields: true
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
                managed:
                  type: array
                  description: What this resource manages on the broker.
                  items: {type: string}
