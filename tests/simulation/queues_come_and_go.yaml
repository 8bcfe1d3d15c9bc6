# Braid, Apache-2.0.
# Both versions of AMQP and all kinds of queues, while any node may fail. Queues that belong to a connection go with it.
nodes: [3, 3, 5]
shards: [4, 16]
duration: 25s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
portion: [0, 0, 4]
settings:
  amqp: {bare_addresses: true}
vary:
  node.loops: [1, 2, 3]
clients:
  - {name: boss, protocol: amqp, publish: jobs, version: ['0-9-1', '1.0'], every: 40ms, burst: 2}
  - {name: worker$i, protocol: amqp, subscribe: jobs, version: ['0-9-1', '1.0'], times: 2, away: 4s}
  - {name: clerk, protocol: amqp, publish: orders}
  - {name: checker$i, protocol: amqp, subscribe: orders, queue: single_active, times: 2, away: 5s}
  - {name: crier, protocol: amqp, publish: news, exchange: news, every: 50ms}
  - {name: archive, protocol: amqp, subscribe: archive, exchange: news}
  - {name: reader$i, protocol: amqp, subscribe: reader$i, exchange: news, queue: [exclusive, auto_delete], times: 3, away: 6s}
faults:
  - {at: 4s, every: 4s, do: [kill, crash, stop, pause, isolate, break_connection], for: 3s}
