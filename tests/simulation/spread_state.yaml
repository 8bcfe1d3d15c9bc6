# Braid, Apache-2.0.
# The state shards have different leaders, which crash, stall and are cut off. No acknowledged message is lost.
nodes: 3
shards: [8, 16]
duration: 30s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
portion: [0, 0, 16]
settings:
  amqp: {bare_addresses: true}
  kafka.group_initial_rebalance_delay: 200ms
  kafka.share_delivery_count_limit: 1000
  kafka.share_record_lock_duration: 2s
vary:
  node.loops: [1, 2]
topics: {plant: 2, ledger: 2, orders: 3}
teams: [2, 3]
clients:
  - - {name: pump, protocol: mqtt, publish: plant/pump, qos: 1, every: 50ms, node: 1}
    - {name: valve, protocol: mqtt, publish: gone/valve, will: true, count: 1, node: 2}
    - {name: panel, protocol: mqtt, subscribe: '#', qos: 2, node: 3}
    - {name: fan, protocol: mqtt, publish: hall/fan, qos: 2, every: 40ms, burst: 2, node: 2}
    - {name: door, protocol: mqtt, publish: hall/door, qos: 1, retain: true, every: 200ms, node: 3}
    - {name: tag, protocol: mqtt, publish: gone/tag, will: true, clean: true, count: 1, node: 1}
    - {name: one, protocol: mqtt, subscribe: '$share/crew/hall/fan', qos: 2, node: 1}
    - {name: two, protocol: mqtt, subscribe: '$share/crew/hall/fan', qos: 2, node: 3}
    - {name: guest, protocol: mqtt, subscribe: hall/door, retain: true, node: 2}
  - - {name: boss, protocol: amqp, publish: jobs, version: ['0-9-1', '1.0'], every: 20ms, burst: 3, node: 1}
    - {name: worker, protocol: amqp, subscribe: jobs, node: 2}
    - {name: mate, protocol: amqp, subscribe: jobs, version: '1.0', node: 1}
    - {name: clerk, protocol: amqp, publish: letters, every: 50ms, node: 3}
    - {name: first, protocol: amqp, subscribe: letters, queue: single_active, node: 1}
    - {name: second, protocol: amqp, subscribe: letters, queue: single_active, node: 3}
    - {name: crier, protocol: amqp, publish: news, exchange: news, every: 30ms, node: 2}
    - {name: near, protocol: amqp, subscribe: near, exchange: news, queue: exclusive, node: 1}
    - {name: far, protocol: amqp, subscribe: far, exchange: news, queue: exclusive, node: 3}
    - {name: visitor, protocol: amqp, subscribe: visitor, exchange: news, queue: auto_delete, node: 1}
  - - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 200ms, burst: 4}
    - {name: teller$i, times: 2, protocol: kafka, subscribe: ledger, group: tellers, member: share}
    - {name: shop, protocol: kafka, publish: orders, every: 50ms, burst: 2}
    - {name: packer$i, times: 2, protocol: kafka, subscribe: orders, group: packers, member: true}
faults:
  - {at: 3s, every: [100ms, 500ms], do: [move_state], for: 100ms}
  - {at: 7s, every: [4s, 8s], do: [crash, kill, stop, pause, isolate, cut, transfer], for: [1s, 4s]}
