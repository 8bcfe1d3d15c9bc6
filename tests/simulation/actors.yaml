# Actors that send, ask and set timers for each record, under any faults. Each step has to happen exactly once.
shards: [4, 8]
duration: 15s
topics: {orders: 3, done: 1}
settings:
  extensions.chain.lua: |
    local Order, Clerk = braid.actor("Order", {topic = "orders"}), braid.actor("Clerk")
    function Order:record(r)
      local number = tonumber(r.value:match("%d+$"))
      self:ask("Clerk", "clerk" .. number % 7, "take", number, 3600000, "taken")
    end
    function Clerk:take(number) return number end
    function Order:taken(number) self:after(number * 200, "pass_on", number) end
    function Order:pass_on(number) self:send("Clerk", "last", "finish", number) end
    function Clerk:finish(number)
      self.state.count = (self.state.count or 0) + 1
      self:append("done", nil, "number " .. number .. " count " .. self.state.count)
    end
clients:
  - {name: shop, protocol: kafka, publish: orders, every: 100ms, burst: 5, count: 40}
  - {name: reader, protocol: kafka, subscribe: done}
faults:
  - {at: 4s, every: 1s, do: [crash, kill, stop, pause, isolate, cut, lag, move_state, move_leader, transfer], for: 2s}
measure:
  finished: {client: reader}
  numbers: {client: reader, matching: 'number (\d+)', take: distinct}
  counts: {client: reader, matching: 'count (\d+)', take: distinct}
  last_count: {client: reader, matching: 'count (\d+)', take: last}
expect: {finished: 40, numbers: 40, counts: 40, last_count: 40}
