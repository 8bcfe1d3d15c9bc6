# A data node is cut off and keeps its publisher, whose messages are for nobody and so need no commit. Its successor
# takes subscribers for them. From their SUBACK on the old one must acknowledge none. Connections are silent, or break
# at each end at another time.
shards: 4
duration: 10s
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, every: 20ms, node: 1}
  - {name: early, protocol: mqtt, subscribe: 'plant/#', node: 2, from: 4700ms}
  - {name: late, protocol: mqtt, subscribe: 'plant/#', node: 3, from: 5700ms}
faults:
  - {at: 4s, do: isolate, node: 1, for: 5s}
