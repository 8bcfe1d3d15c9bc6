# The data node changes between a publisher's commit and that of a queue that is bound to amq.topic. With Kafka's
# team no MQTT session is stored that its producer would wait for anyway.
shards: 4
duration: 12s
disk_delay: 30ms
topics: {orders: 2, meters: 1}
teams: 1
clients:
  - [{name: shop, protocol: kafka, publish: orders, every: 20ms}]
  - [{name: pump, protocol: mqtt, publish: plant/pump, every: 20ms}, {name: meter, protocol: mqtt, publish: meters/7, every: 20ms}]
  - {name: worker, protocol: amqp, subscribe: jobs, exchange: amq.topic, away: 1s}
faults:
  - {at: 4s, do: kill, node: leader, for: 500ms}
  - {at: 7s, do: transfer, node: leader}
  - {at: 10s, do: blackout, for: 100ms}
