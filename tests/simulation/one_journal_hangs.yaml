# Of the data node's two journals only the busy one is found to hang, and no successor can be named for a while. So the
# node gives up its residents while its other loop still leads, and what that writes would be committed later: wills,
# which are stored nowhere any more, must stay in their sessions.
shards: 8
duration: 9s
topics: {orders: 1}
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 100ms}
  - {name: w$i, times: 8, protocol: mqtt, publish: gone/$i, will: true, count: 1, node: 1}
  - {name: heir, protocol: mqtt, subscribe: 'gone/#'}
faults:
  - {at: 4s, do: hang_disk, node: 1, for: 4s}
  - {at: 4800ms, do: hang_disk, node: 2, for: 1500ms}
  - {at: 4800ms, do: hang_disk, node: 3, for: 1500ms}
