# Hundreds of MQTT sessions in few shards, under every kind of fault. So a message has more sessions of one shard than
# one entry takes, and more clients come back at once than a loop lets in.
nodes: [3, 3, 4]
shards: [2, 4, 16]
duration: 12s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
loss: [0, 0, 20]
portion: [0, 0, 0, 8, 8, 16]  # with 2, on slow disks, one message to all takes 3 s, and a seed may run out of time
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
vary:
  node.loops: [1, 2]
  storage.checkpoint_interval: [2s, 1m]
  storage.tail_cache_bytes: [0, 64MiB]
topics: {readings: 2}
teams: [1, 1, 2]
clients:
  - - {name: lamp$i, times: [60, 300], protocol: mqtt, subscribe: 'lights/#', qos: 1, away: 6s}
    - {name: lock$i, times: [10, 100], protocol: mqtt, subscribe: 'lights/all', qos: 2, away: 3s}
    - {name: switch, protocol: mqtt, publish: lights/all, qos: 2, every: 700ms, size: [0, 2000]}
  - - {name: meter$i, times: [60, 200], protocol: mqtt, publish: readings/meter$i, qos: 2, every: [2s, 3s], away: 8s}
    - {name: display$i, times: 60, protocol: mqtt, subscribe: readings/meter$i, qos: 2, away: 4s}
    - {name: ledger, protocol: kafka, subscribe: readings}
  - - {name: beacon$i, times: [20, 100], protocol: mqtt, publish: gone/beacon$i, will: true, every: [2s, 4s]}
    - {name: tag$i, times: [10, 60], protocol: mqtt, publish: gone/tag$i, will: true, clean: true, every: [2s, 4s]}
    - {name: watch$i, times: 5, protocol: mqtt, subscribe: '$share/watch/gone/#', away: 5s}
  - - {name: clerk$i, times: [5, 50], protocol: amqp, subscribe: tray$i, exchange: news, away: 6s}
    - {name: herald, protocol: amqp, publish: news, exchange: news, every: 500ms}
faults:
  - {at: 3s, every: [1s, 2s, 4s], do: any, for: [1s, 4s]}
