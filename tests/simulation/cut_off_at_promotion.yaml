# As cut_off_in_turn.yaml, but the first link fails just as the node begins to serve: for about one seed of ten that is
# before the catalog has its word that it does. The slow disks make that moment longer.
shards: 4
disk_delay: 30ms
duration: 10s
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, every: 20ms, node: 2}
  - {name: first, protocol: mqtt, subscribe: 'plant/#', node: 1, from: 6000ms}
  - {name: third, protocol: mqtt, subscribe: 'plant/#', node: 3, from: 6000ms}
faults:
  - {at: 4s, do: transfer, node: 2}
  - {at: 4340ms, do: cut, node: 2, for: 5s}
  - {at: 5740ms, do: isolate, node: 2, for: 3600ms}
