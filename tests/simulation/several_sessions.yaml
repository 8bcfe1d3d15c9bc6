# A QoS 2 message is for sessions in several shards, and the data node changes just before its PUBREC.
shards: 16
duration: 4s
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 10ms}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: phone, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: one, protocol: mqtt, subscribe: '$share/crew/plant/#', qos: 2}
  - {name: two, protocol: mqtt, subscribe: '$share/crew/plant/#', qos: 2}
faults: [{at: 2s, do: kill, node: leader, for: 500ms}, {at: 3500ms, do: kill, node: leader, for: 500ms}]
