# A data node loses one node, and a second later all. If the first leads the catalog, a successor is named while the
# lease that the last follower has renewed still runs. The pause mostly makes another lead the catalog. As in
# cut_off_and_asked.yaml, the old data node must acknowledge nothing from the successor's SUBACK on.
shards: 4
duration: 12s
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, every: 20ms, node: 1}
  - {name: second, protocol: mqtt, subscribe: 'plant/#', node: 2, from: 7700ms}
  - {name: third, protocol: mqtt, subscribe: 'plant/#', node: 3, from: 7700ms}
faults:
  - {at: 2s, do: pause, node: 1, for: 1400ms}
  - {at: 6s, do: cut, node: 1, for: 5s}
  - {at: 7300ms, do: isolate, node: 1, for: 3700ms}
