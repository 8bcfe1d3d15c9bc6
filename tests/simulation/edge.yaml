# An edge and a cloud, each a single node or a cluster, with cuts of their link and kills on both sides.
nodes: [1, 1, 3]
shards: 4
duration: 40s
settings: {extensions.links.shards: 2, kafka.offsets_partitions: 2}
topics: {sensors: 2, orders: 2, commands: 1}
edge:
  nodes: [1, 1, 3]
  delay: [0ms, 20ms, 150ms]
  push: [sensors, orders]
  pull: commands
  keep_alive: [500ms, 2s]
  rate: [20KB, 10MB]
clients:
  - {name: oven, protocol: mqtt, publish: sensors/oven, qos: 2, side: edge, every: 200ms}
  - {name: till, protocol: kafka, publish: orders, transactions: true, side: edge, every: 300ms, burst: 3}
  - {name: planner, protocol: kafka, publish: commands, every: 200ms, size: [0, 5000]}
  - {name: archive, protocol: kafka, subscribe: sensors}
  - {name: billing, protocol: kafka, subscribe: orders}
  - {name: panel, protocol: mqtt, subscribe: 'sensors/#'}
  - {name: press, protocol: kafka, subscribe: commands, side: edge}
faults:
  - {every: 4s, at: 5s, do: [cut_link], for: 4s}
  - {every: 5s, at: 5s, do: [kill, crash, blackout], for: 1s}
  - {every: 5s, at: 5s, do: [kill, crash, blackout], for: 1s, side: edge}
