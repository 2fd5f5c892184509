-- Written by quorate. While no API server is ready, clients go to any. But one that has just started refuses them with
-- 403 until it has loaded the RBAC rules, and clients do not retry that. It refuses /readyz for just as long.
local PAUSE_MS = 200
local TIMEOUT_SECONDS = 10
-- The cluster may forbid anonymous requests for good.
local MOST_REFUSALS = 150

-- The regular check is too rare and gives up too soon for this: it would keep clients from a server that works.
local function read_status(server)
  local address, port = server:get_addr():match("^(.*):(%d+)$")
  local socket = core.tcp()
  socket:settimeout(TIMEOUT_SECONDS)
  local line = socket:connect_ssl(address, tonumber(port))
    and socket:send("GET /readyz?exclude=etcd&exclude=etcd-readiness HTTP/1.0\r\n\r\n")
    and socket:receive("*l")
  socket:close()
  return line and tonumber(line:match("^HTTP/%S+ (%d+)"))
end

local function is_none_ready()
  return core.backends["kube-apiserver"]:get_stats().act == 0
end

local function await_rules(server)
  local refusals = 0
  while is_none_ready() and refusals < MOST_REFUSALS do
    local status = read_status(server) or server:get_stats().check_code
    if status == 403 then refusals = refusals + 1 elseif status and status >= 200 then return end
    core.msleep(PAUSE_MS)
  end
end

local is_skipped = {}

local function skip_while_starting(name, server)
  local fallback = core.backends["any-kube-apiserver"].servers[name]
  is_skipped[name] = true
  fallback:set_drain()
  core.register_task(function()
    -- No error may leave the server unused.
    pcall(await_rules, server)
    fallback:set_ready()
    -- Until the regular check has seen the open port.
    core.sleep(3)
    is_skipped[name] = nil
  end)
end

core.register_task(function()
  while true do
    if is_none_ready() then
      for name, server in pairs(core.backends["kube-apiserver"].servers) do
        local is_port_closed = (server:get_stats().check_status or ""):find("L4CON")
        if is_port_closed and not is_skipped[name] then skip_while_starting(name, server) end
      end
    end
    core.msleep(500)
  end
end)
