// Runs the node-local HAProxy against stand-ins for API servers, and prints where a client's connection is after each fault.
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
    const isReady = faults[name] === undefined || (faults[name] === 'shutdown' && url.includes('exclude=shutdown'));
    return response.writeHead(isReady ? 200 : 500).end();
  });
  createServer((socket) => {
    socket.on('error', () => {});
    if (faults[name] !== 'hang') https.emit('connection', socket);
  }).listen(6443, address);
}
mkdirSync('/run/quorate-node-balancer');
spawn('haproxy', ['-W', '-f', '/etc/quorate/node-balancer.cfg'], { stdio: 'ignore' });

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

async function until(states, rows = ',cp') {
  const show = `echo 'show stat' | socat stdio /run/quorate-node-balancer/stats | grep ${rows} | cut -d , -f 18 | xargs`;
  while (sh(show).trim() !== states) await sleep(200);
}

let client = await watch();
print(`start: ${client.server}`);

async function step(title, fault) {
  const start = Date.now();
  fault();
  await client.closed;
  client = await watch();
  print(`${title}: ${client.server} (${Date.now() - start} ms)`);
}
const cutPower = (...names) =>
  sh(`nft 'add table ip off; add chain ip off in { type filter hook input priority 0; };
    add rule ip off in ip daddr { ${names.map((name) => ADDRESSES[name])} } tcp dport 6443 drop'`);

Object.assign(faults, { cp1: 'shutdown', cp3: 'etcd' });
print(`cp1 shuts down: ${await Promise.race([client.closed.then(() => 'cut'), sleep(5_000, 'kept')])}`);
await until('UP UP DOWN');
await step('cp1 hangs', () => Object.assign(faults, { cp1: 'hang' }));
delete faults.cp3;
await until('DOWN UP UP');
await step('cp2 loses etcd', () => Object.assign(faults, { cp2: 'etcd' }));
await step('none is ready', () => Object.assign(faults, { cp1: 'etcd', cp3: 'etcd' }));
await step('cp2 is ready', () => delete faults.cp2);
delete faults.cp3;
await until('DOWN UP UP');
sh(`echo 'disable health kube-apiserver/cp2' | socat stdio /run/quorate-node-balancer/stats`);
await step('cp2 loses power, unchecked', () => cutPower('cp2'));
sh(`echo 'enable health kube-apiserver/cp2' | socat stdio /run/quorate-node-balancer/stats`);
await step('all have other addresses', () => cutPower(...PLANES));
cutPower('endpoint');
await until('DOWN', '^listening,BACKEND');
const [{ code }] = await once(connect({ host: '127.0.0.1', port: 7445 }), 'error');
print(`nothing listens: ${code.startsWith('ERR_SSL') ? 'not TLS' : code}`);
process.exit(0);
