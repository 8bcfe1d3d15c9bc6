-- The actors of cast.cpp in Lua.
local Account = braid.actor("Account", {topic = "in"})
braid.create_topic("out", 1)

local function say(self, text) self:append("out", "all", self.key .. " " .. text) end

function Account:record(record)
  local verb, first, second = record.value:match("^(%S*) ?(%S*) ?(%S*)")
  if verb == "add" then
    self:deposit({amount = 1})
    say(self, "adds")
    self:deposit({amount = first - 1})
  end
  if verb == "show" then say(self, "has " .. self:balance()) end
  if verb == "give" then
    for _ = 1, tonumber(second) do self:send("Account", first, "deposit", {amount = 1}) end
  end
  if verb == "ask" then self:ask("Account", first, "balance", nil, 10000, "hear") end
  if verb == "break" then self:ask("Account", first, "fail", nil, tonumber(second), "hear") end
  if verb == "ring" then self.state.alarm = self:after(tonumber(first), "ring", second) end
  if verb == "cancel" then self:cancel(self.state.alarm) end
  if verb == "forget" then self:forget() end
  if verb == "publish" then self:publish(first, second, true) end
  if verb == "append" then self:append(first, nil, second) end
  if verb == "keep" then self.state.kept = {"\0\255", [2.5] = 1.0, [true] = {7}} end
  if verb == "check" then
    local kept = self.state.kept
    say(self, string.format("%d %d %s %s", kept[1]:byte(1), kept[1]:byte(2), kept[2.5], kept[true][1]))
  end
  if verb == "mistake" then self:send("Account", first, "withdraw") end
  if verb == "loop" then while true do pcall(function() while true do end end) end end
end

function Account:deposit(deposit) self.state.balance = self:balance() + deposit.amount end
function Account:balance() return self.state.balance or 0 end
function Account:fail() error("as it was told") end
function Account:ring(word) say(self, "rings " .. word) end
function Account:hear(reply, failure) say(self, "hears " .. (reply or failure)) end
