// Runs the node-local HAProxy against stand-ins for API servers, and prints where a client's connection is after each
// fault.
// Argument: the role of the machine whose configuration is installed.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createServer as createHttps } from 'node:https';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';

const ADDRESSES = { endpoint: '10.88.0.10', cp1: '10.88.0.11', cp2: '10.88.0.12', cp3: '10.88.0.13' };
const PLANES = ['cp1', 'cp2', 'cp3'];
const pair = {
  cert: readFileSync('/etc/kubernetes/pki/apiserver.crt'),
  key: readFileSync('/etc/kubernetes/pki/apiserver.key'),
};
const sh = (script) => execFileSync('sh', ['-c', script], { encoding: 'utf8' });
const print = (line) => process.stdout.write(`${line}\n`);
const faults = {};

for (const [name, address] of Object.entries(ADDRESSES)) {
  sh(`ip address replace ${address}/24 dev eth0`);
  const https = createHttps(pair, ({ url }, response) => {
    if (url === '/watch') return response.write(`<${name}>`);
    if (url === '/node') return;
    const isReady = faults[name] === undefined || (faults[name] === 'shutdown' && url.includes('exclude=shutdown'));
    return response.writeHead(isReady ? 200 : 500).end();
  });
  createServer((socket) => {
    socket.on('error', () => {});
    if (faults[name] !== 'hang') https.emit('connection', socket);
  }).listen(6443, address);
}
mkdirSync('/run/quorate-node-balancer');
const startHaproxy = () => spawn('haproxy', ['-W', '-f', '/etc/quorate/node-balancer.cfg'], { stdio: 'ignore' });
let haproxy = startHaproxy();

async function watch() {
  for (;;) {
    const socket = connect({ host: '127.0.0.1', port: 7445, ca: readFileSync('/etc/kubernetes/pki/ca.crt') });
    const closed = new Promise((resolve) => socket.on('close', resolve).on('error', () => {}));
    socket.write('GET /watch HTTP/1.1\r\nHost: kubernetes\r\n\r\n');
    const reply = await Promise.race([once(socket, 'data').catch(() => {}), closed]);
    const server = /<(\w+)>/.exec(String(reply))?.[1];
    if (server) return { server, closed };
    await sleep(100);
  }
}

async function until(states) {
  const show = `echo 'show stat' | socat stdio /run/quorate-node-balancer/stats | grep ,cp | sort | cut -d , -f 18 | xargs`;
  while (sh(show).trim() !== states) await sleep(200);
}

let client = await watch();

async function step(title, fault) {
  const start = Date.now();
  fault();
  await client.closed;
  client = await watch();
  print(`${title}: ${client.server} (${Date.now() - start} ms)`);
}
const keeps = () => Promise.race([client.closed.then(() => 'cut'), sleep(3_000, 'kept')]);
const block = (verdict, names) =>
  sh(`nft 'add table ip off; add chain ip off in { type filter hook input priority 0; };
    add rule ip off in ip daddr { ${names.map((name) => ADDRESSES[name])} } tcp dport 6443 ${verdict}'`);
const cutPower = (...names) => block('drop', names);
const refuse = (...names) => block('reject with tcp reset', names);

/** As a kubelet's first request: it has no timeout, and is repeated after a closed connection. */
async function readNode() {
  for (;;) {
    const socket = connect({ host: '127.0.0.1', port: 7445, rejectUnauthorized: false });
    socket.write('GET /node HTTP/1.1\r\nHost: kubernetes\r\n\r\n');
    const [error] = await Promise.race([once(socket.resume(), 'error'), once(socket, 'close').catch((one) => [one])]);
    if (error?.message?.includes('SSL routines')) return 'not TLS';
    await sleep(100);
  }
}

/** cp1 boots: its own API server does not listen yet. */
async function boot(title, fault) {
  haproxy.kill();
  await once(haproxy, 'exit');
  sh('nft flush ruleset');
  refuse('cp1');
  fault();
  const start = Date.now();
  haproxy = startHaproxy();
  print(`boot while the others ${title}: ${await readNode()} (${Date.now() - start} ms)`);
}

async function onControlPlane() {
  print(`start: ${client.server}`);
  Object.assign(faults, { cp1: 'shutdown', cp3: 'etcd' });
  await until('UP UP DOWN');
  print(`cp1 shuts down: ${await keeps()}`);
  await step('cp1 hangs', () => Object.assign(faults, { cp1: 'hang' }));
  delete faults.cp3;
  await until('DOWN UP UP');
  await step('cp2 loses etcd', () => Object.assign(faults, { cp2: 'etcd' }));
  Object.assign(faults, { cp1: 'etcd', cp3: 'etcd' });
  await until('DOWN DOWN DOWN');
  print(`none is ready: ${await keeps()}, and a new client gets ${(await watch()).server}`);
  await step('cp2 is ready', () => delete faults.cp2);
  delete faults.cp3;
  await until('DOWN UP UP');
  sh(`echo 'disable health kube-apiserver/cp2' | socat stdio /run/quorate-node-balancer/stats`);
  await step('cp2 loses power, unchecked', () => cutPower('cp2'));
  await boot('refuse', () => refuse('cp2', 'cp3'));
  await boot('have no power', () => cutPower('cp2', 'cp3'));
  await boot('hang', () => Object.assign(faults, { cp2: 'hang', cp3: 'hang' }));
  await boot('have no quorum', () => Object.assign(faults, { cp2: 'etcd', cp3: 'etcd' }));
}

async function onWorker() {
  for (const name of PLANES) if (name !== client.server) faults[name] = 'etcd';
  await until(PLANES.map((name) => (name in faults ? 'DOWN' : 'UP')).join(' '));
  faults[client.server] = 'etcd';
  await until('DOWN DOWN DOWN');
  print(`none is ready: ${await keeps()}`);
  await step('all have other addresses', () => cutPower(...PLANES));
}

await until('UP UP UP');
await once(spawn('/machine-metrics', { stdio: 'ignore' }), 'exit');
print(sh('tail -n 1 /run/quorate-metrics/node-balancer.prom').trim());
await (process.argv[2] === 'worker' ? onWorker() : onControlPlane());
process.exit(0);
