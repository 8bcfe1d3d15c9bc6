# A disk that fails again and again: a QoS 2 publish is sent again in one read with new ones, whose names are refused.
nodes: 1
shards: 16
duration: 1m
topics: {plant: 1}
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, every: 100ms, burst: 2}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: archive, protocol: kafka, subscribe: plant}
faults: {at: 1s, every: 250ms, do: fail_disk, for: 400ms}
