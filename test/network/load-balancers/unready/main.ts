// Restarts the only running API server, and then slows and stalls one of two. Prints what the clients got, as JSON.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Client } from '../../../../src/drills/probes/operation.ts';
import { HAPROXY_STATS_SOCKET } from '../../../../src/node/paths.ts';
import { DEADLINE_MS, until } from '../../../support/wait.ts';
import {
  clientOf,
  PLANES,
  SPEC,
  spawnApiServer,
  startApiServer,
  startEtcdAndHaproxy,
  userOf,
} from '../planned-work/servers.ts';

export interface Start {
  readonly refusals: number;
  readonly servedAfterMs: number;
}

const FLAGS = ['--authorization-mode=RBAC', '--goaway-chance=0'];
const [first, second] = PLANES;

const tell = (command: string): string =>
  execFileSync('socat', ['stdio', HAPROXY_STATS_SOCKET], { input: `${command}\n`, encoding: 'utf8', stdio: 'pipe' });

async function untilFirstIs(backend: string, status: string): Promise<void> {
  const line = new RegExp(`^${backend},${first.name},.*,${status},`, 'm');
  await until(`${backend}/${first.name} is ${status}`, async () => line.test(tell('show stat')));
}

async function ask(client: Client): Promise<number | string> {
  const reply = await client.ask({ method: 'GET', path: '/version' }, DEADLINE_MS);
  return reply.kind === 'answer' ? reply.status : reply.error;
}

async function untilServed(host: string): Promise<Start> {
  const client = userOf(host);
  const startMs = Date.now();
  let refusals = 0;
  const isServed = async (): Promise<boolean> => {
    const status = await ask(client);
    if (status === 403) refusals++;
    return status === 200;
  };
  await until(`${host} serves a user`, isServed, { everyMs: 50 });
  return { refusals, servedAfterMs: Date.now() - startMs };
}

startEtcdAndHaproxy();
const founder = await spawnApiServer(first, ...FLAGS);
await untilFirstIs('kube-apiserver', 'UP');
founder.kill('SIGKILL');
await untilFirstIs('any-kube-apiserver', 'DRAIN');

// Without its check the server never counts as ready, like one that is too slow.
tell(`disable health kube-apiserver/${first.name}`);
const server = await spawnApiServer(first, ...FLAGS);
const [direct, balanced] = await Promise.all([first.address, SPEC.endpoint.host].map(untilServed));
tell(`enable health kube-apiserver/${first.name}`);
await untilFirstIs('kube-apiserver', 'UP');

const kept = clientOf('reused');
const before = await ask(kept);
// The start of another server must not make this one miss a check.
tell(`disable health kube-apiserver/${first.name}; set server kube-apiserver/${first.name} health up`);
await startApiServer(second, ...FLAGS);
const downAtMs = Date.now();
tell(`set server kube-apiserver/${first.name} health down`);
await new Promise((resolve) => setTimeout(resolve, 1_000));
const sessions = () => tell('show sess').match(new RegExp(`srv=${first.name} `, 'g'))?.length ?? 0;
const brief = { kept: sessions(), downMs: Date.now() - downAtMs };
tell(`set server kube-apiserver/${first.name} health up`);
server.kill('SIGSTOP');
for (const { name } of [first, second]) tell(`enable health kube-apiserver/${name}`);
const stall = [before, await ask(kept), await ask(clientOf('new'))];

const log = readFileSync('/tmp/haproxy.log', 'utf8');
process.stdout.write(JSON.stringify({ direct, balanced, brief, stall, log }), () => process.exit());
