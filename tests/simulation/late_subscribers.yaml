# Each subscriber brings a filter that no node knows yet, over links so slow that its publisher sends several messages
# while the filter is on its way. It is owed all that is sent after its subscription is confirmed.
shards: 4
duration: 5s
link_delay: 80ms
clients:
  - {name: pump$i, times: 6, protocol: mqtt, publish: plant/$i, every: 10ms}
  - {name: panel$i, times: 6, protocol: mqtt, subscribe: plant/$i, from: [3s, 3500ms, 4s]}
