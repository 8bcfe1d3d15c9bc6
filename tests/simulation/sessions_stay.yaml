# Braid, Apache-2.0.
# MQTT clients are on nodes that store nothing, while the data node changes again and again. No connection ends, no will
# is published, and QoS 2 arrives once.
nodes: 5
shards: [4, 16]
duration: 34s
delay: [1ms, 2ms, 20ms]
disk_delay: [1ms, 3ms, 30ms]
portion: [0, 0, 16]
check: undisturbed
vary:
  node.loops: [1, 2]
topics: {plant: 2}
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 50ms, node: 4}
  - {name: fan, protocol: mqtt, publish: hall/fan, qos: 2, every: 30ms, burst: 3, node: 5}
  - {name: door, protocol: mqtt, publish: hall/door, qos: 1, retain: true, every: 200ms, node: 4}
  - {name: valve, protocol: mqtt, publish: gone/valve, will: true, count: 1, node: 4}
  - {name: tag, protocol: mqtt, publish: gone/tag, will: true, clean: true, count: 1, node: 5}
  - {name: panel, protocol: mqtt, subscribe: '#', qos: 2, node: 5}
  - {name: one, protocol: mqtt, subscribe: '$share/crew/hall/fan', qos: 2, node: 4}
  - {name: two, protocol: mqtt, subscribe: '$share/crew/hall/fan', qos: 2, node: 5}
  - {name: guest, protocol: mqtt, subscribe: hall/door, retain: true, node: 5}
faults:
  - {at: 3s, do: request, node: 1, line: PUT /api/v1/cluster/replicas, body: '{"nodes": [1, 2, 3]}'}
  - {at: 8s, do: crash, node: leader, for: 2s}
  - {at: 15s, do: pause, node: leader, for: 4s}
  - {at: 24s, do: stop, node: leader, for: 500ms}
  - {at: 28s, do: isolate, node: leader, for: 4s}
