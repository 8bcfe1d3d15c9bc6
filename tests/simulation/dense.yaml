# As chaos.yaml, with ten times the messages in less time: for what happens only between two commits.
# Other teams than there have a queue at amq.topic: a publisher that waits for it too may hide what else is late.
nodes: [3, 3, 3, 5]
shards: [32, 16, 8, 8, 4, 4, 2, 2, 1]
duration: 7s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  kafka.group_consumer_session_timeout: 3s
vary:
  storage.scrub_interval: [7d, 1s]
  mqtt.max_inflight: [3, 1024]
  storage.retention_check_interval: [200ms, 5s]
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
  storage.idle_partition_timeout: [1s, 1m]
topics: {orders: 2, ledger: 2, plant: 1}
teams: [1, 1, 1, 2]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: 15ms, burst: 2, size: 200}
    - {name: billing, protocol: kafka, subscribe: orders, group: billing}
    - {name: clerk1, protocol: kafka, subscribe: orders, group: clerks, member: true}
    - {name: clerk2, protocol: kafka, subscribe: orders, group: clerks, member: true}
    - {name: ticker, protocol: mqtt, subscribe: 'orders/#', qos: 1}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 40ms, burst: 4}
    - {name: audit, protocol: kafka, subscribe: ledger}
    - {name: wall, protocol: mqtt, subscribe: 'ledger/#', qos: 1}
    - {name: tap, protocol: amqp, subscribe: tap, exchange: amq.topic, away: 3s}
  # Stored in a topic and in a session; in sessions alone; and as what is retained.
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 25ms, burst: 2}
    - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
    - {name: archive, protocol: kafka, subscribe: plant}
  - - {name: bell, protocol: mqtt, publish: house/bell, qos: 2, every: 35ms}
    - {name: radio, protocol: mqtt, publish: house/radio, qos: 0, every: 50ms}
    - {name: phone, protocol: mqtt, subscribe: 'house/+', qos: 2, away: 4s}
    - {name: matron, protocol: mqtt, subscribe: $exclusive/house/bell, qos: 1}
    - {name: nurse1, protocol: mqtt, subscribe: '$share/nurses/house/bell', qos: 2}
    - {name: nurse2, protocol: mqtt, subscribe: '$share/nurses/house/bell', qos: 2, away: 3s}
    - {name: diary, protocol: amqp, subscribe: diary, exchange: amq.topic}
  - - {name: door, protocol: mqtt, publish: gate/door, qos: 1, retain: true, every: 30ms}
    - {name: alarm, protocol: mqtt, publish: gate/alarm, will: true, every: 150ms}
    - {name: smoke, protocol: mqtt, publish: gate/smoke, will: true, clean: true, every: 150ms}
    - {name: porter, protocol: mqtt, subscribe: 'gate/+', qos: 1}
    - {name: guest, protocol: mqtt, subscribe: gate/door, retain: true}
  - - {name: boss, protocol: amqp, publish: jobs, every: 20ms, burst: 2, size: 1000}
    - {name: worker, protocol: amqp, subscribe: jobs}
    - {name: crier, protocol: amqp, publish: all, exchange: news, every: 50ms}
    - {name: east, protocol: amqp, subscribe: east, exchange: news}
    - {name: west, protocol: amqp, subscribe: west, exchange: news, away: 4s}
faults:
  - {at: 2s, every: [500ms, 1s], do: any, for: [1s, 4s]}
