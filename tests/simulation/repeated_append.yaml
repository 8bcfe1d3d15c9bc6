# A leader stores an append to a stream, and ends before a bound queue and a session have it. Its successor recognises
# the producer's second try, and has to route that.
shards: 2
duration: 14s
delay: 10ms
topics: {chat: 1}
clients:
  - {name: model$i, times: 4, protocol: streams, publish: chat/$i, every: 10ms}
  - {name: tap, protocol: amqp, subscribe: tap, exchange: amq.topic}
  - {name: phone, protocol: mqtt, subscribe: 'chat/#'}
faults:
  - {at: 4s, do: kill, node: leader, for: 1s}
  - {at: 9s, do: kill, node: leader, for: 1s}
