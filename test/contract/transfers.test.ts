// Binaries on their way to hosts over SSH. nftables counts what each host gets from this one.
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import type { CachedArtifact } from '../../src/artifacts/types.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { courierOf } from '../../src/change/software/transfer/courier.ts';
import { putProgram } from '../../src/change/software/transfer/programs.ts';
import { pass } from '../../src/change/software/transfer/spool.ts';
import { silentContext } from '../../src/core/context.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { TRANSFER_DIR } from '../../src/node/paths.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { TRANSFER_PORT } from '../../src/spec/network/ports.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const HOSTS = ['cp1', 'w1', 'w2'];
const PATH = '/usr/local/bin/program';
/** The program has twice as many, and half of them are zeros. */
const RANDOM_BYTES = 8_000_000;
const ctx = silentContext();
const hosts = useSshHosts('ct-transfers', '10.88.30', { workers: 2 });
const directory = mkdtempSync(join(tmpdir(), 'quorate-transfers-'));
const inside = async (host: string, script: string) => (await hosts.inside(host, 'sh', '-ec', script)).stdout;

const content = Buffer.concat([randomBytes(RANDOM_BYTES), Buffer.alloc(RANDOM_BYTES)]);
const program: CachedArtifact = {
  artifact: { kind: 'binary', name: 'test-program', version: 'v1.0.0', installPath: PATH },
  path: join(directory, 'program'),
  sha256: createHash('sha256').update(content).digest('hex'),
  sizeBytes: content.length,
};
writeFileSync(program.path, content);

const cacheBefore = process.env.QUORATE_CACHE_DIR;
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
  if (cacheBefore === undefined) delete process.env.QUORATE_CACHE_DIR;
  else process.env.QUORATE_CACHE_DIR = cacheBefore;
});

beforeEach(async () => {
  process.env.QUORATE_CACHE_DIR = join(directory, 'cache');
  await Promise.all(HOSTS.map((host) => inside(host, `rm -rf ${PATH} ${TRANSFER_DIR}`)));
  await setRules();
});

/** Also resets the counters. */
async function setRules(rulesOf: (host: string) => string = () => ''): Promise<void> {
  const table = (host: string) =>
    `table inet test { chain in { type filter hook input priority 0; tcp dport 22 counter; ${rulesOf(host)}\n}\n}`;
  await Promise.all(HOSTS.map((host) => inside(host, `nft flush ruleset; echo '${table(host)}' | nft -f -`)));
}

/** How many compressed copies have come over SSH, to a tenth. */
async function copiesSent(): Promise<number> {
  const listings = await Promise.all(HOSTS.map((host) => inside(host, 'nft list table inet test')));
  const bytes = listings.reduce((sum, text) => sum + Number(/bytes (\d+)/.exec(text)?.[1]), 0);
  return Math.floor((10 * bytes) / RANDOM_BYTES) / 10;
}

/** A new run. `reserve`: what kubelets keep free. */
function newFleet(reserve = '1Mi'): Fleet {
  const kubelet = { evictionHard: { 'nodefs.available': reserve, 'imagefs.available': reserve } };
  return openFleet(ctx, parseSpec(hosts.clusterYaml('ct-transfers', { kubelet }), 'cluster.yaml').spec);
}

async function install(fleet = newFleet(), names = HOSTS): Promise<void> {
  await Promise.all(names.map((host) => putProgram(ctx, fleet, fleet.machine(host), program, PATH)));
  for (const host of names)
    expect(await inside(host, `stat -c %a ${PATH}; sha256sum < ${PATH}`)).toBe(`755\n${program.sha256}  -\n`);
}

const isListening = async (host: string) => (await inside(host, `ss -Hltn 'sport = :${TRANSFER_PORT}'`)) !== '';

it('sends one compressed copy for three hosts, and leaves no file and no port', async () => {
  const fleet = newFleet();
  await install(fleet);
  expect(await copiesSent()).toBeCloseTo(1, 0);
  await courierOf(fleet).clear(ctx);
  for (const host of HOSTS) {
    expect(await inside(host, `ls -d ${TRANSFER_DIR} 2>/dev/null || true`)).toBe('');
    expect(await isListening(host)).toBe(false);
  }
});

it.each(['drop', 'reject'])('sends each host a copy if their firewalls %s the port', async (verdict) => {
  await setRules(() => `tcp dport ${TRANSFER_PORT} ${verdict};`);
  await install();
  expect(await copiesSent()).toBeCloseTo(3, 0);
});

it('continues after an interruption, also if another host asks first', async () => {
  // The link is cut when about half has arrived.
  await setRules(() => `tcp dport 22 quota over ${RANDOM_BYTES / 2} bytes reject with tcp reset;`);
  await expect(install(newFleet(), ['w1'])).rejects.toMatchObject({ code: 'MACHINE_UNREACHABLE' });
  await setRules();
  await until('the first writer has ended', async () => (await inside('w1', 'pgrep -x dd || true')) === '');
  const arrived = Number(await inside('w1', `stat -c %s ${TRANSFER_DIR}/*.part`)) / RANDOM_BYTES;
  expect(arrived).toBeGreaterThan(0.2);
  await install(newFleet(), ['w2']);
  expect(await copiesSent()).toBeLessThan(1.1 - arrived);
});

it.each([
  ['a finished copy', 'dd if=/dev/zero of=$(echo *) bs=1k count=1 seek=9 conv=notrunc'],
  ['an unfinished copy', 'name=$(echo *); rm $name; head -c 9999 /dev/zero > $name.part'],
])('replaces %s that is damaged', async (_what, damage) => {
  await install(newFleet(), ['cp1']);
  await inside('cp1', `rm ${PATH}; cd ${TRANSFER_DIR}; ${damage}`);
  await install();
});

it('stores no copy on a disk that has no room for one', async () => {
  await install(newFleet('1Pi'), ['w1']);
  expect(await inside('w1', `ls -d ${TRANSFER_DIR} 2>/dev/null || true`)).toBe('');
});

it('the port admits only the sender, and closes with the run', async () => {
  const fleet = newFleet();
  const [from, to] = [fleet.machine('cp1'), fleet.machine('w1')];
  const stop = new AbortController();
  const stuck = {
    ...from,
    exec: () => new Promise<never>((_, reject) => stop.signal.addEventListener('abort', reject)),
  };
  const passing = pass({ ...ctx, signal: stop.signal }, stuck, to, { ...program, isCompressed: false });
  await until('the port is open', () => isListening('w1'));
  expect(await inside('w2', `echo stranger | socat - TCP:${to.address}:${TRANSFER_PORT} 2>/dev/null || true`)).toBe('');
  expect(await inside('w1', `cat ${TRANSFER_DIR}/* 2>/dev/null || true`)).toBe('');
  stop.abort();
  await expect(passing).rejects.toBeDefined();
  await until('the port is closed', async () => !(await isListening('w1')));
});
