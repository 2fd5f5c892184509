-- Written by quorate. Closes the sessions of an API server that is down, as `on-marked-down shutdown-sessions` does,
-- but only while another one is ready. Otherwise its clients would reconnect to servers that are overloaded too.
local was_ready = {}

local function close_sessions()
  local down, is_any_ready = {}, false
  for name, server in pairs(core.backends["kube-apiserver"].servers) do
    -- Plain UP: its last check passed. HAProxy starts each server as "UP 1/2", before any check.
    local stats = server:get_stats()
    if stats.status == "UP" and stats.act == 1 then
      was_ready[name], is_any_ready = true, true
    elseif stats.status:match("^DOWN") or stats.status:match("^MAINT") then
      down[name] = server
    end
  end
  for name, server in pairs(down) do
    -- A kubelet that connected before the first check starts no static pod while its request hangs.
    if is_any_ready or not was_ready[name] then server:shut_sess() end
  end
end

core.register_task(function()
  while true do
    close_sessions()
    core.msleep(200)
  end
end)
