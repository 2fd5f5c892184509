// A running cluster whose cluster.yaml omits fields with changed defaults.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { makePlan, planReport } from '../../../../src/change/engine/plan.ts';
import { withDueDefaults } from '../../../../src/change/open/defaults/changes.ts';
import { type ObstacleInput, refuseHarmfulDefaults } from '../../../../src/change/open/defaults/obstacles.ts';
import { withClusterValues, withObservedValues } from '../../../../src/change/open/defaults/stored-values.ts';
import { openFleet } from '../../../../src/change/open/open-fleet.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { planWarnings } from '../../../../src/cli/screens/plan-screen.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import type { QuorateError } from '../../../../src/core/errors.ts';
import { readClusterRecord, writeClusterRecord } from '../../../../src/machines/local/records.ts';
import { CLUSTER_FILE_PATH } from '../../../../src/node/paths.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { loadSpec, parseSpec } from '../../../../src/spec/load.ts';
import {
  asArchived,
  pendingDefaults,
  storedValuesOf,
  withFields,
  withNewDefaults,
  withStoredValues,
} from '../../../../src/spec/omitted-fields.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { type ApiAnswer, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { API_DOWN, absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { bareFile } from '../../../helpers/spec/bare-file.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const directory = useDirectory('QUORATE_CACHE_DIR');
useDirectory('QUORATE_STATE_DIR');
const ctx = recordingContext();

const FORMER = storedValuesOf({});
/** As an earlier quorate stored it. */
const OLD_COPY = JSON.stringify(bareFile('ssh'));
const OLD = parseSpec(JSON.stringify(withFields(bareFile('ssh'), FORMER))).spec;
const NEW = parseSpec(OLD_COPY).spec;

async function load(fields: object = {}, driver: 'ssh' | 'local' = 'ssh'): Promise<ClusterSpec> {
  const path = join(directory, 'cluster.yaml');
  await writeFile(path, JSON.stringify(bareFile(driver, fields)));
  return (await loadSpec(path)).spec;
}

const plain = ({ file: _file, omitted: _omitted, changedDefaults: _changed, ...spec }: ClusterSpec) => spec;

/** The copies of the control planes, oldest first. undefined: the machine is down. */
function hosts(...copies: readonly (string | undefined)[]) {
  const driver = createFakeDriver({ power: 'running' });
  for (const [index, copy] of copies.entries()) {
    const machine = driver.inside(NEW, `cp${index + 1}`);
    if (copy === undefined) machine.power = 'stopped';
    machine.rules.push({ when: ['sh'], answer: { stdout: copy && `${index + 1}\n${copy}` } });
    if (copy) machine.files.set(CLUSTER_FILE_PATH, { content: Buffer.from(copy), mode: 0o644 });
  }
  return { drivers: () => ({ ...driver, provider: undefined }) };
}

describe('every command', () => {
  it('sees an earlier cluster as it is, if only one control plane responds', async () => {
    const spec = await withClusterValues(ctx, await load(), hosts(undefined, OLD_COPY, undefined));
    expect(plain(spec)).toEqual(OLD);
  });

  it('believes the newest copy, and none that is damaged or of another cluster', async () => {
    const seen = async (...copies: string[]) => plain(await withClusterValues(ctx, await load(), hosts(...copies)));
    expect(await seen(OLD_COPY, clusterFileText(NEW), '')).toEqual(NEW);
    expect(await seen(clusterFileText(NEW), OLD_COPY.replace('demo', 'other'), 'metadata: { name: demo }')).toEqual(
      NEW,
    );
  });

  it.each(['flannel', 'cilium', 'none'])('takes an omitted pod network from a cluster with %s', async (cni) => {
    const copy = JSON.stringify(bareFile('ssh', { networking: { cni } }));
    const spec = await withClusterValues(ctx, await load(), hosts(copy, copy, copy));
    expect([spec.networking.cni, withNewDefaults(spec).networking.cni]).toEqual([cni, cni]);
  });

  it('leaves pods on the control planes when the first worker joins', async () => {
    const copy = JSON.stringify(bareFile('ssh', { allowSchedulingOnControlPlanes: true }));
    const spec = withNewDefaults(await withClusterValues(ctx, await load(), hosts(copy, copy, copy)));
    expect(spec.machines.filter(({ takesWorkloads }) => takesWorkloads)).toHaveLength(3);
  });

  it('follows the fields that the file writes', async () => {
    const file = await load({ networking: { cni: 'cilium' }, kubelet: { podPidsLimit: 100 } });
    const spec = await withClusterValues(ctx, file, hosts(OLD_COPY, OLD_COPY, OLD_COPY));
    expect([spec.networking.cni, spec.kubelet]).toEqual(['cilium', { podPidsLimit: 100 }]);
  });

  it('remembers the cluster while all hosts are down, and forgets it when they are empty', async () => {
    const cniWith = async (options: object) => (await withClusterValues(ctx, await load(), options)).networking.cni;
    expect(await cniWith(hosts(OLD_COPY, OLD_COPY, OLD_COPY))).toBe('flannel');
    expect(await cniWith(hosts(undefined, undefined, ''))).toBe('flannel');
    expect(await cniWith({ isOffline: true })).toBe('flannel');
    expect(await cniWith(hosts('', '', ''))).toBe('cilium');
    expect(await cniWith({ isOffline: true })).toBe('cilium');
  });

  it('knows a local cluster while its machines are off, and records it with its values only', async () => {
    const built = parseSpec(JSON.stringify(withFields(bareFile('local'), FORMER))).spec;
    await writeClusterRecord({ spec: built, bridge: 'q-test', createdMs: 1 });
    const spec = await withClusterValues(ctx, await load({}, 'local'));
    expect(plain(spec)).toEqual(built);
    await writeClusterRecord({ spec, bridge: 'q-test', createdMs: 1 });
    expect((await readClusterRecord('demo'))?.spec).toEqual({ ...built, file: spec.file });
  });
});

describe('a change', () => {
  const open = (spec: ClusterSpec, observed: Observation, copy = '') =>
    withObservedValues(ctx, openFleet(ctx, spec, hosts(copy, copy, copy)), observed);

  it('finds the values on hosts that have come up late, also while the API is down', async () => {
    const upgrading = { ...(await load()), kubernetesVersion: 'v1.37.4' };
    const spec = await open(upgrading, { ...(await healthyCluster(OLD)), kube: API_DOWN }, OLD_COPY);
    expect(plain(spec)).toEqual({ ...OLD, kubernetesVersion: 'v1.37.4' });
  });

  it("takes the pod network from the cluster's record if no copy is left", async () => {
    expect((await open(await load(), await healthyCluster(OLD))).networking.cni).toBe('flannel');
  });

  it('gives a new cluster the defaults, whatever this host remembers', async () => {
    expect(plain(await open(withStoredValues(await load(), FORMER), absentCluster(NEW)))).toEqual(NEW);
  });
});

describe('the first up', () => {
  const earlier = async (fields = {}) => withStoredValues(await load(fields), FORMER);

  it('applies every default but the pod network, and names each with the line that keeps the old value', async () => {
    const observed = await healthyCluster(OLD);
    const spec = withDueDefaults(ctx, await earlier(), observed);
    expect(plain(spec)).toEqual({
      ...NEW,
      networking: { ...OLD.networking, allowedSources: [], unenforcedPolicies: 'refuse' },
    });
    const [warning = ''] = planWarnings(planReport(spec, observed, makePlan(spec, observed, PHASES)));
    const lines = [...warning.matchAll(/add to spec: (.*)/g)].map(([, line = '']) => parse(line));
    expect(lines).toHaveLength(10);
    for (const [index, line] of lines.entries()) {
      const left = pendingDefaults(await earlier(line)).map(({ field }) => field);
      expect(left).not.toContain(spec.changedDefaults?.[index]?.field);
    }
  });

  it('is the last that names them', async () => {
    const copy = parse(clusterFileText(withNewDefaults(await earlier())));
    expect(pendingDefaults(withStoredValues(await load(), storedValuesOf(copy)))).toEqual([]);
  });

  it.each<[string, (seen: Seen) => Observation]>([
    ['cannot be read from the API', (seen) => ({ ...seen, kube: API_DOWN })],
    ['down: w1', (seen) => ({ ...seen, machines: { ...seen.machines, w1: { name: 'w1', state: 'unreachable' } } })],
  ])('repairs with the old values, and says why: %s', async (why, damage) => {
    const own = recordingContext();
    expect(plain(withDueDefaults(own, await earlier(), damage(await healthyCluster(OLD))))).toEqual(OLD);
    expect(JSON.stringify(own.events)).toContain(why);
  });
});

describe('a restore', () => {
  it.each([
    ['an earlier backup', OLD_COPY, OLD],
    ['a backup of this version', clusterFileText(NEW), NEW],
  ])('gives empty hosts the values of %s', async (_what, copy, saved) => {
    expect(plain(asArchived(await load(), parse(copy)))).toEqual(saved);
  });

  it("leaves running machines their pod network, runc and load balancer, and admits the backup's pods", async () => {
    const running = withStoredValues(await load(), storedValuesOf(parse(clusterFileText(NEW))));
    const { networking, versions, loadBalancer, security } = asArchived(running, parse(OLD_COPY));
    expect([networking, versions, loadBalancer, security]).toEqual([
      { ...NEW.networking, unenforcedPolicies: undefined },
      NEW.versions,
      NEW.loadBalancer,
      undefined,
    ]);
  });
});

describe('a new default stops the run', () => {
  const UID = '0b8f3a52-5f0e-4c5b-9a55-0d5f4c1f2a10';
  const pod = (securityContext: object) => ({
    metadata: { namespace: 'shop', name: 'worker-1', uid: UID },
    spec: { containers: [{ name: 'main', securityContext }] },
    status: { phase: 'Running' },
  });
  const list = (...items: readonly object[]): ApiAnswer => ({ body: { items, metadata: {} } });

  interface Scene {
    readonly api?: Readonly<Record<string, ApiAnswer>>;
    readonly tasks?: string;
    readonly bundle?: ObstacleInput['bundle'];
  }

  async function refusal(field: string, { api = {}, tasks, bundle }: Scene): Promise<QuorateError | undefined> {
    const wanted = withNewDefaults(withStoredValues(await load({}, 'local'), FORMER));
    const changedDefaults = wanted.changedDefaults?.filter((change) => change.field === field);
    const fencing = { devices: { w1: { agent: 'fence_ipmilan', options: {} } } };
    const driver = createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer: { stdout: tasks } }] });
    const fleet = openFleet(ctx, { ...wanted, fencing, changedDefaults }, { drivers: () => driver });
    const { kube, close } = await startApi(ctx, ({ path }) => api[path.replace(/.*\//, '')] ?? list());
    onTestFinished(close);
    const observed = await healthyCluster(plain(wanted));
    return refuseHarmfulDefaults({ ctx, fleet, observed, kube, bundle }).then(
      () => undefined,
      (error) => error,
    );
  }

  const namespaces = list({ metadata: { name: 'shop' } });
  const tasks = (count: number) =>
    `/sys/fs/cgroup/kubepods.slice/pids.current:9000\n/sys/fs/cgroup/kubepods.slice/kubepods-pod${UID.replaceAll('-', '_')}.slice/pids.current:${count}\n`;
  const node = (status: string) =>
    list({ metadata: { name: 'w1' }, status: { conditions: [{ type: 'Ready', status }] } });
  const bundleOf = (version: string) => async () => ({ dir: directory, sums: new Map([[`runc/${version}/runc`, '']]) });
  const service = (ingress: readonly object[]) =>
    list({ metadata: { namespace: 'shop', name: 'web' }, status: { loadBalancer: { ingress } } });
  const storageClass = (isDefault: string) =>
    list({ metadata: { name: 'nfs', annotations: { 'storageclass.kubernetes.io/is-default-class': isDefault } } });
  const unconfined = { appArmorProfile: { type: 'Unconfined' } };

  it.each<[string, string, string, Scene, Scene]>([
    [
      'security.podSecurity',
      'namespace shop: worker-1: privileged',
      'security: { podSecurity: { enforce: privileged, audit: privileged } }',
      { api: { namespaces, shop: { body: {}, headers: { warning: '299 - "worker-1: privileged"' } } } },
      { api: { namespaces } },
    ],
    [
      'kubelet.podPidsLimit',
      'shop/worker-1 has 3000 processes',
      'kubelet: { podPidsLimit: -1 }',
      { api: { pods: list(pod({})) }, tasks: tasks(3000) },
      { tasks: tasks(300) },
    ],
    [
      'kubelet.seccompDefault',
      'shop/worker-1 is unconfined',
      'kubelet: { seccompDefault: false }',
      { api: { pods: list(pod(unconfined)) } },
      { api: { pods: list(pod({}), pod({ ...unconfined, seccompProfile: { type: 'Unconfined' } })) } },
    ],
    [
      'fencing.unhealthy',
      'would restart w1',
      'fencing: { unhealthy: {} }',
      { api: { nodes: node('Unknown') } },
      { api: { nodes: node('True') } },
    ],
    [
      'versions.runc',
      'the bundle lacks runc v1.5.4',
      'versions: { runc: v1.5.2 }',
      { bundle: bundleOf('v1.5.2') },
      { bundle: bundleOf('v1.5.4') },
    ],
    [
      'services.addresses',
      'shop/web would lose',
      'services: { addresses: [] }',
      { api: { services: service([{ ip: '10.87.0.100' }]) } },
      { api: { services: service([]) } },
    ],
    [
      'storage.local',
      'the StorageClass nfs',
      'storage: { local: false }',
      { api: { storageclasses: storageClass('true') } },
      { api: { storageclasses: storageClass('false') } },
    ],
  ])('of %s: %s', async (field, cause, line, harmed, unharmed) => {
    expect(await refusal(field, harmed)).toMatchObject({
      code: 'DEFAULT_CHANGED',
      message: expect.stringContaining(cause),
      hint: expect.stringContaining(`\n  ${line}\n`),
    });
    expect(await refusal(field, unharmed)).toBeUndefined();
  });

  it('if its effect cannot be checked', async () => {
    const error = await refusal('security.podSecurity', { api: { namespaces: { status: 403, body: {} } } });
    expect(error?.message).toContain('cannot be checked');
  });
});
