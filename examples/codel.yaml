# braid simulate --seeds 1..5 --extension codel.so --csv codel.csv --plot codel.svg codel.yaml
#
# One worker finishes about 45 jobs a second. The jobs come more and more often, with CoDel and with the built-in policy.
nodes: 1
shards: 4
duration: 30s
delay: 1ms
settings: {extensions.codel.target: 40ms, extensions.codel.interval: 100ms}
clients:
  - {name: boss, protocol: amqp, publish: jobs, every: $every}
  - {name: worker, protocol: amqp, subscribe: jobs, work: 20ms, prefetch: 1}
ignore: [lost]  # CoDel drops messages that were acknowledged.
sweep:
  every: [30ms, 20ms, 15ms, 12ms]
  extensions.codel.enabled: ['false', 'true']
measure:
  delay_p50_ms: {client: worker, of: delay, take: p50, from: 10s, until: 30s}
  delay_p99_ms: {client: worker, of: delay, take: p99, from: 10s, until: 30s}
  jobs_done: {client: worker, from: 10s, until: 30s}
