# A consumer's read of aborted records hangs on the disk until the shard has left that node, which then no longer knows
# which transactions were aborted. It must not answer with these records.
nodes: 6
shards: 2
duration: 12s
settings: {storage.tail_cache_bytes: 0, cluster.spread_leaders: false}
topics: {ledger: 4}
clients:
  - {name: bank, protocol: kafka, publish: ledger, transactions: true, every: 50ms, burst: 2}
  - {name: audit$i, times: 3, protocol: kafka, subscribe: ledger, away: 2s}
faults:
  - {at: [4s, 4300ms, 4600ms], do: hang_reads, node: 1, for: [2500ms, 3500ms]}
  - {at: [4700ms, 5s], do: request, node: 2, line: PUT /api/v1/cluster/replicas, body: '{"nodes": [2, 3, 4]}'}
