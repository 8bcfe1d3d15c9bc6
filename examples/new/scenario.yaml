# For `braid simulate`; docs/reference/simulation.md of Braid says what else a scenario can have.
nodes: 3
duration: 6s
topics: {sensors: 1}
clients:
  - {name: pump, protocol: mqtt, publish: sensors/pump, qos: 1, every: 200ms, count: 20, value: 'reading $n'}
  - {name: pest, protocol: mqtt, publish: sensors/pest, qos: 1, every: 200ms, count: 20, value: 'spam $n'}
  - {name: billing, protocol: kafka, subscribe: sensors}
faults:
  - {at: 4s, do: crash, node: leader, for: 2s}
ignore: [lost]  # what the extension drops is acknowledged, and nobody gets it
