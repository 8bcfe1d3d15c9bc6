# So dense that a kill falls between two commits: a record's and its session's; a delivery and the note of it.
shards: 16
duration: 10s
topics: {orders: 1}
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 5ms}
  - {name: ticker, protocol: mqtt, subscribe: 'orders/#'}
  - {name: boss, protocol: amqp, publish: jobs, every: 5ms}
  - {name: worker, protocol: amqp, subscribe: jobs}
faults: {at: 3s, every: 3s, do: kill, for: 1s}
