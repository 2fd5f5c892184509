"""Puts a control plane's connections through one fault of the node `lost`, and prints the names of those that were closed.

Runs in namespaces without an uplink. This namespace is the control plane, and this process its API server. The argument
is the fault. Time is counted in probes of the node `healthy`, so the speed of the host decides nothing.
"""
import ctypes, json, os, pathlib, socket, subprocess, sys, threading, time

FAULT = sys.argv[1]
PROBE_PORT = 10256
LOST, HEALTHY, OUTSIDE = '192.0.2.2', '198.51.100.2', '203.0.113.2'
POD, LOST_POD, HEALTHY_POD = '10.244.0.2', '10.244.1.2', '10.244.2.2'
POD6, LOST_POD6 = 'fd00:244::2', 'fd00:244:0:1::2'
libc = ctypes.CDLL(None)
PR_SET_NAME = 15
libc.prctl(PR_SET_NAME, b'kube-apiserver')


def sh(script, stdin=None):
    subprocess.run(['sh', '-ec', script], input=stdin, text=True, check=True)


sh(f'''ip link set lo up; sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
attach() {{
  ip netns add $1; ip link add $1 up type veth peer eth0 netns $1; ip address add ${{2%.*}}.1/24 dev $1
  ip -n $1 link set lo up; ip -n $1 link set eth0 up; ip -n $1 address add $2/24 dev eth0; ip -n $1 route add default via ${{2%.*}}.1
}}
add6() {{ ip address add ${{2%::*}}::1/64 dev $1; ip -n $1 address add $2/64 dev eth0 nodad; ip -n $1 route add default via ${{2%::*}}::1; }}
attach cni-pod {POD}; attach lost {LOST}; attach healthy {HEALTHY}; attach outside {OUTSIDE}
add6 cni-pod {POD6}; add6 lost {LOST_POD6}
ip -n lost address add {LOST_POD} dev lo; ip route add 10.244.1.0/24 via {LOST}
ip -n healthy address add {HEALTHY_POD} dev lo; ip route add 10.244.2.0/24 via {HEALTHY}
ip route add 10.96.0.0/24 dev healthy; mkdir /run/quorate-lost-nodes; mkfifo /run/events''')
SERVICES = f'dnat to ip daddr map {{ 10.96.0.1 : {LOST_POD}, 10.96.0.2 : {HEALTHY_POD}, 10.96.0.3 : {LOST} }}'
sh('nft -f -', f'''table ip proxy {{
  chain pods {{ type nat hook prerouting priority -100; {SERVICES}; }}
  chain host {{ type nat hook output priority -100; {SERVICES}; }}
}}''')
sh('ip netns exec lost nft -f -', 'table inet fault { chain input { type filter hook input priority 0; }; }')
HOST = open('/proc/self/ns/net')


def socket_in(name, address):
    libc.setns((HOST if name == 'host' else (opened := open(f'/run/netns/{name}'))).fileno(), 0)
    one = socket.socket(socket.AF_INET6 if ':' in address else socket.AF_INET)
    one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    libc.setns(HOST.fileno(), 0)
    return one


def listen(name, port):
    # As Go's servers do, it takes IPv4 on an IPv6 socket.
    listener = socket_in(name, '::')
    listener.bind(('::', port))
    listener.listen(100)
    return listener


def connect(client_in, address, port, server_in, source=None):
    listener = listen(server_in, port)
    client = socket_in(client_in, address)
    if source:
        client.bind(source)
    client.connect((address, port))
    server, _ = listener.accept()
    listener.close()
    remote_ends.append(client if client_in == 'lost' else server)
    return server if client_in == 'lost' else client


remote_ends = []
connections = {
    'pod to pod': connect('cni-pod', LOST_POD, 80, 'lost'),
    'pod to pod, IPv6': connect('cni-pod', LOST_POD6, 80, 'lost'),
    'pod from pod': connect('lost', POD, 80, 'cni-pod', (LOST_POD, 0)),
    'pod to Service': connect('cni-pod', '10.96.0.1', 80, 'lost', (POD, 4000)),
    'pod to host network': connect('cni-pod', LOST, 81, 'lost'),
    'pod to a healthy Service, from the same port': connect('cni-pod', '10.96.0.2', 80, 'healthy', (POD, 4000)),
    'pod to outside': connect('cni-pod', OUTSIDE, 80, 'outside'),
    'API server to webhook': connect('host', '10.96.0.1', 443, 'lost'),
    'API server to webhook in the host network': connect('host', '10.96.0.3', 10250, 'lost'),
    'API server in a call': connect('host', '10.96.0.1', 444, 'lost'),
    'API server to a healthy webhook': connect('host', '10.96.0.2', 443, 'healthy'),
    'API server to etcd': connect('host', LOST, 2379, 'lost'),
    'API server from kubelet': connect('lost', '192.0.2.1', 6443, 'host'),
}
rounds = threading.Semaphore(0)


def count_probes(listener):
    while True:
        listener.accept()[0].close()
        rounds.release()


def wait_rounds(count):
    for _ in range(count):
        assert rounds.acquire(timeout=120), 'the watch sends no probes'


def publish(name, address, networks, kind='MODIFIED', ready='True', boot='a', taints=()):
    status = {
        'conditions': [{'type': 'Ready', 'status': ready}],
        'addresses': [{'type': 'Hostname', 'address': name}, {'type': 'InternalIP', 'address': address}],
        'nodeInfo': {'bootID': boot},
    }
    spec = {'podCIDRs': networks, 'taints': [{'key': key} for key in taints]}
    node = {'kind': 'Node', 'metadata': {'name': name}, 'spec': spec, 'status': status}
    print(json.dumps({'type': kind, 'object': node}), file=events, flush=True)


def report(**changes):
    publish('lost', LOST, ['10.244.1.0/24', 'fd00:244:0:1::/64'], **changes)


def drop(match=''):
    sh(f'ip netns exec lost nft add rule inet fault input {match} drop')


def cut_off():
    drop()
    connections['API server in a call'].sendall(b'?')


def mend():
    sh('ip netns exec lost nft flush chain inet fault input')


def boot():
    """The old connections stay dead, and a pod opens a new one."""
    sh(f'ip netns exec lost nft insert rule inet fault input tcp dport {{ {PROBE_PORT}, 82 }} accept')
    connections['pod, after the boot'] = connect('cni-pod', LOST, 82, 'lost')


if FAULT == 'blocked port':
    drop(f'tcp dport {PROBE_PORT}')
# `lost` has no listener, as a node without kube-proxy: it refuses each probe.
threading.Thread(target=count_probes, args=[listen('healthy', PROBE_PORT)], daemon=True).start()
subprocess.Popen(['/run/usr/local/lib/quorate/watch-nodes'], stdout=sys.stderr)
events = open('/run/events', 'w')
publish('cp1', '192.0.2.1', ['10.244.0.0/24'], 'ADDED')
report(kind='ADDED')
publish('healthy', HEALTHY, ['10.244.2.0/24'], 'ADDED')
wait_rounds(3)

FAULTS = {
    'power cut': [cut_off, 21],
    'power cut without the API': [events.close, cut_off, 21],
    'outage': [cut_off, 10, mend, 11],
    'two outages': [cut_off, 10, mend, 3, cut_off, 10],
    'blocked port': [21],
    'dead kubelet': [10, lambda: report(ready='Unknown'), 11],
    'fence': [cut_off, 2, lambda: report(taints=['node.kubernetes.io/out-of-service']), 2],
    'quick reboot': [cut_off, 5, boot, 3, lambda: report(boot='b'), 2],
    'deleted Node': [cut_off, 5, lambda: report(kind='DELETED'), 2],
}
for action in FAULTS[FAULT]:
    wait_rounds(action) if isinstance(action, int) else action()


def is_closing():
    return subprocess.run(['pgrep', '-f', 'quorate/close-connections'], stdout=subprocess.DEVNULL).returncode == 0


while is_closing():
    time.sleep(0.2)
TCP_CLOSE = 7
print(json.dumps([name for name, one in connections.items() if one.getsockopt(6, socket.TCP_INFO, 1)[0] == TCP_CLOSE]), flush=True)
os._exit(0)
