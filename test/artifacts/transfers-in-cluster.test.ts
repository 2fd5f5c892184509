// What crosses the operator's link in a join, an upgrade and a restore. nftables counts it on each host.
// Each test needs the earlier ones.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { SNAPSHOT_PATH } from '../../src/change/recovery/rewind/member-data.ts';
import type { QuorateEvent } from '../../src/core/events.ts';
import { TRANSFER_DIR } from '../../src/node/paths.ts';
import { PREVIOUS_MINOR, quorate, VERSION } from '../support/cli.ts';
import type { Machine } from '../support/clusters.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { DEADLINE_MS } from '../support/wait.ts';

const CLUSTER = 'e2e-transfers';
const HOSTS = ['cp1', 'cp2', 'cp3', 'w1'];
const MB = 1_000_000;
const hosts = useSshHosts('transfer-hosts', '10.93.72', { controlPlanes: 3 });
const DIR = mkdtempSync(join(tmpdir(), 'quorate-transfers-'));
const FILE = join(DIR, 'cluster.yaml');
afterAll(() => rmSync(DIR, { recursive: true, force: true }));

const say = (text: string) => process.stdout.write(`${text}\n`);
const inside = async (host: string, script: string): Promise<string> =>
  (await hosts.exec(host, ['sh', '-ec', script], { timeoutMs: DEADLINE_MS })).stdout.trim();
const kubectl = (line: string) => inside('cp1', `kubectl --kubeconfig /etc/kubernetes/admin.conf ${line}`);

function write(kubernetesVersion: string, ...names: readonly string[]): void {
  const machines = ({ name }: Machine) => (names.includes(name) ? {} : undefined);
  writeFileSync(FILE, hosts.clusterYaml(CLUSTER, { kubernetesVersion, machines }));
}

const COUNTERS = `table inet link; delete table inet link
table inet link {
  chain up { type filter hook input priority -300; ip saddr 10.93.72.1 tcp dport { 22, 6443 } counter; }
  chain down { type filter hook output priority -300; ip daddr 10.93.72.1 tcp sport { 22, 6443 } counter; }
}`;

async function counted(chain: 'up' | 'down'): Promise<number> {
  const listings = await Promise.all(HOSTS.map((host) => inside(host, `nft list chain inet link ${chain}`)));
  return listings.reduce((sum, text) => sum + Number(/bytes (\d+)/.exec(text)?.[1]), 0);
}

/** `up` and `down`: the bytes from and to the operator. */
async function run(args: readonly string[], wantsSuccess = true) {
  await Promise.all(HOSTS.map((host) => inside(host, `echo '${COUNTERS}' | nft -f -`)));
  const env = { QUORATE_STATE_DIR: join(DIR, 'state') };
  const { exitCode, stdout, stderr, durationMs } = await quorate([...args, '-f', FILE, '--debug', '-o', 'json'], {
    env,
  });
  const events = stderr
    .split('\n')
    .flatMap((line): QuorateEvent[] => (line.startsWith('{"t"') ? [JSON.parse(line)] : []));
  const [up, down] = [await counted('up'), await counted('down')];
  const sizes = `${(up / MB).toFixed(1)} MB from the operator, ${(down / MB).toFixed(1)} MB back`;
  say(`$ quorate ${args.join(' ')}: exit ${exitCode} after ${Math.round(durationMs / 1000)} s; ${sizes}`);
  for (const event of events) if (event.code === 'note' || event.code === 'warning') say(`  ${event.data.text}`);
  expect(exitCode === 0, `${stdout}\n${stderr.slice(-3000)}`).toBe(wantsSuccess);
  return { output: stdout + stderr, stdout, events, up, down };
}

/** The commands that bring a file to a machine, or send one from it. */
function transfersIn(events: readonly QuorateEvent[]) {
  return events.flatMap((event) => {
    if (event.code !== 'command.finished') return [];
    const { argv, durationMs } = event.data;
    const isTransfer = /^(spool (write|receive|send)|upload-file|gunzip-into) /.test(argv.join(' '));
    const isImport = argv[0] === 'ctr' && argv.includes('import');
    return isTransfer || isImport ? { words: argv.slice(0, 3), fromMs: event.t - durationMs, toMs: event.t } : [];
  });
}

async function expectNoCopies(): Promise<void> {
  for (const host of HOSTS) expect(await inside(host, `ls -d ${TRANSFER_DIR} ${SNAPSHOT_PATH} || true`), host).toBe('');
}

it('builds a cluster of one machine', async () => {
  write(PREVIOUS_MINOR, 'cp1');
  expect((await run(['up', '--yes'])).up).toBeGreaterThan(100 * MB);
});

it('joins a worker with at most 50 MB from the operator', async () => {
  write(PREVIOUS_MINOR, 'cp1', 'w1');
  expect((await run(['up', '--yes'])).up).toBeLessThan(50 * MB);
  expect(await kubectl('get node w1')).toContain(' Ready ');
  await expectNoCopies();
});

it("refuses an upgrade before any drain if a worker's disk is full, and what is staged takes no effect", async () => {
  // That leaves room for the new images above the kubelet's threshold of 15 %, but not for the binaries too.
  const spare = '$(df -B1 --output=size,avail / | { read -r _; read -r a b; echo $((b - a * 15 / 100 - 700000000)); })';
  await inside('w1', `fallocate -l ${spare} /var/filler`);
  const { output, events } = await run(['upgrade', '--to', VERSION, '--yes'], false);
  await inside('w1', 'rm /var/filler');
  say(/w1 has no room[^"]*/.exec(output)?.[0] ?? expect.fail(output.slice(-3000)));
  expect(events.filter(({ data }) => 'condition' in data && / is drained$/.test(data.condition))).toEqual([]);
  expect(await inside('cp1', `ls ${TRANSFER_DIR}`)).not.toBe('');
  const restart = 'systemctl restart kubelet; kubelet --version';
  expect(await inside('cp1', restart)).toBe(`Kubernetes ${PREVIOUS_MINOR}`);
});

it('upgrades without a transfer between a drain and its uncordon', async () => {
  const { events } = await run(['upgrade', '--to', VERSION, '--yes']);
  const transfers = transfersIn(events);
  expect(transfers).not.toEqual([]);
  for (const name of ['cp1', 'w1']) {
    // The step begins before the cordon, and ends after the uncordon.
    const [fromMs = 0, toMs] = events.flatMap(({ t, data }) =>
      'step' in data && data.step === `${name}/roll` ? t : [],
    );
    const during = events.filter(({ t }) => t >= fromMs && t <= (toMs ?? 0));
    expect(during.some(({ data }) => 'condition' in data && data.condition === `node ${name} is drained`)).toBe(true);
    const overlapping = transfers.filter((one) => one.toMs > fromMs && one.fromMs < (toMs ?? 0));
    say(`${name}: ${overlapping.length} of ${transfers.length} transfers while it was changed`);
    expect(overlapping).toEqual([]);
    expect(await kubectl(`get node ${name}`)).toMatch(new RegExp(` Ready .* ${VERSION}$`));
  }
  await expectNoCopies();
});

it('joins two control planes with at most 50 MB from the operator', async () => {
  write(VERSION, ...HOSTS);
  expect((await run(['up', '--yes'])).up).toBeLessThan(50 * MB);
});

it('restores three members with at most one download of the snapshot, and no upload', async () => {
  // The snapshot must outweigh the commands.
  await inside('cp1', 'head -c 1000000 /dev/urandom > /root/random');
  const create = 'kubectl --kubeconfig /etc/kubernetes/admin.conf create secret generic s$n --from-file=/root/random';
  await inside('cp1', `for n in $(seq 30); do ${create}; done`);
  await run(['backup', 'save']);
  const sizeBytes = Number(await inside('cp1', 'stat -c %s /var/lib/etcd/member/snap/db'));
  await kubectl('delete secret s7');
  // Only one member keeps the backup, so the others need its snapshot.
  const find = 'find /var/lib/quorate/backups -name "*.age" -size +20M';
  const holders: string[] = [];
  for (const host of HOSTS.slice(0, 3)) if ((await inside(host, `${find} || true`)) !== '') holders.push(host);
  for (const host of holders.slice(1)) await inside(host, `for file in $(${find}); do rm "\${file%.tar.age}".*; done`);
  const { up, down, events } = await run(['restore', 'latest', '--confirm', CLUSTER]);
  const [uploads, downloads] = [up, down].map((bytes) => Math.round(bytes / sizeBytes));
  say(`the snapshot has ${(sizeBytes / MB).toFixed(1)} MB; downloads: ${downloads}, uploads: ${uploads}`);
  expect(downloads).toBeLessThanOrEqual(1);
  expect(uploads).toBe(0);
  const copies = events.filter(({ data }) => 'argv' in data && data.argv.slice(0, 2).join() === 'private-copy,fetch');
  expect(copies).toHaveLength(2);
  expect(transfersIn(events).filter(({ words }) => words.includes(SNAPSHOT_PATH))).toEqual([]);
  expect(await kubectl('get secret s7 -o name')).toBe('secret/s7');
  await expectNoCopies();
});
