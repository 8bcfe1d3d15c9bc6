# Disks fill up again and again, and each time in the middle of a write: so logs end between entries that belong
# together. In a cluster that takes the loss of the others' copies too, and other mixtures seldom have it.
nodes: 1
shards: [16, 4, 2, 2, 1]
duration: 9s
disk_delay: [3ms, 30ms]
portion: [0, 0, 0, 2, 3, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  kafka.group_consumer_session_timeout: 3s
vary:
  mqtt.max_inflight: [3, 1024]
  storage.retention_check_interval: [200ms, 5s]
  node.loops: [1, 2]
  storage.checkpoint_interval: [1s, 1m]
topics: {orders: 2, ledger: 3, plant: 2}
teams: 1
clients:
  - - {name: shop$i, times: 2, protocol: kafka, publish: orders, every: 20ms, burst: 3}
    - {name: billing, protocol: kafka, subscribe: orders, group: billing}
    - {name: clerk$i, times: 2, protocol: kafka, subscribe: orders, group: clerks, member: true}
    - {name: ticker$i, times: 2, protocol: mqtt, subscribe: orders/shop$i}
  - - {name: bank$i, times: 3, protocol: kafka, publish: ledger, transactions: true, every: 40ms, burst: 4}
    - {name: audit, protocol: kafka, subscribe: ledger}
    - {name: wall, protocol: mqtt, subscribe: 'ledger/#'}
  # A QoS 2 message is several entries for the sessions of a shard, which get it differently or with other messages.
  - - {name: pump$i, times: 2, protocol: mqtt, publish: plant/pump$i, qos: 2, retain: true, every: 50ms, burst: 2}
    - {name: panel$i, times: 2, protocol: mqtt, subscribe: 'plant/#', qos: 2, away: 2s}
    - {name: pager, protocol: mqtt, subscribe: 'plant/#'}
    - {name: crew$i, times: 2, protocol: mqtt, subscribe: '$share/crew/plant/#', qos: 2}
    - {name: archive, protocol: kafka, subscribe: plant}
  - - {name: bell$i, times: 2, protocol: mqtt, publish: house/bell$i, qos: 2, every: 50ms, burst: 2}
    - {name: phone$i, times: 2, protocol: mqtt, subscribe: 'house/+', qos: 2}
    - {name: porter, protocol: mqtt, subscribe: 'house/+', away: 1s}
    - {name: nurse$i, times: 2, protocol: mqtt, subscribe: '$share/nurses/house/+', qos: 2, away: 2s}
  - - {name: alarm$i, times: 8, protocol: mqtt, publish: gate/alarm$i, will: true, every: 100ms}
    - {name: door, protocol: mqtt, publish: gate/door, retain: true, every: 30ms}
    - {name: visitor, protocol: mqtt, subscribe: gate/door, retain: true}
    - {name: guard$i, times: 3, protocol: mqtt, subscribe: '$share/guards/gate/+', away: 500ms}
  - - {name: boss, protocol: amqp, publish: jobs, every: 20ms, burst: 2}
    - {name: worker$i, times: 2, protocol: amqp, subscribe: jobs, away: 1s}
    - {name: crier, protocol: amqp, publish: all, exchange: news, every: 30ms}
    - {name: desk$i, times: 4, protocol: amqp, subscribe: desk$i, exchange: news, away: 2s}
faults:
  - {at: 1500ms, every: 500ms, do: fill_disk, for: 100ms}
  - {at: 1500ms, every: [1s, 1m], do: [blackout, kill, fail_disk], for: 100ms}
