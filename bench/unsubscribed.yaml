# Kafka producers write single records to a topic without subscribers, while another topic has one.
# docs/reference/benchmarks.md says how to count what routing costs them.
nodes: 3
shards: 16
duration: 12s
topics: {orders: 6, plant: 1}
clients:
  - {name: shop$i, times: 4, protocol: kafka, publish: orders, every: 10ms}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#'}
