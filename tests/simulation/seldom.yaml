# As chaos.yaml, with seconds between messages and between faults: these meet lanes that rest, and partitions that do.
nodes: [3, 3, 3, 5]
shards: [32, 8, 8, 4, 2]
duration: [25s, 40s]
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
vary:
  node.loops: [1, 2]
  storage.idle_partition_timeout: [1s, 1m]
topics: {orders: 3, plant: 1}
teams: [1, 1, 2]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: [3500ms, 7s], burst: 3}
    - {name: stats, protocol: kafka, subscribe: orders}
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: [3500ms, 7s]}
    - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
    - {name: archive, protocol: kafka, subscribe: plant}
  - - {name: boss, protocol: amqp, publish: jobs, every: [3500ms, 7s], burst: 2}
    - {name: worker, protocol: amqp, subscribe: jobs}
faults:
  - {at: [6s, 8s], every: [6s, 10s], do: any, for: [1s, 4s]}
