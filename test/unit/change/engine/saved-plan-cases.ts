// The cases of every-command.slow.mocks.test.ts in which `up` is held to a saved plan.
import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { KUBELET_CONFIG_PATH } from '../../../../src/node/kubelet/kubelet.ts';
import { LAST_GOOD_MARK } from '../../../../src/node/paths.ts';
import { SA_KEY_PATH } from '../../../../src/pki/names.ts';
import type { ClusterState, SimulatedCluster } from '../../../helpers/simulated-cluster/cluster.ts';
import type { Host } from '../../../helpers/simulated-cluster/host.ts';
import { VERSION } from '../../../support/versions.ts';
import { cli } from '../../cli/harness.ts';
import { type Layout, ROWS, type Row, type Settings } from './every-command.ts';

interface Bench {
  readonly layout: Layout;
  readonly file: string;
  /** A copy of the layout's cluster, and cluster.yaml with the row's edit. */
  prepare(row: Row): { readonly cluster: SimulatedCluster };
  /** The cluster some minutes after a kill in that state. */
  revive(state: ClusterState): SimulatedCluster;
  /** `finished`, or the error. */
  quorate(line: string): Promise<string>;
}

const up = (what: string, edit: Row['edit'], only?: Row['only']): Row => ({ line: 'up', with: what, edit, only });
const maxPods = (count: number) => up('maxPods', () => ({ kubelet: { maxPods: count } }));
const labelled = ({ machines }: Settings) => ({
  machines: (machines as readonly Settings[]).map((one) =>
    one.name === 'w1' ? { ...one, labels: { rack: 'a' } } : one,
  ),
});

const CHANGES: readonly Row[] = [
  ...ROWS.filter(({ line, edit, crashes }) => line === 'up' && edit && !crashes),
  up('an upgrade', () => ({ kubernetesVersion: VERSION })),
  up('a name in the certificate', () => ({ certSANs: ['api.example.com'] }), ['three', 'adoptedThree']),
  up('static names', () => ({ dns: { hosts: { 'db.example.com': ['192.0.2.99'] } } }), ['three']),
];

export function savedPlanCases(bench: Bench): void {
  const { layout, file, prepare, revive, quorate } = bench;
  const path = join(dirname(file), 'plan.json');
  const apply = () => quorate(`up --plan ${path}`);

  async function saved(row: Row, before?: string): Promise<SimulatedCluster> {
    const { cluster } = prepare(row);
    if (before !== undefined) expect(await quorate(before)).toBe('finished');
    const { exitCode, stdout, stderr } = await cli(['plan', '--out', path, '-f', file]);
    expect([exitCode, stdout], stderr).toEqual([0, expect.stringContaining(`quorate up --plan ${path}`)]);
    return cluster;
  }

  async function expectRefusal(cluster: SimulatedCluster, text: string | RegExp): Promise<void> {
    const [{ hosts }, writes] = [cluster.save(), cluster.writes.length];
    expect(await apply()).toMatch(text);
    expect([cluster.save().hosts, cluster.writes.length]).toEqual([hosts, writes]);
  }

  for (const row of CHANGES.filter(({ only, refuses }) => (only?.includes(layout) ?? true) && !refuses?.[layout])) {
    it(`a saved plan for ${row.with} covers its whole run`, async () => {
      await saved(row);
      expect(await apply()).toBe('finished');
    });
  }
  it.runIf(/three|^external$/i.test(layout))(
    'a saved plan for a join of a control plane covers its whole run',
    async () => {
      const cluster = await saved({ line: 'up' }, 'reset cp1');
      expect([await apply(), cluster.servesApi(cluster.host('cp1'))]).toEqual(['finished', true]);
    },
  );

  it.runIf(layout === 'external')("a saved plan for a worker's label rolls no control plane", async () => {
    prepare(up('a label', labelled));
    const { stdout } = await cli(['plan', '--out', path, '-f', file]);
    expect(stdout).toContain('cp1, cp2: write the copy of cluster.yaml');
    expect(stdout).not.toMatch(/Change the control plane|\+ +rack: a/);
    expect(await apply()).toBe('finished');
    expect((await cli(['plan', '-f', file])).stdout).not.toContain('copy of cluster.yaml');
  });
  if (layout !== 'three') return;

  it('a saved plan works on another day, in another directory, without state and with another etcd leader', async () => {
    const cluster = await saved(maxPods(100));
    const elsewhere = mkdtempSync(join(dirname(file), 'runner-'));
    writeFileSync(join(elsewhere, 'prod.yaml'), `# reviewed\n${readFileSync(file, 'utf8')}`);
    copyFileSync(path, join(elsewhere, 'plan'));
    const before = { ...process.env };
    for (const name of ['CACHE', 'STATE']) vi.stubEnv(`QUORATE_${name}_DIR`, join(elsewhere, name));
    vi.setSystemTime(Date.now() + 3_600_000);
    cluster.etcd.state.leader = cluster.etcd.state.members.at(-1)?.id ?? 0;
    const { exitCode, stderr } = await cli(['up', '--plan', `${elsewhere}/plan`, '-f', `${elsewhere}/prod.yaml`]);
    for (const name of ['QUORATE_CACHE_DIR', 'QUORATE_STATE_DIR']) vi.stubEnv(name, before[name]);
    expect(exitCode, stderr).toBe(0);
    expect(cluster.host('cp3').read(KUBELET_CONFIG_PATH)).toContain('maxPods: 100');
  });

  it("a saved plan is refused after a colleague's change of the same setting", async () => {
    const cluster = await saved(maxPods(100));
    const reviewed = readFileSync(file, 'utf8');
    writeFileSync(file, reviewed.replace('maxPods: 100', 'maxPods: 120'));
    expect(await apply()).toMatch('cluster.yaml: spec.kubelet has changed');
    expect(await quorate('up')).toBe('finished');
    writeFileSync(file, reviewed);
    await expectRefusal(cluster, `cp2: ${KUBELET_CONFIG_PATH} has changed since the plan`);
  });

  it('a saved plan notices another secret, and has neither it nor its digest', async () => {
    const source = join(dirname(file), 'token');
    writeFileSync(source, 'hunter2');
    const cluster = await saved(up('a secret', () => ({ hostFiles: [{ path: '/etc/token', source, mode: '0600' }] })));
    expect(readFileSync(path, 'utf8')).not.toMatch(/hunter2|f52fbd32b2b3b86f/);
    writeFileSync(source, 'hunter3');
    await expectRefusal(cluster, 'the content of spec.hostFiles[0] (/etc/token) has changed');
  });

  it('a saved plan is refused for another cluster of its name, with other options, and if a machine is lost', async () => {
    const cluster = await saved(maxPods(100));
    expect(await quorate(`up --plan ${path} --rebalance`)).toMatch(/PLAN_UNUSABLE: .* made with no options/);
    const other = revive(cluster.save());
    for (const host of other.hosts) host.write(SA_KEY_PATH, `${host.read(SA_KEY_PATH)}\n`, 0o600);
    await expectRefusal(other, /PLAN_UNUSABLE: .* another cluster named table/);
    const smaller = revive(cluster.save());
    smaller.host('cp3').powerOff();
    expect(await apply()).toMatch(/PLAN_CHANGED: .*\ncp3 is unreachable/);
  });

  it('a saved plan stops a later phase that would undo a change made during the run', async () => {
    const cluster = await saved(maxPods(100));
    const find = () => cluster.objects.ofKind('ConfigMap').filter(({ metadata }) => metadata.name === 'coredns');
    cluster.onProgress = () => {
      if (cluster.host('cp1').read(KUBELET_CONFIG_PATH)?.includes('maxPods: 100')) cluster.objects.delete(...find());
    };
    expect(await apply()).toMatch(
      /PLAN_CHANGED: the run has stopped part-way.*\nconfigmap.coredns in kube-system would change too/,
    );
    expect(find()).toEqual([]);
  });

  it('a saved plan continues after a kill between two machines, but not if a machine must be restarted', async () => {
    const cluster = await saved(maxPods(100));
    const isChanged = (host: Host) => host.read(KUBELET_CONFIG_PATH)?.includes('maxPods: 100');
    const killed: { within?: ClusterState; between?: ClusterState } = {};
    cluster.onProgress = () => {
      const first = cluster.hosts.find(isChanged);
      if (first) killed[first.files.has(LAST_GOOD_MARK) ? 'within' : 'between'] ??= cluster.save();
    };
    expect(await apply()).toBe('finished');
    await expectRefusal(revive(killed.within ?? expect.fail()), 'containerd.service would change too');
    const left = revive(killed.between ?? expect.fail());
    expect([await apply(), left.hosts.every(isChanged)]).toEqual(['finished', true]);
  });
}
