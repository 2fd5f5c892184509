"""Opens connections side by side, and prints the seconds that each successful one took. Arguments: host port count.

The kernel gives up on a connection after its retransmissions, so a slow host gets the same result.
"""
import json, selectors, socket, sys, time

host, port, count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
waiting, seconds = selectors.DefaultSelector(), []
for _ in range(count):
    client = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_SYNCNT, 3)
    client.setblocking(False)
    client.connect_ex((host, port))
    waiting.register(client, selectors.EVENT_WRITE, time.monotonic())
while waiting.get_map():
    for key, _ in waiting.select():
        waiting.unregister(key.fileobj)
        if key.fileobj.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
            seconds.append(time.monotonic() - key.data)
print(json.dumps(seconds))
