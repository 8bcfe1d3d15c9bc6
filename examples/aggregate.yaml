# braid simulate --seeds 1..10 --extension aggregate.so aggregate.yaml
#
# Three sensors send the numbers 1 to 40, each with other decimals, while nodes crash and leaders move.
shards: 8
duration: 12s
settings: {extensions.aggregate.length: 1s, extensions.aggregate.grace: 200ms}
topics: {sensors: 2, aggregates: 1}
clients:
  - {name: '$i', times: 3, protocol: mqtt, publish: sensors/$i, qos: 2, every: 100ms, count: 40, value: '$n.$client'}
  - {name: reader, protocol: kafka, subscribe: aggregates}
faults:
  - {at: 4s, do: crash, node: any, for: 1s}
  - {at: 5s, every: 1s, do: move_state}
measure:
  readings: {client: reader, matching: '"count": (\d+)', take: sum}
  highest: {client: reader, matching: '"max": ([\d.]+)', take: max}
expect:
  readings: 120
  highest: 40.3
