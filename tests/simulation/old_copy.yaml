# A node comes back from an old copy while another is down: the shards stand still rather than lose.
shards: 4
duration: 12s
topics: {orders: 1}
clients:
  - {name: shop, protocol: kafka, publish: orders}
  - {name: billing, protocol: kafka, subscribe: orders}
faults:
  - {at: 2s, do: put_back, node: 2, for: 6s}
  - {at: 5s, do: isolate, node: 3, for: 3s}
  - {at: 8s, do: crash, node: 1, for: 4s}
