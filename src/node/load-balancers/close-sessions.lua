-- Written by quorate. Closes the sessions of an API server that is down, as `on-marked-down shutdown-sessions` does,
-- but only while another one is ready. Otherwise its clients would reconnect to servers that are overloaded too.
local was_ready = {}
-- Since when each server has been down while another one was ready, in milliseconds.
local behind_since = {}

local function now_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

local function close_sessions(backend)
  local down, is_any_ready = {}, false
  for name, server in pairs(backend.servers) do
    -- Plain UP: its last check passed. HAProxy starts each server as "UP 1/2", before any check.
    local stats = server:get_stats()
    if stats.status == "UP" and stats.act == 1 then
      was_ready[name], is_any_ready = true, true
    elseif stats.status:match("^DOWN") or stats.status:match("^MAINT") then
      down[name] = stats
    end
  end
  local before = behind_since
  behind_since = {}
  for name, stats in pairs(down) do
    if is_any_ready then behind_since[name] = before[name] or now_ms() end
    -- One that accepts connections may be busy, or wait for an election. It can still finish its requests.
    local is_gone = stats.status:match("^MAINT") or (stats.check_status or ""):find("L4")
    local is_due = is_any_ready and (is_gone or now_ms() - behind_since[name] >= GRACE_MS)
    -- A kubelet that connected before the first check starts no static pod while its request hangs.
    if is_due or not was_ready[name] then backend.servers[name]:shut_sess() end
  end
end

local function count(items)
  local total = 0
  for _ in pairs(items) do total = total + 1 end
  return total
end

-- No server is down, and each active one has been ready. Statistics are costly, so this reads only the backend's.
local function is_settled(backend)
  local usable = backend:get_stats()
  return usable.act + usable.bck == count(backend.servers) and usable.act == count(was_ready)
end

core.register_task(function()
  while true do
    local backend = core.backends["kube-apiserver"]
    if is_settled(backend) then behind_since = {} else close_sessions(backend) end
    core.msleep(200)
  end
end)
