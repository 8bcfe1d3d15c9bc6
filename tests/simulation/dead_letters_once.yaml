# The leaders of a queue and of its dead-letter queue fail while letters are on their way.
shards: 4
duration: 14s
disk_delay: 20ms
clients:
  - {name: boss, protocol: amqp, publish: jobs, every: 10ms, node: 1}
  - {name: worker, protocol: amqp, subscribe: jobs, dead_letters: failed, at_least_once: [false, true], node: 1}
  - {name: mender, protocol: amqp, subscribe: failed, node: 1}
faults:
  - {at: 4s, do: kill, node: 2, for: 1s}
  - {at: 9s, do: crash, node: 3, for: 1s}
