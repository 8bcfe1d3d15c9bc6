# Many nodes, which all tell the catalog of themselves at once whenever a keeper comes or goes. A seed takes some
# seconds, and some minutes with `--nodes 64`.
nodes: [9, 12, 17]
shards: [256, 64]
duration: 16s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20]
settings:
  node.loops: 1
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
topics: {orders: 32}
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 100ms, burst: 2, size: [100, 2000]}
  - {name: stats, protocol: kafka, subscribe: orders}
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 200ms}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: boss, protocol: amqp, publish: jobs, every: 200ms}
  - {name: worker, protocol: amqp, subscribe: jobs}
faults:
  - {at: [4s, 7s], every: [1s, 2s, 4s], do: any, for: [2s, 6s]}
