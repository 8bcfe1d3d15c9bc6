# Share groups, classic groups and topics in memory, under every kind of fault and with many changes of the data node.
nodes: [3, 3, 3, 4, 5]
shards: [16, 8, 8, 4, 2, 1]
duration: [12s, 20s]
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  kafka.group_initial_rebalance_delay: 200ms
  kafka.group_consumer_session_timeout: 3s
  kafka.group_share_session_timeout: 3s
  kafka.share_delivery_count_limit: 1000
vary:
  kafka.share_record_lock_duration: [500ms, 2s]
  kafka.share_max_record_locks: [50, 2000]
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
  storage.idle_partition_timeout: [1s, 1m]
topics: {parcels: 2, ledger: 2, orders: 3, ticks: 2}
in_memory: ticks
teams: [1, 1, 2, 2, 4]
clients:
  - - {name: depot, protocol: kafka, publish: parcels, every: [30ms, 150ms], burst: 3, size: [100, 2000]}
    - {name: packer$i, times: [1, 3], protocol: kafka, subscribe: parcels, group: packers, member: share}
    - {name: temp, protocol: kafka, subscribe: parcels, group: packers, member: share, away: 3s}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 200ms, burst: 4}
    - {name: teller$i, times: 2, protocol: kafka, subscribe: ledger, group: tellers, member: share}
  - - {name: shop, protocol: kafka, publish: orders, every: [30ms, 100ms], burst: 2}
    - {name: clerk$i, times: [2, 3], protocol: kafka, subscribe: orders, group: clerks, member: classic}
  # Each kind of reader has to get across the offsets that a data node had reserved.
  - - {name: clock$i, times: 2, protocol: kafka, publish: ticks, every: [50ms, 200ms], burst: 2}
    - {name: dial, protocol: kafka, subscribe: ticks, group: dial}
    - {name: watcher$i, times: 2, protocol: kafka, subscribe: ticks, group: watchers, member: true}
    - {name: counter$i, times: 2, protocol: kafka, subscribe: ticks, group: counters, member: share}
faults:
  - {at: [500ms, 3s, 3s, 3s], every: [1s, 2s, 3s], do: any, for: [2s, 6s]}
  - {at: 4s, every: [3s, 6s, 1m], do: [transfer, crash, isolate], for: 3s}
