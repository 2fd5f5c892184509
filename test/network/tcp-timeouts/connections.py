"""Puts connections through one fault, and prints how each ended. Runs in new network and mount namespaces.

client pod - node (this namespace) - wire - server pod

Standard input is JSON: the node's nftables rules, the CNI plugin for a pod's rules, and the case. With `host`, both ends
are machines, and run that script.
"""
import concurrent.futures, ctypes, errno, json, os, pathlib, socket, subprocess, sys, threading, time

case = json.load(sys.stdin)
SECONDS = case['seconds']
# Longer than the period of keepalive probes, so that the fault finds a connection at every point of it.
SPREAD = 12
STREAM_BYTES = 16 << 20
# A second address of the server. In a fault of an endpoint, each new connection goes there first.
FIRST_ENDPOINT = '203.0.113.3'


def sh(script, stdin=None):
    subprocess.run(['sh', '-ec', script], input=stdin, text=True, check=True, stdout=subprocess.DEVNULL)


sh('''mount -t tmpfs tmpfs /run
for name in client wire server; do ip netns add $name; ip -n $name link set lo up; done
ip link add client type veth peer eth0 netns client
ip link add wire type veth peer eth0 netns wire
ip -n wire link add server type veth peer eth0 netns server
up() { ip $1 address add $3/24 dev $2; ip $1 link set $2 up; }
up '' client 192.0.2.1; up '-n client' eth0 192.0.2.2; ip -n client route add default via 192.0.2.1
up '' wire 198.51.100.1; up '-n wire' eth0 198.51.100.2; ip -n wire route add default via 198.51.100.1
up '-n wire' server 203.0.113.1; up '-n server' eth0 203.0.113.2; ip -n server route add default via 203.0.113.1
ip route add default via 198.51.100.2
sysctl -w net.ipv4.ip_forward=1; ip netns exec wire sysctl -w net.ipv4.ip_forward=1''')
sh('nft -f -', case['rules'] + '''table ip proxy {
  set tried { typeof tcp sequence; flags dynamic; }
  chain services { type nat hook prerouting priority dstnat; iifname client dnat to 203.0.113.2; }
}''')
sh('ip netns exec wire nft -f -', '''table ip wire {
  set down { type inet_proto; flags timeout; }
  set narrow { type inet_proto; flags timeout; }
  set early { typeof tcp ackseq; flags dynamic, timeout; }
  set late { typeof tcp ackseq; flags dynamic, timeout; }
  set known { typeof tcp ackseq; flags dynamic; }
  chain forward {
    type filter hook forward priority 0
    meta l4proto @down drop
    iifname server ip length > 500 meta l4proto @narrow drop
  }
}''')
for pod in ('client', 'server'):
    if 'host' in case:
        sh(f'ip netns exec {pod} sh -es /run/former-{pod}', case['host'])
if 'podRules' in case:
    pathlib.Path('/run/pod-rules').write_text(case['podRules'])
    sh(f'export CNI_COMMAND=ADD CNI_NETNS=/run/netns/client\n{case["podPlugin"]}', json.dumps({'prevResult': {}}))

# The kernel ends the outage, so a busy host does not prolong it.
FAULTS = {
    'none': None,
    'outage': 'add element ip wire down { tcp timeout 10s }',
    'power': 'add element ip wire down { tcp }',
    'large replies': 'add element ip wire narrow { tcp timeout 4s }',
    'loss': 'add rule ip wire forward numgen random mod 100 < 5 drop',
    'dead endpoint': f'add rule ip wire forward ip daddr {FIRST_ENDPOINT} drop',
    # Its third SYN-ACK passes after 3 s, and the other endpoint stays silent for longer.
    'late endpoint': f'''
        add rule ip wire forward tcp flags == syn | ack tcp ackseq != @known add @known {{ tcp ackseq }} \\
            add @early {{ tcp ackseq timeout 2s }} add @late {{ tcp ackseq timeout 5s }}
        add rule ip wire forward tcp flags == syn | ack tcp ackseq @early drop
        add rule ip wire forward tcp flags == syn | ack tcp ackseq @late ip saddr != {FIRST_ENDPOINT} drop''',
}


def socket_in(pod):
    """A socket with keepalive and no values of its own, as libpq makes them."""
    with open(f'/run/netns/{pod}') as namespace:
        assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
    one = socket.socket()
    one.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return one


def sleep_until(moment):
    time.sleep(max(0, moment - time.monotonic()))


def receive(one, size):
    while size > 0:
        data = one.recv(min(size, 1 << 16))
        if not data:
            raise OSError(errno.EPIPE, 'closed')
        size -= len(data)


def exchange(client, server, wait=lambda: None):
    client.sendall(b'?')
    threads.submit(lambda: (receive(server, 1), wait(), server.sendall(b'!')))
    receive(client, 1)


def busy(client, server):
    while time.monotonic() < end:
        exchange(client, server)
        time.sleep(case['pause'])


def idle(client, server):
    sleep_until(end)


def query(client, server):
    exchange(client, server, lambda: sleep_until(end))


def watch(client, server):
    """A large and a small event arrive during the fault, at a client that never sends anything."""
    client.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 0)
    has_failed.wait()
    for size in (1000, 10):
        server.sendall(bytes(size))
        time.sleep(0.05)
    receive(client, 1010)


def upload(client, _server):
    """A request of several segments, of which only the last has the flag PSH."""
    has_failed.wait()
    client.sendall(bytes(8000))


def connecting(client, _server):
    has_failed.wait()
    socket_in('client').connect(client.getpeername())


def new(client, _server):
    has_failed.wait()
    listener = socket_in('server')
    listener.listen()
    another = socket_in('client')
    another.connect((client.getpeername()[0], listener.getsockname()[1]))
    threads.submit(lambda: listener.accept()[0].sendall(b'!'))
    receive(another, 1)


def closing(client, server):
    """The sender closes its socket during the fault, and leaves its last byte to the kernel."""
    has_failed.wait()
    server.sendall(b'!')
    server.close()
    receive(client, 1)


def stopped_reader(size):
    def run(client, server):
        count = min(STREAM_BYTES // size, 200_000)
        threads.submit(lambda: all(server.sendall(bytes(size)) is None for _ in range(count)))
        sleep_until(end)
        receive(client, count * size)
    return run


KINDS = {
    'busy': busy,
    'idle': idle,
    'query': query,
    'watch': watch,
    'upload': upload,
    'connecting': connecting,
    'new': new,
    'closing': closing,
    'stopped reader': stopped_reader(1 << 16),
    'stopped reader of small writes': stopped_reader(100),
}


def use(kind, port, delay):
    sleep_until(start + delay)
    listener = socket_in('server')
    listener.bind(('', port))
    listener.listen()
    client = socket_in('client')
    client.connect((case['address'], port))
    server, _ = listener.accept()
    # Without it, a connection that never fails would hang the test.
    client.settimeout(SPREAD + SECONDS + 120)
    try:
        KINDS[kind](client, server)
        if kind != 'closing':
            exchange(client, server)
        result = 'works'
    except OSError as error:
        result = errno.errorcode.get(error.errno, 'hangs')
    return {'kind': kind, 'result': result, 'seconds': round(time.monotonic() - fault, 1)}


threads = concurrent.futures.ThreadPoolExecutor(1000)
has_failed = threading.Event()
start = time.monotonic()
fault = start + SPREAD
end = fault + SECONDS
plan = [(kind, (SPREAD - 1) * n / case['count']) for kind in case['kinds'] for n in range(case['count'])]
uses = [threads.submit(use, kind, 1024 + n, delay) for n, (kind, delay) in enumerate(plan)]
sleep_until(fault)
if FAULTS[case['fault']]:
    sh('ip netns exec wire nft -f -', FAULTS[case['fault']])
if case['fault'].endswith('endpoint'):
    sh(f'ip -n server address add {FIRST_ENDPOINT}/24 dev eth0')
    sh(f'nft insert rule ip proxy services tcp sequence != @tried add @tried {{ tcp sequence }} dnat to {FIRST_ENDPOINT}')
fault = time.monotonic()
has_failed.set()
print(json.dumps([one.result() for one in uses]), flush=True)
os._exit(0)
