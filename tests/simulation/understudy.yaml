# A node that has kept its clients without a majority becomes the data node before it has let them go. What stands in for a
# session there must not take its messages, or its exclusive filter. About one seed in three gets to that moment.
nodes: 7
shards: 1
duration: 15s
delay: 1ms
disk_delay: 1ms
settings: {node.loops: 1}
clients:
  - {name: bell, protocol: mqtt, publish: house/bell, every: 1s, node: 4}
  - {name: six, protocol: mqtt, subscribe: $exclusive/house/bell, node: 6}
  - {name: seven, protocol: mqtt, subscribe: $exclusive/house/+, node: 7}
faults:
  - {at: 3s, do: request, node: 1, line: PUT /api/v1/cluster/replicas, body: '{"nodes": [1, 6, 7]}'}
  - {at: 8s, do: isolate, node: 6, for: 4s}
  - {at: 8s, do: isolate, node: 7, for: 4s}
  - {at: 8s, do: kill, node: 1, for: 7s}
