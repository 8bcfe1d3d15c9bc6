# Topics in an object store that is slow, fails and hangs, beside faults of the nodes. Readers begin again at the end,
# and so read what has left the disks.
nodes: [3, 3, 1]
shards: [8, 4, 4, 2]
duration: [10s, 14s]
delay: [1ms, 5ms]
store_delay: [5ms, 50ms, 300ms]
settings:
  storage.file_bytes: 1MiB
  storage.retention_check_interval: 300ms
  topic_defaults.max_message_bytes: 512KiB
  tier.object_bytes: 64KiB
  tier.describe_interval: 2s
  tier.timeout: 3s
vary:
  node.loops: [1, 2]
  tier.upload_interval: [300ms, 2s]
  tier.gather_interval: [10ms, 200ms]
  storage.tail_cache_bytes: [0, 64MiB]
topics: {orders: 2, ledger: 2, plant: 1, clicks: 2}
tiered: [orders, ledger]
in_objects: [plant, clicks]
teams: [1, 1, 2]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: 150ms, burst: 2, size: [100, 8000]}
    - {name: billing, protocol: kafka, subscribe: orders, group: billing}
    - {name: packer, protocol: rocketmq, subscribe: orders, away: 4s}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 400ms, burst: 4, size: [100, 4000]}
    - {name: audit, protocol: kafka, subscribe: ledger}
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 250ms, burst: 2}
    - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
    - {name: archive, protocol: kafka, subscribe: plant}
  - - {name: site, protocol: kafka, publish: clicks, every: 150ms, burst: 2, size: [100, 8000]}
    - {name: till, protocol: kafka, publish: clicks, transactions: true, every: 500ms, burst: 2}
    - {name: counter, protocol: kafka, subscribe: clicks}
faults:
  - {at: 3s, every: 2s, do: [slow_store, fail_store, hang_store], for: 3s}
  - {at: 3s, every: [1s, 2s], do: [crash, kill, stop, pause, isolate, cut, blackout, move_leader, hang_disk], for: [2s, 4s]}
