# Shards that are lent, under every kind of fault: topics that only Kafka's clients use, and topics that also have a
# device that seldom publishes, a transaction now and then, or a subscriber who comes late.
nodes: [3, 3, 3, 5]
shards: [256, 32, 16, 8, 8, 4, 4, 2]
duration: [10s, 14s, 20s]
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  kafka.group_consumer_session_timeout: 3s
vary:
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
  storage.idle_partition_timeout: [1s, 1m]
topics: {orders: 3, ledger: 2, plant: 2, feed: 3}
teams: [1, 1, 2, 5]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: [20ms, 150ms], burst: 2, size: [100, 2000, 20000]}
    - {name: stats, protocol: kafka, subscribe: orders}
    - {name: clerk1, protocol: kafka, subscribe: orders, group: clerks, member: true}
    - {name: clerk2, protocol: kafka, subscribe: orders, group: clerks, member: true}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: [1500ms, 2500ms], burst: 4}
    - {name: till, protocol: kafka, publish: ledger, every: 50ms}
    - {name: audit, protocol: kafka, subscribe: ledger}
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 1, every: [1200ms, 1300ms, 2500ms]}
    - {name: meter, protocol: kafka, publish: plant, every: 50ms}
    - {name: archive, protocol: kafka, subscribe: plant}
  - - {name: press, protocol: kafka, publish: feed, every: 15ms}
    - {name: late, protocol: mqtt, subscribe: 'feed/#', qos: 1, from: [4s, 6s, 9s]}
    - {name: clippings, protocol: kafka, subscribe: feed}
  - - {name: radio, protocol: kafka, publish: feed, every: 15ms}
    - {name: anybody, protocol: mqtt, subscribe: '+/radio', qos: 1, from: [6s, 9s]}
    - {name: tape, protocol: kafka, subscribe: feed}
faults:
  - {at: [2s, 3s, 5s], every: [1s, 2s, 4s], do: any, for: [2s, 6s]}
