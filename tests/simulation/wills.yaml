# The data node changes between a will's publication and its commit; or a client is back before its will has come.
shards: 4
duration: 8s
disk_delay: 30ms
settings: {storage.tail_cache_bytes: 0}
clients:
  - {name: a, protocol: mqtt, publish: gone/a, will: true, every: 300ms}
  - {name: b, protocol: mqtt, publish: gone/b, will: true, every: 300ms}
  - {name: c, protocol: mqtt, publish: gone/c, will: true, every: 300ms, retain: true}
  - {name: d, protocol: mqtt, publish: gone/d, will: true, every: 300ms}
  - {name: e, protocol: mqtt, publish: gone/e, will: true, clean: true, count: 1}
  - {name: f, protocol: mqtt, publish: gone/f, will: true, clean: true, every: 300ms, retain: true}
  - {name: heir, protocol: mqtt, subscribe: 'gone/#'}
faults: [{at: 4s, do: kill, node: leader, for: 500ms}, {at: 6500ms, do: blackout, for: 100ms}]
