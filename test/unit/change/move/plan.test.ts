import { describe, expect, it } from 'vitest';
import { replaceOldAddresses, restartMovedPods } from '../../../../src/backup/restore/addresses.ts';
import { makePlan, planOf } from '../../../../src/change/engine/plan.ts';
import { holdsNodeAddress } from '../../../../src/change/move/pods.ts';
import { moveWarnings } from '../../../../src/change/move/warnings.ts';
import { whyBooting } from '../../../../src/change/open/await-boot.ts';
import { withObserved } from '../../../../src/change/plan/step.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { MOVE_PLAN, upPlan } from '../../../../src/change/up/up-plan.ts';
import { changedAddressHint } from '../../../../src/cluster/health/network/address.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { addressDigest, findMove, MOVE_MARK, moveMarkOf } from '../../../../src/cluster/view/moved-hosts.ts';
import { evaluateExamination } from '../../../../src/diagnosis/examination.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../../src/node/facts/layout.ts';
import { ENDPOINT_PENDING_DIR } from '../../../../src/node/paths.ts';
import { kubeletCertificates } from '../../../../src/pki/expected.ts';
import { issueCertificates } from '../../../../src/pki/issue.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_SERVER_LINK } from '../../../../src/pki/names.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { API_DOWN, healthyCluster, healthyFleet } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { VERSION } from '../../../support/versions.ts';
import stored from '../../repo/released/stored-6e363fd0.json' with { type: 'json' };

const old = makeSpec();
const away = makeSpec({ prefix: '10.99.0' });
const NAMES = old.machines.map(({ name }) => name);
const fleet = await healthyFleet(old, Date.parse('2026-11-20T12:00:00Z'));

const factsOf = ({ machines }: Observation, name: string): MachineFacts => machines[name]?.facts ?? expect.fail();

function withFacts(observed: Observation, name: string, change: Partial<MachineFacts>): Observation {
  const facts = { ...factsOf(observed, name), ...change };
  return { ...observed, machines: { ...observed.machines, [name]: { name, state: 'running', facts } } };
}

function without(observed: Observation, name: string): Observation {
  return { ...observed, machines: { ...observed.machines, [name]: { name, state: 'unreachable' } } };
}

let healthy: Observation = fleet.observed;
for (const machine of old.machines) {
  const serving = kubeletCertificates(machine).slice(-1);
  const [file] = await issueCertificates(fleet.material, old, serving, { nowMs: healthy.takenAtMs });
  const { certificates } = factsOf(healthy, machine.name);
  healthy = withFacts(healthy, machine.name, {
    certificates: { ...certificates, [KUBELET_SERVER_LINK.path]: String(file?.content) },
  });
}

function edited(spec: ClusterSpec, addresses: Readonly<Record<string, string>>): ClusterSpec {
  return { ...spec, machines: spec.machines.map((one) => ({ ...one, address: addresses[one.name] ?? one.address })) };
}

/** The old cluster's hosts, at the addresses of `spec`. */
function at(spec: ClusterSpec, more: Partial<MachineFacts> = {}): Observation {
  return spec.machines.reduce((all, one) => withFacts(all, one.name, { addresses: [one.address], ...more }), healthy);
}

function downAt(spec: ClusterSpec): Observation {
  const booted = at(spec, { running: [], startedMs: { init: healthy.takenAtMs - 1_000 } });
  return { ...booted, kube: API_DOWN, etcd: API_DOWN, apiServers: [], vipHolders: [] };
}

const steps = (spec: ClusterSpec, observed: Observation) =>
  planOf(spec, observed, MOVE_PLAN).flatMap((one) => one.steps);
const machinesWith = (id: string, spec: ClusterSpec, observed: Observation) =>
  steps(spec, observed).flatMap((step) => (step.id.endsWith(`/${id}`) ? step.machine : []));
const advice = (spec: ClusterSpec, observed: Observation) =>
  evaluateExamination(spec, observed, observed).situations.map(({ id, command }) => `${id}: ${command}`);
const refusal = (code: string, text: string, hint = '') =>
  expect.objectContaining({ code, message: expect.stringContaining(text), hint: expect.stringContaining(hint) });

it('a healthy cluster has no move', () => {
  expect(findMove(old, healthy)).toBeUndefined();
});

it('the plan of up has what was requested, once the hosts have moved', async () => {
  const build = (spec: ClusterSpec, observed: Observation, request: object) =>
    upPlan(recordingContext(), { fleet: { spec } as Fleet, observed }, request);
  const ids = async (request: object) =>
    planOf(old, healthy, await build(old, healthy, request)).map(({ phase }) => phase.id);
  expect(await ids({})).toEqual([]);
  expect(await ids({ rebalance: true })).toEqual(['rebalance-on-request']);
  expect(await build(away, downAt(away), { rebalance: true, restore: { names: [] } })).toBe(MOVE_PLAN);
});

it.each([certificatePath('etcd/peer'), KUBELET_CLIENT_LINK.path])("another machine's %s is only repaired", (path) => {
  const copied = factsOf(healthy, 'cp1').certificates[path] ?? expect.fail();
  const observed = withFacts(healthy, 'cp2', {
    certificates: { ...factsOf(healthy, 'cp2').certificates, [path]: copied },
  });
  expect(findMove(old, observed)).toBeUndefined();
  expect(makePlan(old, observed, PHASES).flatMap((one) => one.steps)).toMatchObject([{ id: 'cp2/certificates' }]);
});

describe('all hosts are in another subnet', () => {
  const observed = downAt(away);

  it('diagnose advises only up, which does not wait for a boot', () => {
    expect(advice(away, observed)).toEqual(['address-changed: quorate up']);
    expect(whyBooting(old, downAt(old), 'cluster')).toBe('etcd has no leader');
    expect(whyBooting(away, observed, 'cluster')).toBeUndefined();
  });

  it('every host stops before one starts, and marks go last', () => {
    const kinds = planOf(away, observed, MOVE_PLAN).map((one) => [
      ...new Set(one.steps.map(({ id }) => id.split('/').at(-1))),
    ]);
    expect(kinds).toEqual([['stop'], ['originals'], ['redirect', 'start'], ['peer-urls', 'record'], ['pods', 'moved']]);
    expect(machinesWith('start', away, observed)).toEqual(NAMES);
    expect(moveWarnings(away, findMove(away, observed) ?? expect.fail()).join()).toMatch(
      /kubeconfigs.*10.99.0.10:6443/,
    );
  });

  it('workers that stay get the new endpoint too', () => {
    const spec = edited(away, { w1: '10.88.0.21' });
    expect(machinesWith('start', spec, downAt(spec))).toEqual(NAMES);
    expect(machinesWith('pods', spec, downAt(spec))).not.toContain('w1');
  });

  it('other commands point to up', () => {
    expect(() => makePlan(away, observed, PHASES)).toThrow(refusal('IMMUTABLE_CHANGE', 'address of cp1', 'quorate up'));
  });

  it('a missing host is refused, and the hint works', () => {
    const missing = without(observed, 'cp3');
    expect(() => steps(away, missing)).toThrow(refusal('MACHINE_UNREACHABLE', 'may still run', '10.88.0.13 for cp3'));
    expect(advice(away, missing)[0]).toBe('up-refused: quorate plan');
    expect(machinesWith('redirect', edited(away, { cp3: '10.88.0.13' }), missing)).toEqual(['cp1', 'cp2']);
  });

  it('a minority does not move, even if cluster.yaml omits the others', () => {
    const spec = { ...away, machines: away.machines.slice(2) };
    expect(() => steps(spec, observed)).toThrow(refusal('ETCD_QUORUM_AT_RISK', 'only 1 of 3'));
  });

  it('a member that has lost its data moves with the majority, and does not count for it', () => {
    const one = withFacts(observed, 'cp2', { hasEtcdData: false });
    expect(machinesWith('start', away, one)).toEqual(NAMES);
    expect(steps(away, one).find(({ id }) => id === 'peer-urls')?.title).toContain('cp1, cp2, cp3');
    const two = withFacts(one, 'cp3', { hasEtcdData: false });
    expect(() => steps(away, two)).toThrow(refusal('ETCD_QUORUM_AT_RISK', 'only 1 of 3'));
  });

  it('a host that never had a member, and a worker of another CA, are not the same hosts', async () => {
    const { certificates } = factsOf(await healthyCluster(old), 'w1');
    for (const other of [
      withFacts(observed, 'cp2', { hasEtcdData: false, files: {} }),
      withFacts(observed, 'w1', { certificates }),
    ])
      expect(() => steps(away, other)).toThrow(refusal('MACHINE_UNFIT', 'certificates or data'));
  });

  it.each([
    [{ kubernetesVersion: VERSION }, 'spec.kubernetesVersion'],
    [{ networking: { ...away.networking, podSubnet: '10.50.0.0/16' } }, 'podSubnet'],
  ])('other fields stay: %#', (fields, text) => {
    expect(() => steps({ ...away, ...fields }, observed)).toThrow(text);
  });

  it('an adopted cluster is told to keep its addresses', () => {
    const adopted = { ...away, adopted: { level: 'manage', id: 'id', ca: 'ca' } } as ClusterSpec;
    expect(findMove(adopted, observed)).toBeUndefined();
    expect(changedAddressHint(adopted, observed, adopted.machines)).toMatch(/adopted cluster: keep the old[^;]*$/);
  });
});

describe('after an interruption', async () => {
  const mark = JSON.stringify({ addresses: ['10.88.0.11'], since: 1, startedWith: addressDigest(away) });
  const endpoint = { servers: {}, served: [], pending: { [MOVE_MARK]: mark } };
  const observed = withFacts(await healthyCluster(away), 'cp1', { endpoint });

  it('a host that has started keeps running, unless its files differ', () => {
    expect(machinesWith('stop', away, observed)).toEqual([]);
    expect(machinesWith('moved', away, observed)).toEqual(['cp1']);
    expect(machinesWith('stop', { ...away, kubelet: { maxPods: 50 } }, observed)).toEqual(['cp1']);
  });

  it.each(['stopped', 'started'] as const)('the move continues for a host that 6e363fd0 has %s', (stage) => {
    expect(`${ENDPOINT_PENDING_DIR}/${MOVE_MARK}`).toBe(stored.move.path);
    const pending = { [MOVE_MARK]: stored.move[stage].trim() };
    const left = withFacts(observed, 'cp1', { endpoint: { ...endpoint, pending } });
    expect(findMove(away, left)?.hosts).toMatchObject([{ former: ['10.88.0.11'], isStarted: stage === 'started' }]);
    expect(machinesWith('start', away, left)).toEqual(stage === 'started' ? [] : ['cp1']);
    expect(machinesWith('moved', away, left)).toEqual(['cp1']);
  });

  it('other changes wait', () => {
    expect(() => makePlan(away, observed, PHASES)).toThrow(refusal('MACHINE_UNFIT', 'unfinished', 'quorate up'));
  });
});

describe.each(['cp2', 'w1'])('%s of a running cluster has a new address', (name) => {
  const spec = edited(old, { [name]: '10.88.0.77' });

  it('only that host restarts, and the other firewalls admit it', () => {
    expect(advice(spec, at(spec))[0]).toBe('address-changed: quorate up');
    expect(machinesWith('stop', spec, at(spec))).toEqual([name]);
    expect(machinesWith('network', spec, at(spec))).toEqual(NAMES.filter((other) => other !== name));
  });

  it('only a member that still votes at its old address needs the quorum gate', () => {
    const both = withFacts(healthy, name, { addresses: [...factsOf(healthy, name).addresses, '10.88.0.77'] });
    expect(steps(spec, both).some(({ disruption }) => disruption)).toBe(name === 'cp2');
    expect(steps(spec, at(spec)).some(({ disruption }) => disruption)).toBe(false);
  });

  it('the endpoint cannot change in the same run', () => {
    expect(() => steps({ ...spec, endpoint: away.endpoint }, at(spec))).toThrow('still serve the old endpoint');
  });
});

describe('two hosts have swapped their addresses', () => {
  it('every change is refused, and works once cluster.yaml agrees', () => {
    const spec = edited(old, { cp3: '10.88.0.21', w1: '10.88.0.13' });
    const observed = withFacts(withFacts(healthy, 'cp3', factsOf(at(spec), 'w1')), 'w1', factsOf(at(spec), 'cp3'));
    expect(() => makePlan(old, observed, PHASES)).toThrow(
      refusal('FOREIGN_MACHINE', 'is w1, not cp3', '10.88.0.13 for w1'),
    );
    expect(advice(old, observed).join()).not.toContain('replace');
    expect(machinesWith('start', spec, at(spec))).toEqual(['cp3', 'w1']);
  });

  it("a member cannot take another member's address", () => {
    const spec = edited(old, { cp1: '10.88.0.12', cp2: '10.88.0.11' });
    expect(() => steps(spec, downAt(spec))).toThrow(refusal('MACHINE_UNFIT', 'etcd knows cp2', 'an unused one'));
  });
});

it.each(['cp2', 'w1'])('the approvers of kubelet certificates learn the new address before %s starts', (name) => {
  const spec = edited(old, { [name]: '10.88.0.99' });
  const ids = steps(spec, at(spec)).map(({ id }) => id);
  const before = ids.slice(0, ids.indexOf(`${name}/start`));
  const others = ['cp1', 'cp2', 'cp3'].filter((one) => one !== name);
  expect(before.filter((id) => id.endsWith('/approval'))).toEqual(others.map((one) => `${one}/approval`));
});

describe('a restore', () => {
  const replaced = (spec: ClusterSpec, observed: Observation) =>
    withObserved(replaceOldAddresses, observed)
      ?.plan(spec)
      .map(({ machine }) => machine);

  it('replaces old addresses and an endpoint that has gone, and nothing else', () => {
    const node = { name: 'w1', rootDir: '', kubeconfig: 'kubelet.conf', server: old.endpoint.url };
    const observed = withFacts(healthy, 'w1', { layout: { ...EMPTY_LAYOUT, node } });
    expect(replaced(old, observed)).toEqual([]);
    expect(replaced({ ...old, endpoint: away.endpoint }, observed)).toEqual(['w1']);
    expect(replaced(away, downAt(away))).toEqual(NAMES);
  });

  it('restarts the pods that have an address of the backup', () => {
    const planned = withObserved(restartMovedPods, healthy)?.plan(old, [
      {},
      { movedMachines: ['w2'], hasNewEndpoint: true },
    ]);
    expect(planned?.map(({ id }) => id)).toEqual(['kube-proxy', 'w2/pods']);
  });
});

it.each([
  [{}, false],
  [{ hostNetwork: true }, true],
  [{ hostNetwork: true, restartPolicy: 'Never' }, false],
  [
    { containers: [{ name: 'a', env: [{ name: 'A', valueFrom: { fieldRef: { fieldPath: 'status.hostIP' } } }] }] },
    true,
  ],
])('a pod with %j restarts: %s', (fields, restarts) => {
  expect(holdsNodeAddress({ spec: { containers: [], ...fields } })).toBe(restarts);
});

it('a damaged mark of a move does not count as absent', () => {
  const markOf = (pending: object) => moveMarkOf({ endpoint: { pending } } as never);
  expect([markOf({}), markOf({ [MOVE_MARK]: '{"addre' })]).toEqual([undefined, {}]);
});
