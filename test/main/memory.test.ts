// A used cluster on a machine with 8 GB: the default limits hold its data, and stop an API server that runs away.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { connectKube } from '../../src/cluster/kube/connect.ts';
import { silentContext } from '../../src/core/context.ts';
import { numerousKinds, readStoredKinds } from '../../src/diagnosis/gather/stored-kinds.ts';
import { storedLines } from '../../src/diagnosis/reports/stored-kinds.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { USUAL_PODS, upUsed } from '../support/applications/used-cluster.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { filling } from '../support/clients/api-writer.ts';
import { clusterFile } from '../support/clusters.ts';
import { createMany } from '../support/faults/fill.ts';
import { until } from '../support/wait.ts';

const FILE = clusterFile('e2e-memory');
const SPEC = parseSpec(readFileSync(FILE, 'utf8'), FILE).spec;
const RELEASES = 1_100;
const RELEASE_BYTES = 700_000;
const on = async (...args: readonly string[]) => (await mustRun(['-f', FILE, ...args])).stdout;
const inside = (command: string) => on('machine', 'exec', 'cp1', '--', 'sh', '-c', command);
const pidsOf = (...programs: readonly string[]) => inside(programs.map((name) => `pgrep -ox ${name}`).join(' && '));

beforeAll(async () => {
  await on('down', '--yes');
  await upUsed(on, SPEC, USUAL_PODS);
});
afterAll(() => on('down', '--yes'));

it('a used cluster raises no alarm, and has room', async () => {
  await on('health', '--wait', '10m');
  const pods = await on('kubectl', 'get', 'pods', '-A', '--field-selector=status.phase=Succeeded', '--no-headers');
  expect(pods.match(/^team-/gm)).toHaveLength(USUAL_PODS);
  expect(JSON.parse(await on('status', '-o', 'json'))).toMatchObject({
    headroom: { nearest: { isNear: false }, unread: [] },
    situations: [],
  });
  expect(await on('diagnose')).toContain('needs no recovery');
});

it('the largest kinds are named, with their namespaces', async () => {
  const fleet = openFleet(silentContext(), SPEC);
  const kube = await connectKube(silentContext(), fleet);
  const lines = storedLines(await readStoredKinds(kube));
  process.stdout.write(`${lines.join('\n')}\n`);
  expect(lines).toContainEqual(expect.stringMatching(/^secrets: .*1,?0\d\d objects; most are in team-\d+ \(50\)/));
});

const BACKUPS = '/var/lib/quorate/backups';

it('backups leave a reserve on a small disk: the oldest go with a warning, and never the last', async () => {
  const archives = async () => (await inside(`cd ${BACKUPS} && ls *.tar.age`)).trim().split('\n');
  const freeMiB = async () => Number(await inside(`df -m --output=avail ${BACKUPS} | tail -n 1`));
  await inside(`mkdir -p ${BACKUPS} && mount -t tmpfs -o size=1000M,mode=700 small ${BACKUPS}`);
  try {
    const made: string[] = [];
    for (let round = 0; round < 6; round++) {
      await on('backup', 'save');
      made.push((await archives()).at(-1) ?? '');
      expect(await freeMiB()).toBeGreaterThanOrEqual(256);
    }
    const kept = await archives();
    expect(kept.length).toBeLessThan(made.length);
    expect(kept).toEqual(made.slice(-kept.length));
    expect(await on('status')).toContain('cp1 was short of disk space');

    // Other data takes all that the older backups could free.
    await inside(`cd ${BACKUPS} && rm -f ${kept.slice(0, -1).join(' ')}`);
    await inside(`fallocate -l ${(await freeMiB()) - 10}M ${BACKUPS}/other-data`);
    const { exitCode, stderr } = await quorate(['-f', FILE, 'backup', 'save']);
    expect({ isRefused: exitCode !== 0, stderr }).toEqual({
      isRefused: true,
      stderr: expect.stringContaining('not enough space'),
    });
    expect(await archives()).toEqual(kept.slice(-1));
  } finally {
    await inside(`umount ${BACKUPS}`);
  }
  await on('backup', 'save');
});

it('a few large custom resources are named before many small objects', async () => {
  const path = '/apis/used.quorate.test/v1/namespaces/default/reports';
  await createMany(await on('kubeconfig'), path, 150, (index) => ({
    apiVersion: 'used.quorate.test/v1',
    kind: 'Report',
    metadata: { name: `scan-${index}` },
    findings: filling(RELEASE_BYTES),
  }));
  // The API server counts objects once a minute.
  const counted = async () => new Map(numerousKinds(await on('kubectl', 'get', '--raw', '/metrics')));
  await until('the reports are counted', async () => (await counted()).get('reports.used.quorate.test') === 350, {
    everyMs: 5_000,
  });
  const kube = await connectKube(silentContext(), openFleet(silentContext(), SPEC));
  const [largest] = storedLines(await readStoredKinds(kube));
  expect(largest).toMatch(/^reports.used.quorate.test: about 1\d\d MiB in 350 objects; most are in default \(150\)/);
  await on('kubectl', 'delete', 'reports', '--all', '--wait=false');
});

it('the API server has the metrics of the alerts about limits', async () => {
  await on('kubectl', 'create', 'service', 'clusterip', 'counted', '--tcp=80');
  const metrics = await on('kubectl', 'get', '--raw', '/metrics');
  for (const name of [
    'go_gc_gomemlimit_bytes',
    'clusterip_allocator_allocated_ips{cidr=',
    'allocator_available_ips{cidr=',
  ])
    expect(metrics.includes(name), name).toBe(true);
});

/** Takes memory in the API server's cgroup until the kernel kills it. Prints the cgroup's peak in MiB. */
const RUNAWAY = `pid=$(pgrep -ox kube-apiserver)
group=/sys/fs/cgroup$(sed -n 's|^[0-9]*:memory:|/memory|p' /proc/$pid/cgroup | grep . || sed -n 's/^0:://p' /proc/$pid/cgroup)
perl -e 'open(my $group, ">", "$ARGV[0]/cgroup.procs") or die $!; print $group $$; close($group) or die $!; $| = 1;
  while (1) { push @taken, "x" x 2**24; system("grep -E \\"^(rss|anon) \\" $ARGV[0]/memory.stat") }' "$group" |
  awk '$2 > most { most = $2 } END { print int(most / 1048576) }'`;

it('etcd and the node survive an API server that grows without end', async () => {
  const others = ['etcd', 'kubelet', 'containerd', 'systemd-journal'];
  const before = await pidsOf(...others);
  const peakMiB = Number(await inside(RUNAWAY));
  process.stdout.write(`the API server's cgroup was stopped at ${peakMiB} MiB\n`);
  expect(peakMiB).toBeGreaterThan(5_500);
  expect(peakMiB).toBeLessThanOrEqual(5_888);
  await on('health', '--wait', '10m');
  expect(await pidsOf(...others)).toBe(before);
});

it("730 MiB of Helm's release records kill nothing, also when clients list them", async () => {
  const before = await pidsOf('etcd', 'kube-apiserver');
  await createMany(await on('kubeconfig'), '/api/v1/namespaces/default/secrets', RELEASES, (index) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `release-${index}` },
    stringData: { release: filling(RELEASE_BYTES) },
  }));
  const lists = await Promise.all([1, 2, 3].map(() => on('kubectl', 'get', 'secrets', '--no-headers')));
  expect(lists.map((list) => list.match(/^release-/gm)?.length)).toEqual([RELEASES, RELEASES, RELEASES]);
  process.stdout.write(`API server: ${await inside('grep VmHWM /proc/$(pgrep -ox kube-apiserver)/status')}\n`);
  expect(await pidsOf('etcd', 'kube-apiserver')).toBe(before);
});

it('status warns of that much data, and diagnose names its place also after the API server has restarted', async () => {
  await inside('pkill -KILL -x kube-apiserver');
  await on('health', '--wait', '10m');
  expect(JSON.parse(await on('status', '-o', 'json'))).toMatchObject({ headroom: { nearest: { isNear: true } } });
  const { stdout } = await quorate(['-f', FILE, 'diagnose']);
  expect(stdout).toMatch(/\. secrets: about [5-9]\d\d MiB in 2,?1\d\d objects; most are in default \(1100\)/);
});
