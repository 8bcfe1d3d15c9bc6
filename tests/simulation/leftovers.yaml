# What compaction leaves of topics, and what consumers reject, under every kind of fault. A small log is compacted at
# every twelfth check of retention, here every 1.2 or 2.4 s, and by each replica for itself.
nodes: [3, 3, 3, 4, 5]
shards: [16, 8, 8, 4, 2, 1]
duration: [10s, 16s]
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
vary:
  storage.retention_check_interval: [100ms, 200ms]
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
  storage.idle_partition_timeout: [1s, 1m]
topics: {stock: 2, accounts: 2}
teams: [1, 2, 2, 3]
clients:
  - - {name: store, protocol: kafka, publish: stock, keys: [2, 8], every: [30ms, 100ms], burst: 2, size: [100, 2000]}
    # All its records go at times, and its sequence must not.
    - {name: kiosk, protocol: kafka, publish: stock, keys: 1, every: 1500ms}
    - {name: catalogue, protocol: kafka, subscribe: stock, group: catalogue}
  - - {name: bank, protocol: kafka, publish: accounts, keys: [2, 8], transactions: true, every: 150ms, burst: 4}
    - {name: till, protocol: kafka, publish: accounts, keys: 2, every: 100ms}
    - {name: audit, protocol: kafka, subscribe: accounts, away: 4s}
  - - {name: boss, protocol: amqp, publish: jobs, every: [20ms, 100ms], burst: 2, size: [100, 2000]}
    - {name: worker, protocol: amqp, subscribe: jobs, dead_letters: failed, at_least_once: [false, true]}
    - {name: helper, protocol: amqp, subscribe: jobs, away: 3s}
    - {name: mender, protocol: amqp, subscribe: failed, away: 4s}
faults:
  - {at: [3s, 5s], every: [500ms, 1s, 2s], do: any, for: [2s, 6s]}
