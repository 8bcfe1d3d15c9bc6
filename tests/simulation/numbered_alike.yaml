# A partition has the number of a session's shard, and only the partition has a QoS 2 message that comes again.
shards: 2
duration: 6s
topics: {plant: 1}
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 15ms}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 1}
  - {name: phone, protocol: mqtt, subscribe: 'plant/#', qos: 1}
  - {name: pager, protocol: mqtt, subscribe: 'plant/#', qos: 1}
  - {name: archive, protocol: kafka, subscribe: plant}
faults: [{at: 2s, do: kill, node: leader, for: 500ms}, {at: 3500ms, do: kill, node: leader, for: 500ms}, {at: 5s, do: kill, node: leader}]
