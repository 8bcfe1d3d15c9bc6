-- A device shadow. Applications publish to shadow/DEVICE/desired/FIELD, and devices to shadow/DEVICE/reported/FIELD.
-- While the two differ, the desired value is published to commands/DEVICE/FIELD again and again.
local Shadow = braid.actor("Shadow", {filter = "shadow/+/+/+"})

function Shadow:record(update)
  local side, field = update.key:match("([^/]*)/([^/]*)$")
  if side ~= "desired" and side ~= "reported" then return end
  self.state.desired = self.state.desired or {}
  self.state.reported = self.state.reported or {}
  self.state[side][field] = update.value
  self:cancel(self.state.reminder)
  self:remind()
end

function Shadow:remind()
  self.state.reminder = nil
  for field, value in pairs(self.state.desired) do
    if self.state.reported[field] ~= value then
      self:publish("commands/" .. self.key .. "/" .. field, value)
      self.state.reminder = self.state.reminder or self:after(1000, "remind")
    end
  end
end
