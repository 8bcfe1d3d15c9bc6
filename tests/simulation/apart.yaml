# Shards with replica sets of their own, under every kind of fault: while they are shared out, while they are apart, and
# while transactions and subscribers use them.
nodes: [4, 5, 5, 6, 7]
shards: [32, 16, 16, 12]
duration: [18s, 26s]
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  kafka.group_consumer_session_timeout: 3s
  cluster.spread_replicas: true
vary:
  node.loops: [1, 1, 2]
  node.rack: [a, a, 'a,b,c', 'a,a,a,b,c,b,c']
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
topics: {orders: 8, ledger: 3, feed: 4, plant: 3}
teams: [1, 1, 2]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: [30ms, 150ms], burst: 2, size: [100, 2000, 20000]}
    - {name: stats, protocol: kafka, subscribe: orders}
    - {name: clerk, protocol: kafka, subscribe: orders, group: clerks, member: true}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: [3s, 5s], burst: 4}
    - {name: till, protocol: kafka, publish: ledger, every: 50ms}
    - {name: audit, protocol: kafka, subscribe: ledger}
  - - {name: press, protocol: kafka, publish: feed, every: 30ms}
    - {name: late, protocol: mqtt, subscribe: 'feed/#', qos: 1, from: [9s, 15s]}
    - {name: clippings, protocol: kafka, subscribe: feed}
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 1, every: 40ms, burst: 3, from: [6s, 9s]}
    - {name: valve, protocol: mqtt, publish: plant/valve, qos: 2, every: 100ms, from: [13s, 17s]}
    - {name: screen, protocol: mqtt, subscribe: 'plant/#', qos: 1, from: [14s, 17s]}
    - {name: archive, protocol: kafka, subscribe: plant}
faults:
  - {at: [4s, 8s], every: [1s, 2s, 4s], do: any, for: [2s, 6s]}
