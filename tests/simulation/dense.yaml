# As chaos.yaml, with ten times the messages in less time: for what happens only between two commits.
nodes: [3, 3, 3, 5]
duration: 12s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
vary:
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
  storage.idle_partition_timeout: [1s, 1m]
topics: {orders: 2, ledger: 2, plant: 1}
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 15ms, burst: 2, size: 200}
  - {name: billing, protocol: kafka, subscribe: orders, group: billing}
  - {name: ticker, protocol: mqtt, subscribe: 'orders/#', qos: 1}
  - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 40ms, burst: 4}
  - {name: audit, protocol: kafka, subscribe: ledger}
  - {name: wall, protocol: mqtt, subscribe: 'ledger/#', qos: 1}
  # Stored in a topic and in a session; in sessions alone; and as what is retained.
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 25ms, burst: 2}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: archive, protocol: kafka, subscribe: plant}
  - {name: bell, protocol: mqtt, publish: house/bell, qos: 2, every: 35ms}
  - {name: door, protocol: mqtt, publish: house/door, qos: 1, retain: true, every: 30ms}
  - {name: phone, protocol: mqtt, subscribe: 'house/+', qos: 2}
  - {name: guest, protocol: mqtt, subscribe: house/door, retain: true}
  - {name: boss, protocol: amqp, publish: jobs, every: 20ms, burst: 2, size: 1000}
  - {name: worker, protocol: amqp, subscribe: jobs}
faults:
  - {at: 2s, every: [700ms, 1500ms], do: any, for: [1s, 4s]}
