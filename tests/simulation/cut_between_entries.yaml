# A QoS 2 message is several entries for the sessions of one shard, since they get it differently, or with other
# messages. The log ends between two of them, and the publisher sends it again.
nodes: 1
shards: [2, 8]
duration: 12s
disk_delay: [3ms, 30ms]
vary: {node.loops: [1, 2]}
clients:
  - {name: pump$i, times: 2, protocol: mqtt, publish: plant/pump$i, qos: 2, every: 50ms, burst: 2}
  - {name: panel$i, times: 2, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: phone$i, times: 2, protocol: mqtt, subscribe: 'plant/#', qos: 1}
  - {name: crew$i, times: 2, protocol: mqtt, subscribe: '$share/crew/plant/#', qos: 2}
faults: {at: 1500ms, every: 500ms, do: fill_disk, for: 100ms}
