// Peers outside the cluster are unreachable for a minute, as a phone in a tunnel is. This process is each of them.
import { once } from 'node:events';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { expect } from 'vitest';
import { WebSocket } from 'ws';
import { addressOf } from '../../support/cli.ts';
import { apply, kubectl } from '../../support/kubectl.ts';
import { until } from '../../support/wait.ts';
import { BUSYBOX } from '../applications/images.ts';
import { exposed, policyFor } from '../applications/objects.ts';
import { serviceAddress } from '../applications/postgres.ts';
import { print, type Step } from '../step.ts';

const NAME = 'outside';
const HOST = `${NAME}.example.test`;
const PORT = 8080;
const OUTAGE_MS = 60_000;
/** More than all buffers on the way hold. */
const DOWNLOAD_BYTES = 100_000_000;
/** This host's address on the hosts' bridge. */
const OUTSIDE = addressOf(1);

/** Serves one request: a download, or a WebSocket that sends a text frame for the first frame that it gets. */
const SERVE = String.raw`while read -r name value && [ -n "$value" ]; do case $name in [Ss]ec-*-[Kk]ey:) key=$(echo "$value" | tr -d '\r') ;; esac; done
if [ -z "$key" ]; then printf 'HTTP/1.1 200 OK\r\nContent-Length: ${DOWNLOAD_BYTES}\r\n\r\n'; exec head -c ${DOWNLOAD_BYTES} /dev/zero; fi
accept=$(printf %s258EAFA5-E914-47DA-95CA-C5AB0DC85B11 "$key" | sha1sum | head -c 40 | xxd -r -p | base64)
printf 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n' "$accept"
head -c 1 > /dev/null; printf '\201\002ok'; sleep 60`;

/** The pod also sends a number each second to a server outside the cluster, on one connection. */
async function deploy(outsidePort: number): Promise<void> {
  const script = `nc -ll -p ${PORT} -e sh -c "$0" & n=0; while sleep 1; do echo $((n += 1)); done | nc ${OUTSIDE} ${outsidePort}`;
  const containers = [{ name: NAME, image: BUSYBOX, imagePullPolicy: 'Never', command: ['sh', '-c', script, SERVE] }];
  const route = {
    parentRefs: [{ name: 'traefik', namespace: 'traefik' }],
    hostnames: [HOST],
    rules: [{ backendRefs: [{ name: NAME, port: 80 }] }],
  };
  const metadata = { name: NAME, labels: { app: NAME } };
  await apply(
    ...exposed(NAME, 'default', { type: 'ClusterIP', port: 80, targetPort: PORT }),
    { ...policyFor(NAME, 'default', { policyTypes: ['Egress'], egress: [{}] }), metadata: { name: `${NAME}-egress` } },
    { apiVersion: 'gateway.networking.k8s.io/v1', kind: 'HTTPRoute', metadata, spec: route },
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers, terminationGracePeriodSeconds: 1 } },
  );
}

async function startDownload(gateway: string): Promise<IncomingMessage | undefined> {
  const [response] = await once(httpGet(`http://${gateway}/`, { agent: false, headers: { host: HOST } }), 'response');
  if (response.headers['content-length'] === String(DOWNLOAD_BYTES)) return response;
  response.destroy();
  return undefined;
}

/** Drops the packets that arrive for these ports of this host. */
async function whileUnreachable(ports: readonly (number | undefined)[], work: () => Promise<unknown>): Promise<void> {
  const table = `table ip quorate_test_${NAME}`;
  const rule = `ip daddr ${OUTSIDE} tcp dport { ${ports.join(', ')} } drop`;
  await execa('nft', [`${table} { chain input { type filter hook input priority 0; ${rule}; }; }`]);
  await work().finally(() => execa('nft', [`delete ${table}`]));
}

async function countBytes(stream: IncomingMessage): Promise<number> {
  let count = 0;
  for await (const chunk of stream) count += chunk.length;
  return count;
}

export const outsidePeers: Step = {
  name: 'outside-peers',
  title: "a download, an idle WebSocket and a pod's own connection outlast an outside peer's outage of 60 s",
  run: async () => {
    await using server = createServer().listen(0, OUTSIDE);
    await once(server, 'listening');
    const accepted = once(server, 'connection');
    await deploy((server.address() as AddressInfo).port);
    const [fromPod] = (await accepted) as [Socket];
    let numbers = '';
    fromPod.on('data', (chunk) => (numbers += chunk));
    const gateway = await serviceAddress('traefik', 'traefik');
    const download = await until('the gateway serves the download', () => startDownload(gateway), { everyMs: 1_000 });
    const webSocket = new WebSocket(`ws://${gateway}/`, [], { headers: { host: HOST } });
    const [[upgrade]] = await Promise.all([once(webSocket, 'upgrade'), once(webSocket, 'open')]);

    let downloaded = Promise.resolve(0);
    try {
      await whileUnreachable([download.socket.localPort, upgrade.socket.localPort, fromPod.localPort], () => {
        // The client's window opens, so the gateway has unacknowledged data.
        downloaded = countBytes(download);
        return sleep(OUTAGE_MS);
      });
      const before = numbers;
      webSocket.send(Buffer.of(0));
      const [reply] = await Promise.race([once(webSocket, 'message'), once(webSocket, 'close')]);
      expect(String(reply)).toBe('ok');
      expect(await downloaded).toBe(DOWNLOAD_BYTES);
      await until("the pod's numbers arrive again", async () => numbers !== before || fromPod.destroyed);
      expect(numbers).not.toBe(before);
      print(
        `after ${OUTAGE_MS / 1000} s: the WebSocket responds, all ${DOWNLOAD_BYTES} bytes arrived, and the pod sends on`,
      );
    } finally {
      webSocket.terminate();
      fromPod.destroy();
      await kubectl(['delete', `pod,service,httproute,networkpolicy`, NAME]);
      await kubectl(['delete', 'networkpolicy', `${NAME}-egress`]);
    }
  },
};
