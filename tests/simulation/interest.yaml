# Subscribers and bindings come while leaders are spread and faults strike. Each subscriber brings a filter that no node
# knows yet, and is owed all that is sent after its subscription is confirmed, through whichever node.
nodes: [3, 3, 4, 5]
shards: [32, 16, 16, 8]
duration: [14s, 20s]
delay: [1ms, 2ms, 20ms]
link_delay: [0, 0, 40ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20, 200]
portion: [0, 0, 0, 2]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
vary:
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
topics: {feed: 6, ledger: 3, plant: 3, news: 3}
teams: [1, 1, 2]
clients:
  - - {name: press$i, times: 4, protocol: kafka, publish: feed, every: [40ms, 100ms]}
    - {name: reader$i, times: 4, protocol: mqtt, subscribe: feed/press$i, qos: 1, from: [5s, 6s, 7s, 8s, 9s, 10s, 12s]}
  - - {name: bank$i, times: 2, protocol: kafka, publish: ledger, transactions: true, every: 300ms, burst: 3}
    - {name: wall$i, times: 2, protocol: mqtt, subscribe: +/bank$i, qos: 1, from: [5s, 7s, 9s, 11s]}
  - - {name: pump$i, times: 2, protocol: mqtt, publish: plant/pump$i, qos: 2, every: 120ms}
    - {name: panel$i, times: 2, protocol: mqtt, subscribe: plant/pump$i, qos: 2, from: [1s, 6s, 9s], away: 6s}
    - {name: door, protocol: mqtt, publish: plant/door, qos: 1, retain: true, every: 300ms}
    - {name: guest, protocol: mqtt, subscribe: plant/door, retain: true, from: [1s, 7s]}
  - - {name: radio, protocol: kafka, publish: news, every: 30ms}
    - {name: tap, protocol: amqp, subscribe: tap, exchange: amq.topic, from: [5s, 7s, 9s, 11s]}
faults:
  - {at: [4s, 5s], every: [1s, 2s, 4s], do: any, for: [2s, 6s]}
  - {at: 4s, every: [2s, 4s], do: [cut, pause, hang_disk, move_leader], for: [2s, 4s]}
