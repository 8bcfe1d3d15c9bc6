# Braid, Apache-2.0.
# AMQP clients are on nodes that store nothing, while the data node changes again and again. No connection ends, no
# message comes twice, exclusive queues keep their messages, and the single active consumer stays the same.
nodes: 5
shards: [4, 16]
duration: 34s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
portion: [0, 0, 16]
check: undisturbed
settings:
  amqp: {bare_addresses: true}
vary:
  node.loops: [1, 2]
clients:
  - {name: boss, protocol: amqp, publish: jobs, version: ['0-9-1', '1.0'], every: 20ms, burst: 3, node: 4}
  - {name: worker, protocol: amqp, subscribe: jobs, node: 5}
  - {name: mate, protocol: amqp, subscribe: jobs, version: '1.0', node: 4}
  - {name: clerk, protocol: amqp, publish: orders, every: 50ms, node: 5}
  - {name: first, protocol: amqp, subscribe: orders, queue: single_active, node: 5}
  - {name: second, protocol: amqp, subscribe: orders, queue: single_active, node: 4}
  - {name: crier, protocol: amqp, publish: news, exchange: news, every: 30ms, node: 4}
  - {name: near, protocol: amqp, subscribe: near, exchange: news, queue: exclusive, node: 4}
  - {name: far, protocol: amqp, subscribe: far, exchange: news, queue: exclusive, node: 5}
  - {name: guest, protocol: amqp, subscribe: guest, exchange: news, queue: auto_delete, node: 5}
  - {name: pump, protocol: mqtt, publish: plant/pump, every: 100ms, node: 4}
  - {name: panel, protocol: amqp, subscribe: panel, exchange: amq.topic, queue: exclusive, node: 5}
faults:
  - {at: 3s, do: request, node: 1, line: PUT /api/v1/cluster/replicas, body: '{"nodes": [1, 2, 3]}'}
  - {at: 8s, do: crash, node: leader, for: 2s}
  - {at: 15s, do: pause, node: leader, for: 4s}
  - {at: 24s, do: stop, node: leader, for: 500ms}
  - {at: 28s, do: isolate, node: leader, for: 4s}
