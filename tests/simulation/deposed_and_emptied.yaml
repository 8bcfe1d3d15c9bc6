# A data node is drained right behind its start. It gives up its logs while its residents wait for their end, and a
# reader who asks them is not to hear that its offset is out of range.
nodes: 4
shards: 8
duration: 8s
topics: {plant: 1}
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, every: 200ms}
  - {name: archive-$i, times: 4, protocol: kafka, subscribe: plant, node: 1, away: 200ms}
faults:
  - {at: 4s, do: blackout, node: 1, for: 50ms}
  - {at: 5100ms, do: drain, node: 1, for: 2s}
  - {at: 5250ms, do: drain, node: 1, for: 2s}
  - {at: 5400ms, do: drain, node: 1, for: 2s}
