// No step needs what its own run has stopped: in each layout, each command finishes, or refuses before any change.

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { stringify } from 'yaml';
import type { Artifact } from '../../../../src/artifacts/types.ts';
import type { OpenBackup } from '../../../../src/backup/open-backup.ts';
import type { CommandNode } from '../../../../src/cli/command.ts';
import { COMMANDS } from '../../../../src/cli/commands/index.ts';
import { KUBEADM_STAGE_DIR, MANIFESTS_DIR, REWIND_MARK_PATH } from '../../../../src/node/paths.ts';
import { SA_KEY_PATH } from '../../../../src/pki/names.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { backupOf } from '../../../helpers/simulated-cluster/backup.ts';
import { type ClusterState, SimulatedCluster } from '../../../helpers/simulated-cluster/cluster.ts';
import type { Host } from '../../../helpers/simulated-cluster/host.ts';
import { UPGRADES_LOG } from '../../../helpers/simulated-cluster/kubeadm.ts';
import { asKubeadmCluster, builtCluster, sha256Of } from '../../../helpers/simulated-cluster/start.ts';
import { cli } from '../../cli/harness.ts';
import { LAYOUTS, type Layout, ROWS, type Row, type Settings, WITHOUT_ROW } from './every-command.ts';
import { savedPlanCases } from './saved-plan-cases.ts';

// Pauses take no time, and move the clock by at least 3 s, so that waits need few attempts.
vi.mock('node:timers/promises', () => ({
  setTimeout: async (ms: number, _value: unknown, options?: { signal?: AbortSignal }) => {
    const endMs = Date.now() + Math.max(ms, 3_000);
    await new Promise(setImmediate);
    options?.signal?.throwIfAborted();
    vi.setSystemTime(Math.max(Date.now(), endMs));
  },
}));
vi.useFakeTimers({ toFake: ['Date'] });

vi.mock('../../../../src/machines/drivers.ts', () => ({ createDrivers: () => () => SimulatedCluster.current.driver }));
vi.mock('../../../../src/cluster/kube/connects.ts', () => ({ probeTcp: async () => {} }));
vi.mock(import('../../../../src/cluster/kube/transport.ts'), async (original) => ({
  ...(await original()),
  // The product keeps transports, which outlive a cluster of this file.
  createTransport: async (target) => ({
    ...SimulatedCluster.current.transport(target),
    send: (path, request) => SimulatedCluster.current.transport(target).send(path, request),
  }),
}));
vi.mock(import('../../../../src/cluster/machines/machine-facts.ts'), async (original) => ({
  ...(await original()),
  readMachineFacts: (ctx, { name }) => SimulatedCluster.current.facts(ctx, name),
  inspectMachine: async (ctx, { name }) => ({ facts: await SimulatedCluster.current.facts(ctx, name) }),
}));
// The cache is empty, and a real pull would compile Kubernetes.
vi.mock('../../../../src/artifacts/pull.ts', () => ({
  pullArtifacts: async (_ctx: unknown, wanted: readonly Artifact[]) =>
    wanted.map((artifact) => {
      const path = join(directory, `artifact-${artifact.version}`);
      // A second write would empty the file while another host receives it.
      if (!existsSync(path)) writeFileSync(path, artifact.version);
      return { artifact, path, sha256: sha256Of(artifact.version), sizeBytes: 1 };
    }),
}));
vi.mock(import('../../../../src/artifacts/list.ts'), async (original) => ({
  ...(await original()),
  listArtifacts: async () => [],
}));
// A simulated etcd has no keys, so its backups are not real archives.
vi.mock(import('../../../../src/backup/open-backup.ts'), async (original) => ({
  ...(await original()),
  findBackup: async () => ({ name: 'backup', path: file }) as never,
  withOpenBackup: (_ctx, _fleet, _found, _keys, use) => use(backup),
}));
vi.mock('../../../../src/backup-archive/snapshot-keys.ts', () => ({ readSnapshotKeys: async () => new Map() }));
// These checks follow the last step, and only report.
vi.mock('../../../../src/diagnosis/gather/workloads.ts', () => ({ checkWorkloads: async () => [] }));
vi.mock(import('../../../../src/cluster/health/await-healthy.ts'), async (original) => ({
  ...(await original()),
  confirmHealth: async (_ctx, _fleet, health) => health,
}));

const directory = mkdtempSync(join(tmpdir(), 'quorate-every-command-'));
const file = join(directory, 'cluster.yaml');
let backup: OpenBackup;
const tick = () => void vi.setSystemTime(Date.now() + 1);

beforeAll(() => {
  for (const name of ['CACHE', 'STATE', 'RUNTIME']) vi.stubEnv(`QUORATE_${name}_DIR`, join(directory, name));
  vi.spyOn(Socket.prototype, 'connect').mockImplementation(() => expect.fail('a simulated cluster has no sockets'));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** `finished`, or the error. */
async function quorate(line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await cli([...line.split(' '), '--yes', '-f', file, '-o', 'json']);
  const { error } = JSON.parse(stdout || stderr);
  return exitCode === 0 ? 'finished' : error ? `${error.code}: ${error.message}` : stdout;
}

function writeSpec(spec: Settings): string {
  const text = stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'table' }, spec });
  writeFileSync(file, text);
  return text;
}

function letTimePass(cluster: SimulatedCluster): void {
  for (let minute = 0; minute < 5; minute++) {
    cluster.reconcile();
    vi.setSystemTime(Date.now() + 60_000);
  }
}

/** The machines that do not serve, or would not after a boot. */
function notServing(cluster: SimulatedCluster): string[] {
  const serves = (host: Host) => {
    const { role } = host.spec;
    const unit = role === 'etcd' ? 'etcd' : 'kubelet';
    const works = role === 'etcd' ? cluster.etcd.servesOn(host) : role === 'worker' || cluster.servesApi(host);
    return host.isActive(unit) && host.unit(unit).enabled && works;
  };
  return cluster.hosts.filter((host) => !serves(host)).map(({ spec }) => spec.name);
}

/** Collects each state in which the run has stopped something. */
function recordOutages(cluster: SimulatedCluster) {
  const outages: { readonly state: ClusterState; readonly yaml: string; readonly atMs: number }[] = [];
  let last = '';
  cluster.onProgress = () => {
    if (notServing(cluster).length === 0) return;
    const now = JSON.stringify(
      cluster.hosts.map((host) => [host.state.units, host.find(MANIFESTS_DIR).map((path) => host.state.mtimes[path])]),
    );
    if (now !== last) outages.push({ state: cluster.save(), yaml: readFileSync(file, 'utf8'), atMs: Date.now() });
    last = now;
  };
  return outages;
}

const titleOf = (row: Row) => `${row.line}${row.with === undefined ? '' : ` with ${row.with}`}`;

describe.each(Object.keys(LAYOUTS) as Layout[])('%s', (layout) => {
  let settings: Settings = LAYOUTS[layout];
  let start: ClusterState;

  beforeAll(async () => {
    const cluster = await builtCluster(parseSpec(writeSpec(settings)).spec, tick);
    if (layout.startsWith('adopted')) settings = { ...settings, adopted: asKubeadmCluster(cluster) };
    writeSpec(settings);
    letTimePass(cluster);
    expect(await quorate('up')).toBe('finished');
    start = cluster.save();
  });

  function prepare(row: Row) {
    const cluster = new SimulatedCluster(start, tick);
    backup = backupOf(cluster, file, 'adopted' in settings);
    const [member = '', ...others] = cluster.etcd.state.members.map(({ name }) => name);
    row.before?.(cluster);
    for (const { state } of cluster.hosts) state.crashes = row.crashes;
    letTimePass(cluster);
    writeSpec({ ...settings, ...row.edit?.(settings) });
    const named = (text: string) => text.replace('MEMBER', member).replace('OTHERS', others.join());
    const all = cluster.hosts.map(({ spec }) => spec.name);
    const stopped = row.stops === 'all' ? all : ((row.stops && named(row.stops).split(',')) ?? []);
    return { cluster, line: named(row.line), stopped };
  }

  function revive(state: ClusterState): SimulatedCluster {
    const left = new SimulatedCluster(state, tick, start);
    letTimePass(left);
    return left;
  }

  savedPlanCases({ layout, file, prepare, revive, quorate });

  it.runIf(layout === 'three')(
    'an older quorate recovers the quorum, and leaves the rest to the newer one',
    async () => {
      const { cluster, line } = prepare(ROWS.find((row) => row.line.startsWith('recover quorum')) ?? expect.fail());
      const metadata = { namespace: 'kube-system', name: 'quorate-runs' };
      cluster.objects.delete(...cluster.objects.all.filter((one) => one.metadata.name === metadata.name));
      cluster.objects.add({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { version: '99.0.0' } });
      expect(await quorate(line)).toMatch('QUORATE_TOO_OLD: ');
      expect([cluster.hasApi, cluster.etcd.state.members.length]).toEqual([true, 1]);
    },
  );

  it.runIf(layout === 'three')('status names a damaged record, and up writes a deleted one', async () => {
    const { cluster } = prepare({ line: 'up' });
    const record = cluster.objects.get('ConfigMap', 'quorate-cluster') ?? expect.fail();
    record.data = {};
    expect((await cli(['status', '-f', file, '-o', 'json'])).stdout).toContain('record-unreadable');
    cluster.objects.delete(record);
    expect(await quorate('up')).toBe('finished');
    expect(cluster.objects.get('ConfigMap', 'quorate-cluster')?.data['record.json']).toContain('"format"');
  });

  for (const row of ROWS.filter(({ only }) => only?.includes(layout) ?? true)) {
    const code = row.refuses?.[layout];
    if (code !== undefined) {
      it(`${titleOf(row)} refuses before it changes anything`, async () => {
        const { cluster, line } = prepare(row);
        const { hosts, etcd } = cluster.save();
        expect(await quorate(line)).toMatch(`${code}: `);
        const after = cluster.save();
        expect([after.hosts, after.etcd, cluster.writes]).toEqual([hosts, etcd, []]);
      });
      continue;
    }

    it(`${titleOf(row)} ${row.crashes ? 'rolls back' : 'finishes'}`, async () => {
      const { cluster, line, stopped } = prepare(row);
      const outages = recordOutages(cluster);
      const outcome = [expect.stringMatching(row.crashes ? /^ROLLED_BACK: / : /^finished$/), stopped];
      expect([await quorate(line), notServing(cluster)]).toEqual(outcome);
      expect(cluster.host('cp1').read(SA_KEY_PATH)).not.toBe('another');
      expect(JSON.stringify(cluster.etcd.state.members)).not.toContain('127.0.0.1');

      // The operator is killed instead, and runs the same command later.
      for (const { state, yaml, atMs } of row.isKilled || row.crashes ? outages : []) {
        vi.setSystemTime(atMs);
        writeFileSync(file, yaml);
        const left = revive(state);
        const isMarked = left.hosts.some((host) => host.files.has(REWIND_MARK_PATH));
        if (row.blocksUp && isMarked) expect(await quorate('up')).toMatch(`${row.blocksUp}: `);
        if (isMarked || notServing(left).join() !== stopped.join())
          expect([await quorate(line), notServing(left)]).toEqual(outcome);
        expect(left.hosts.filter((host) => host.files.has(REWIND_MARK_PATH))).toEqual([]);
      }
    });
  }
});

describe('a held worker of an adopted cluster', () => {
  const DEVICES = '/var/lib/kubelet/dra_manager_state';
  let held: ClusterState;
  let yaml: string;

  beforeAll(async () => {
    const settings = { ...LAYOUTS.adoptedOne, kubernetesVersion: 'v1.34.4' };
    const cluster = await builtCluster(parseSpec(writeSpec(settings)).spec, tick);
    writeSpec({ ...settings, adopted: asKubeadmCluster(cluster) });
    letTimePass(cluster);
    for (const line of ['up', 'upgrade --to v1.37.3 --control-planes-only'])
      expect(await quorate(line)).toBe('finished');
    [held, yaml] = [cluster.save(), readFileSync(file, 'utf8')];
  });

  it('passes through each minor version, and keeps its devices when it goes back', async () => {
    const cluster = new SimulatedCluster(held, tick);
    const worker = cluster.host('w1');
    let staged: readonly string[] | undefined;
    cluster.onProgress = () => {
      if (cluster.objects.get('Node', 'w1')?.spec.unschedulable) staged ??= worker.find(KUBEADM_STAGE_DIR);
    };
    writeFileSync(file, yaml);
    const { stdout, stderr } = await cli(['upgrade', '--to', 'v1.37.3', '--yes', '-f', file]);
    expect(stdout + stderr).toContain('from v1.34.4 through v1.35 and v1.36 to v1.37.3');
    expect(worker.read(UPGRADES_LOG)?.trim().split('\n')).toEqual([
      'kubeadm v1.35.4, kubelet v1.34.4',
      'kubeadm v1.36.8, kubelet v1.35.4',
      'kubeadm v1.37.3, kubelet v1.36.8',
    ]);
    const kubelets = ['v1.35.4', 'v1.36.8', 'v1.37.3'].map((version) => `${KUBEADM_STAGE_DIR}/${version}/kubelet`);
    expect(staged, 'at its cordon').toEqual(expect.arrayContaining(kubelets));
    worker.write(DEVICES, 'claims');
    expect(await quorate('upgrade --rollback --workers w1')).toBe('finished');
    expect([worker.read('/usr/local/bin/kubelet'), worker.read(DEVICES)]).toEqual(['v1.36.8', 'claims']);
  });

  it('skips no version if up resumes a run that was killed on the way', async () => {
    const cluster = new SimulatedCluster(held, tick);
    writeFileSync(file, yaml);
    let killed: ClusterState | undefined;
    cluster.onProgress = () => {
      if (cluster.host('w1').read('/usr/local/bin/kubelet') === 'v1.35.4') killed ??= cluster.save();
    };
    expect(await quorate('upgrade --to v1.37.3')).toBe('finished');
    const left = new SimulatedCluster(killed ?? expect.fail('never at v1.35.4'), tick, held);
    letTimePass(left);
    expect(await quorate('up')).toBe('finished');
    const kubeadms = left
      .host('w1')
      .read(UPGRADES_LOG)
      ?.match(/(?<=kubeadm )[v\d.]+/g);
    expect([...new Set(kubeadms)]).toEqual(['v1.35.4', 'v1.36.8', 'v1.37.3']);
  });
});

async function changingCommands(nodes: readonly CommandNode[], parent = ''): Promise<string[]> {
  const found: string[] = [];
  for (const node of nodes) {
    if ('load' in node && (await node.load()).command.takes?.includes('act')) found.push(parent + node.name);
    found.push(...(await changingCommands(node.commands ?? [], `${parent}${node.name} `)));
  }
  return found;
}

it('has a row or a reason for every command that takes --yes', async () => {
  const commands = await changingCommands(Object.values(COMMANDS).flat());
  const withoutRow = commands.filter((command) => !ROWS.some(({ line }) => `${line} `.startsWith(`${command} `)));
  expect(withoutRow.sort()).toEqual(Object.values(WITHOUT_ROW).flat().sort());
});
