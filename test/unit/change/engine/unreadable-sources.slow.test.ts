// Making a source unreadable never removes a refusal or a backup, and never blocks the repair.

import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { knownRecord } from '../../../../src/change/open/known-state.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { rollbackVersion } from '../../../../src/change/upgrade/version-change.ts';
import type { Observation, ObservedMachine } from '../../../../src/cluster/observed.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { unread } from '../../../../src/core/reading.ts';
import { LAST_GOOD_MARK, UPGRADING_PATH } from '../../../../src/node/paths.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec, type Networking } from '../../../../src/spec/types.ts';
import { API_DOWN, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../helpers/spec/spec.ts';
import { kubeadmControlPlane, kubeadmWorker } from '../../../support/hosts/layouts.ts';

const [OLD, NEW] = ['v1.36.3', 'v1.37.3'];
const adoptedAt = (level: 'operate' | 'manage') =>
  makeSpec({ overrides: { adopted: { id: 'id', ca: 'ca', level }, loadBalancer: { type: 'external' } } });
const CLUSTERS = {
  built: makeSpec(),
  'built, with Cilium': makeSpec({ overrides: { networking: ciliumNetworking() } }),
  'built, with external etcd': makeSpec({ etcdMachines: 3 }),
  adopted: adoptedAt('manage'),
  'adopted to operate': adoptedAt('operate'),
};

type Edit = (spec: ClusterSpec) => Partial<ClusterSpec>;
const network =
  (fields: Partial<Networking>): Edit =>
  ({ networking }) => ({ networking: { ...networking, ...fields } });
const machine =
  (name: string, fields: Partial<MachineSpec>): Edit =>
  ({ machines }) => ({ machines: machines.map((one) => (one.name === name ? { ...one, ...fields } : one)) });
const EDITS: Readonly<Record<string, Edit>> = {
  name: () => ({ name: 'other' }),
  podSubnet: network({ podSubnet: '10.98.0.0/16' }),
  serviceSubnet: network({ serviceSubnet: '10.99.0.0/16' }),
  dnsDomain: network({ dnsDomain: 'other.local' }),
  cni: network({ cni: 'none' }),
  routing: network(ciliumNetworking({ routing: 'native' })),
  kubeProxyReplacement: network(ciliumNetworking({ kubeProxyReplacement: true })),
  fips: () => ({ fips: true }),
  topology: (spec) => {
    const { etcd, machines } = makeSpec({ etcdMachines: spec.etcd.topology === 'stacked' ? 3 : 0 });
    return { etcd, machines };
  },
  endpoint: () => ({ endpoint: makeSpec({ prefix: '10.88.1' }).endpoint }),
  address: machine('cp2', { address: '10.88.0.99' }),
  workerAddress: machine('w1', { address: '10.88.0.98' }),
  role: machine('cp3', { role: 'worker' }),
  driver: machine('w2', { driver: 'local' }),
  allMembers: ({ machines }) => ({
    machines: machines.map((one) =>
      one.role === 'worker' ? one : { ...one, name: `${one.name}b`, address: one.address.replace('.0.', '.0.1') },
    ),
  }),
  ...Object.fromEntries(
    ['v1.34.4', 'v1.35.0', 'v1.38.0', NEW].map((kubernetesVersion) => [
      kubernetesVersion,
      () => ({ kubernetesVersion }),
    ]),
  ),
};
const CILIUM_EDITS: Readonly<Record<string, Edit>> = {
  flannel: network({ cni: 'flannel', cilium: undefined }),
  maxClusters: network(ciliumNetworking({ extraConfig: { 'max-connected-clusters': '511' } })),
};

/** `upgraded` machines have NEW. */
async function observedOf(spec: ClusterSpec, upgraded: readonly string[] = []): Promise<Seen> {
  const seen = await healthyCluster({ ...spec, adopted: undefined });
  const kube = seen.kube ?? expect.fail('no API');
  const versionOf = (name: string) => (upgraded.includes(name) ? NEW : OLD);
  const machines = spec.machines.map(({ name, role, address }): [string, ObservedMachine] => {
    const [facts, version] = [seen.machines[name]?.facts ?? expect.fail(name), versionOf(name)];
    const layout = role === 'worker' ? kubeadmWorker({ version }) : kubeadmControlPlane({ name, address, version });
    const own = spec.adopted
      ? { layout, binaries: {}, cluster: undefined, adopted: { ...spec.adopted, name: spec.name } }
      : { binaries: { ...facts.binaries, '/usr/local/bin/kubelet': { version, sha256: '' } } };
    return [name, { name, state: 'running', facts: { ...facts, ...own } }];
  });
  const nodes = kube.nodes.map((node) => ({ ...node, version: versionOf(node.name) }));
  const record = kube.record && { ...kube.record, upgradingTo: upgraded.length > 0 ? NEW : undefined };
  return { ...seen, stored: undefined, machines: Object.fromEntries(machines), kube: { ...kube, nodes, record } };
}

/** As observe reports it. A source is api, etcd, record, kubeadm-config, a machine, or `cp1 copy`. */
function without(spec: ClusterSpec, seen: Seen, lost: readonly string[]): Observation {
  const has = (source: string) => !lost.includes(source);
  const objects = {
    record: has('record') ? seen.kube?.record : undefined,
    clusterConfiguration: has('kubeadm-config') ? seen.kube?.clusterConfiguration : undefined,
  };
  const copies = controlPlanes(spec).flatMap(({ name }) => (has(name) && has(`${name} copy`) ? spec : []));
  const machines = Object.entries(seen.machines).map(([name, one]) => [
    name,
    has(name) ? one : { name, state: 'unreachable' },
  ]);
  return {
    ...seen,
    machines: Object.fromEntries(machines),
    etcd: has('etcd') ? seen.etcd : unread('no etcd member answers'),
    kube: has('api') ? seen.kube && { ...seen.kube, ...objects } : API_DOWN,
    apiServers: seen.apiServers.map((server) => ({ ...server, ready: has('api') })),
    stored: { ...seen.stored, ...(has('etcd') && !has('api') ? objects : {}), copies },
  };
}

function outcome(spec: ClusterSpec, observed: Observation): { refusal?: string; steps: readonly string[] } {
  try {
    return { steps: makePlan(spec, observed, PHASES).flatMap(({ steps }) => steps.map(({ id }) => id)) };
  } catch (error) {
    if (error instanceof QuorateError) return { refusal: error.code, steps: [] };
    throw error;
  }
}

/** The cluster-wide sources alone, seeded random sets, and all sources. */
function lossesOf(spec: ClusterSpec, seed: number): readonly (readonly string[])[] {
  const names = spec.machines.map(({ name }) => name);
  const sources = ['api', 'etcd', 'record', 'kubeadm-config', ...names, 'cp1 copy', 'cp2 copy', 'cp3 copy'];
  let state = seed;
  const isLost = () => {
    state = (state * 48_271) % 2_147_483_647;
    return state % 5 < 2;
  };
  const random = Array.from({ length: 10 }, () => sources.filter(isLost));
  // An API that answers without the objects, and no copy anywhere, is a cluster before its adoption.
  const isBlank = (lost: readonly string[]) =>
    !lost.includes('api') && ['cp1', 'cp2', 'cp3'].every((name) => lost.some((source) => source.startsWith(name)));
  return [...sources.slice(0, 4).map((one) => [one]), ['api', 'etcd'], ...random, sources].filter(
    (lost) => !isBlank(lost),
  );
}

describe.each(Object.entries(CLUSTERS))('a cluster that is %s', (_name, spec) => {
  const edits = Object.entries({ ...EDITS, ...(spec.networking.cilium ? CILIUM_EDITS : {}) })
    // At this level, quorate only connects to the endpoint.
    .filter(([field]) => field !== 'endpoint' || spec.adopted?.level !== 'operate')
    .map(([field, edit], index) => ({ field, wanted: { ...spec, ...edit(spec) }, seed: 7_400 + index }));

  it.each(edits)('keeps the refusal or backup for $field', async ({ wanted, seed }) => {
    const built = await observedOf(spec);
    const added = Object.fromEntries(
      wanted.machines.map(({ name }) => [name, { name, state: 'unreachable' } as const]),
    );
    const seen = { ...built, machines: { ...added, ...built.machines } };
    const whole = outcome(wanted, seen);
    if (whole.refusal === undefined) expect(whole.steps).toContain('snapshot');
    for (const lost of lossesOf(spec, seed)) {
      const { refusal, steps } = outcome(wanted, without(spec, seen, lost));
      if (whole.refusal !== undefined) expect(refusal, `without ${lost}`).toBeDefined();
      const first = steps.find((id) => /^snapshot$|^(cp|etcd)\d\/(roll|upgrade|control-plane|etcd)$/.test(id));
      expect(first ?? 'snapshot', `without ${lost}`).toBe('snapshot');
    }
  });

  it('accepts its own file while one source is left', async () => {
    const seen = await observedOf(spec);
    for (const lost of [[], ['etcd'], ['etcd', 'cp1', 'cp2 copy'], ['cp1 copy', 'cp2 copy', 'cp3 copy']])
      expect(outcome(spec, without(spec, seen, ['api', ...lost])).refusal, `without ${lost}`).toBeUndefined();
  });
});

describe.each([[['api']], [['api', 'etcd']]])('without %s', (lost) => {
  const interrupted = async (spec: ClusterSpec): Promise<Observation> => {
    const seen = await observedOf(spec, ['cp1']);
    const facts = seen.machines.cp1?.facts ?? expect.fail('cp1');
    const mark = { [spec.adopted ? UPGRADING_PATH : LAST_GOOD_MARK]: { sha256: '', mode: 0o600, mtimeMs: 0 } };
    const cp1 = { name: 'cp1', state: 'running', facts: { ...facts, files: { ...facts.files, ...mark } } } as const;
    const stored = { copies: [], formerVersions: { cp1: OLD } };
    return without(spec, { ...seen, machines: { ...seen.machines, cp1 }, stored }, lost);
  };

  it.each([
    ['built', CLUSTERS.built],
    ['single', makeSpec({ controlPlanes: 1 })],
    ['adopted', CLUSTERS.adopted],
  ])('the interrupted upgrade of the %s cluster resumes or rolls back, and goes nowhere else', async (_name, spec) => {
    const observed = await interrupted(spec);
    const refusals = [NEW, OLD, 'v1.35.0', 'v1.37.1'].map(
      (kubernetesVersion) => outcome({ ...spec, kubernetesVersion }, observed).refusal,
    );
    expect(refusals).toEqual([undefined, undefined, 'VERSION_SKEW', 'API_UNREACHABLE']);
    expect(rollbackVersion(knownRecord(observed))).toBe(OLD);
  });

  it('there is no way back once all control planes have the new minor version', async () => {
    const seen = await observedOf(CLUSTERS.built, ['cp1', 'cp2', 'cp3']);
    for (const more of [[], ['cp1'], ['cp1', 'cp2']])
      expect(outcome(CLUSTERS.built, without(CLUSTERS.built, seen, [...lost, ...more])).refusal).toBe('VERSION_SKEW');
  });
});

describe('without the API', () => {
  const spec = CLUSTERS.built;

  it('a resumed upgrade has its backup first', async () => {
    const observed = without(spec, await observedOf(spec, ['cp1']), ['api']);
    const { steps } = outcome({ ...spec, kubernetesVersion: NEW }, observed);
    expect(steps.filter((id) => /snapshot|roll$/.test(id))).toEqual(['snapshot', 'cp2/roll', 'cp3/roll', 'cp1/roll']);
  });

  it('a forbidden value that has reached the machines is undone, because etcd has the true one', async () => {
    const bad = { ...spec, ...EDITS.serviceSubnet?.(spec) };
    const observed = without(bad, { ...(await observedOf(bad)), kube: (await observedOf(spec)).kube }, ['api']);
    expect(outcome(bad, observed).refusal).toBe('IMMUTABLE_CHANGE');
    expect(outcome(spec, observed).steps).toContain('cp1/roll');
  });
});
