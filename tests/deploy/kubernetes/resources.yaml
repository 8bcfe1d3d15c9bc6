# One resource of each kind.
apiVersion: operator.braid/v1alpha1
kind: BraidTopic
metadata: {name: orders}
spec: {cluster: braid, partitions: 6, config: {retention.ms: 604800000}}
---
apiVersion: operator.braid/v1alpha1
kind: BraidTopic
metadata: {name: sensors}
spec: {cluster: braid, partitions: 3}
---
apiVersion: operator.braid/v1alpha1
kind: BraidVirtualHost
metadata: {name: plant}
spec: {cluster: braid, defaultQueueType: quorum}
---
apiVersion: operator.braid/v1alpha1
kind: BraidExchange
metadata: {name: events}
spec: {cluster: braid, vhost: plant, type: topic}
---
apiVersion: operator.braid/v1alpha1
kind: BraidQueue
metadata: {name: jobs}
spec: {cluster: braid, vhost: plant}
---
apiVersion: operator.braid/v1alpha1
kind: BraidBinding
metadata: {name: jobs}
spec: {cluster: braid, vhost: plant, source: events, destination: jobs, routingKey: jobs.#}
---
apiVersion: operator.braid/v1alpha1
kind: BraidPolicy
metadata: {name: limits}
spec: {cluster: braid, vhost: plant, pattern: ^jobs, applyTo: queues, definition: {max-length: 1000000}}
---
apiVersion: operator.braid/v1alpha1
kind: BraidUser
metadata: {name: shop}
spec: {cluster: braid}
---
apiVersion: operator.braid/v1alpha1
kind: BraidACL
metadata: {name: shop}
spec:
  cluster: braid
  acls:
    - {subject: "user:shop", operations: [read, write], resource: "topic:orders"}
    - {subject: "user:shop", operations: [read, write], resource: "topic:sensors"}
    - {subject: "user:shop", operations: [write], resource: "mqtt:sensors/#"}
    - {subject: "user:shop", operations: [read], resource: "group:readers"}
    - {subject: "user:shop", operations: [write], resource: "exchange:events", vhost: plant}
    - {subject: "user:shop", operations: [read], resource: "queue:jobs", vhost: plant}
---
apiVersion: operator.braid/v1alpha1
kind: BraidQuota
metadata: {name: shop}
spec: {cluster: braid, user: shop, limits: {producer_byte_rate: 10MiB}}
---
apiVersion: operator.braid/v1alpha1
kind: BraidSchema
metadata: {name: orders-value}
spec: {cluster: braid, compatibility: FULL, schema: '{"type": "string"}'}
---
apiVersion: operator.braid/v1alpha1
kind: BraidConnector
metadata: {name: archive}
spec: {cluster: braid, type: jsonl, deletionPolicy: Delete, options: {from: {topics: [sensors]}, path: archive}}
---
apiVersion: operator.braid/v1alpha1
kind: BraidRule
metadata: {name: hot}
spec:
  cluster: braid
  sql: SELECT payload.t AS t FROM "boilers/#" WHERE payload.t > 30
  onFailure: refuse
  actions: [{publish: {name: alarms}}, drop]
---
apiVersion: operator.braid/v1alpha1
kind: BraidSettings
metadata: {name: shared}
spec: {cluster: braid, settings: {kafka.auto_create_topics: false}}
