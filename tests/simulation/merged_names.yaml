# Notes of QoS 2 publishes are merged when their journal file is emptied, and have to be read at the next start all the same.
nodes: 1
duration: 20s
settings: {storage.file_bytes: 1MiB, topic_defaults.max_message_bytes: 512KiB, node.loops: 1, storage.checkpoint_interval: 1s}
clients:
  - {name: pump, protocol: mqtt, publish: plant/pump, qos: 2, count: 10}
  - {name: panel, protocol: mqtt, subscribe: 'plant/#', qos: 2}
  - {name: boss, protocol: amqp, publish: jobs, size: 50000}
  - {name: worker, protocol: amqp, subscribe: jobs}
faults: {at: 18s, do: stop, for: 1s}
