# Disks run low, one or several, and other faults come meanwhile: replicas fall behind on purpose, are needed after all,
# and catch up by copies that are broken off.
nodes: [3, 3, 3, 5]
shards: [8, 4, 2]
duration: 16s
delay: [2ms, 20ms]
disk_delay: [3ms, 30ms]
portion: [0, 0, 8]
settings:
  storage.file_bytes: 1MiB
  topic_defaults.max_message_bytes: 512KiB
  storage.retention_check_interval: 200ms
vary:
  node.loops: [1, 2]
  cluster.spread_replicas: [false, true]
  limits.disk_free_bytes: [50MiB, 100MiB]  # what crowd_disk leaves is low, or exhausted
topics: {orders: 3, ledger: 2, stock: 1, plant: 1}
teams: [1, 2]
clients:
  - - {name: shop, protocol: kafka, publish: orders, every: 50ms, size: [100, 5000]}
    - {name: billing, protocol: kafka, subscribe: orders, group: billing}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, burst: 3}
    - {name: audit, protocol: kafka, subscribe: ledger}
  - - {name: store, protocol: kafka, publish: stock, keys: 3, every: 50ms}
    - {name: catalogue, protocol: kafka, subscribe: stock}
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2}
    - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2, away: 2s}
  - - {name: boss, protocol: amqp, publish: jobs, every: 50ms}
    - {name: worker, protocol: amqp, subscribe: jobs, away: 2s}
faults:
  - {at: 3s, every: [1500ms, 3s], do: crowd_disk, for: 8s}
  - {at: 4s, every: [2s, 4s], do: any, for: [1s, 6s]}
