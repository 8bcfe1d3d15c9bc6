# Single leaders move and single connections break, on links of different speed, beside every other kind of fault.
# The faults begin late, because leaders are spread only after some seconds of peace.
nodes: [3, 3, 4, 5]
shards: [64, 32, 16, 16, 12]
duration: [16s, 22s]
delay: [1ms, 2ms, 20ms]
link_delay: [0, 10ms, 40ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  kafka.group_consumer_session_timeout: 3s
vary:
  storage.scrub_interval: [7d, 1s]
  node.loops: [1, 1, 2]
  # The founders that vote are crowded in one, so votes move: at the start, and when nodes are replaced.
  node.rack: [a, 'a,a,a,b,c,b,c']
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
topics: {orders: 8, ledger: 6, feed: 6}
teams: [1, 1, 2]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: [30ms, 150ms], burst: 2, size: [100, 2000, 20000]}
    - {name: stats, protocol: kafka, subscribe: orders}
    - {name: clerk, protocol: kafka, subscribe: orders, group: clerks, member: true}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: [2500ms, 4s], burst: 4}
    - {name: till, protocol: kafka, publish: ledger, every: 50ms}
    - {name: audit, protocol: kafka, subscribe: ledger}
  - - {name: press, protocol: kafka, publish: feed, every: 30ms}
    - {name: late, protocol: mqtt, subscribe: 'feed/#', qos: 1, from: [9s, 13s]}
    - {name: clippings, protocol: kafka, subscribe: feed}
faults:
  - {at: [4s, 7s], every: [1s, 2s, 4s], do: any, for: [2s, 6s]}
  - {at: 3s, every: [200ms, 1s], do: move_leader}
  - {at: 3s, every: [2s, 8s], do: break_connection}
