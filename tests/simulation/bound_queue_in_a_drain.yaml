# Partitions and shard 0 move at once, while a queue that is bound to amq.topic is owed all that a pipelining producer has
# been acknowledged. A batch that is stored and not routed must be sent again, even if the one behind it succeeds.
nodes: [3, 5]
shards: 8
duration: 14s
disk_delay: [3ms, 30ms]
topics: {orders: 3}
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 20ms, burst: 4, pipelined: true}
  - {name: worker, protocol: amqp, subscribe: jobs, exchange: amq.topic}
faults:
  - {at: 3s, every: 1s, do: [lag, move_leader, move_state, transfer, cut, fail_disk], for: 400ms}
  - {at: 5s, do: drain, node: leader, for: 3s}
  - {at: 10s, do: drain, node: leader, for: 3s}
