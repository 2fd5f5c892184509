// Which blocked connections refuse a change of an adopted cluster.
import { expect, it } from 'vitest';
import { endpointMachineOf } from '../../../src/cluster/failover/topology.ts';
import type { Observation } from '../../../src/cluster/observed.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { checkAll, collectObstacles } from '../../../src/core/obstacles.ts';
import { machineProblems } from '../../../src/doctor/machines/index.ts';
import { refusePlan, unfitMachines } from '../../../src/doctor/obstacles.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { recordingContext } from '../../helpers/context.ts';
import { API_DOWN } from '../../helpers/observed.ts';
import { clusterFile, HOSTS, observedAs, type Scene } from '../change/endpoint/scene.ts';

const VIP = '10.0.0.10:8443';
const FILE = clusterFile({ lines: [`controlPlaneEndpoint: ${VIP}`] });
const PROMOTED = FILE.replace('role: worker', 'role: control-plane');
const joined = Object.keys(HOSTS);
const SERVED = { clients: VIP, served: [VIP] };
const ufwRules = ['-P INPUT DROP', '-A INPUT -p tcp -m multiport --dports 6443,10250 -j ACCEPT'];

async function behindUfw(file: string, scene: Scene, more: Partial<Observation> = {}, down = '') {
  const seen = await observedAs({ joined, ...scene });
  const members = (['cp1', 'cp2', 'cp3'] as const).map((name) => ({
    ...{ id: name, name, isLearner: false, clientURLs: [], peerURLs: [`https://${HOSTS[name]}:2380`] },
    ...(name === down ? { error: 'down' } : { status: { leaderId: 'cp1', isLeader: name === 'cp1', errors: [] } }),
  }));
  const machines = { ...seen.machines, cp1: { ...seen.machines.cp1, ufwRules } };
  const observed = { ...seen, machines, vipHolders: ['cp1'], etcd: { members, alarms: [] }, ...more } as Observation;
  return { spec: parseSpec(file).spec, observed };
}

async function onCp1(...args: Parameters<typeof behindUfw>) {
  const question = await behindUfw(...args);
  const found = machineProblems(question).filter(({ id }) => id === 'machine-reachability');
  return { ...found[0], code: unfitMachines(question, found)[0]?.code };
}

it('keeps the released error codes of a blocked promotion and a blocked new host', async () => {
  expect((await onCp1(PROMOTED, SERVED)).code).toBe('KUBEADM_UNFIT');
  expect((await onCp1(FILE, { ...SERVED, joined: ['cp1', 'cp2', 'cp3'] })).code).toBe('MACHINE_UNFIT');
});

it.each<[string, readonly string[], Parameters<typeof behindUfw>, QuorateError['code']?]>([
  ['a blocked promotion', ['KUBEADM_UNFIT'], [PROMOTED, SERVED]],
  ['a blocked new host', ['KUBEADM_UNFIT'], [FILE, { ...SERVED, joined: ['cp1', 'cp2', 'cp3'] }]],
  ['a blocked promotion beside a refusal', ['VIP_TAKEN', 'KUBEADM_UNFIT'], [PROMOTED, SERVED], 'VIP_TAKEN'],
  ['a refusal alone', ['VIP_TAKEN'], [FILE, SERVED], 'VIP_TAKEN'],
  ['a blocked new endpoint', [], [FILE, {}]],
  ['a promotion that repairs', [], [PROMOTED, SERVED, {}, 'cp3']],
])('the plan for %s has the errors %j, and no error hides a warning', async (_what, codes, args, refusal) => {
  const question = await behindUfw(...args);
  const ctx = recordingContext();
  const checks = machineProblems(question).filter(({ id }) => ['machine-reachability', 'machine-clients'].includes(id));
  const refusals = refusal ? [new QuorateError(refusal, 'refused')] : [];
  const errors = await collectObstacles([() => refusePlan(ctx, question, checks, refusals)]);
  expect(errors.map(({ code }) => code)).toEqual(codes);
  const warnings = ctx.events.flatMap((event) => (event.code === 'warning' ? event.data.text : []));
  if (codes.length === 0) expect(warnings).toEqual([]);
  else expect(warnings).toContainEqual(expect.stringMatching(/; on cp1: sudo ufw allow 8443\/tcp$/));
  for (const { message } of errors) expect(warnings.join()).not.toContain(message);
});

it.each<[string, string, Parameters<typeof onCp1>]>([
  ['no change', 'warning', [FILE, SERVED]],
  ['a load balancer that has lost its file', 'warning', [FILE, { clients: VIP }]],
  ['a new endpoint', 'failed', [FILE, {}]],
  ['a new worker', 'failed', [FILE, { ...SERVED, joined: ['cp1', 'cp2', 'cp3'] }]],
  ['a promotion', 'failed', [PROMOTED, SERVED]],
  ['a promotion while a member is down', 'warning', [PROMOTED, SERVED, {}, 'cp3']],
  ['a promotion while nobody holds the virtual IP', 'warning', [PROMOTED, SERVED, { vipHolders: [] }]],
  ['a new endpoint while the API is down', 'warning', [FILE, {}, { kube: API_DOWN }]],
])('ufw and %s: %s', async (_what, state, args) => {
  // The cluster has no podSubnet.
  const fix = `on cp1: for from in ${Object.values(HOSTS).join(' ')}; do sudo ufw prepend allow from $from; done`;
  expect(await onCp1(...args)).toMatchObject({ state, fix });
});

it.each([
  [['10.0.0.11'], 'cp1'],
  [['10.0.0.10'], undefined],
  [['10.0.0.11', '10.0.0.12'], undefined],
  [['127.0.0.1'], undefined],
])('a name that is loopback on cp1 and %j elsewhere depends on %s', (elsewhere, machine) => {
  const { spec } = parseSpec(
    clusterFile({ lines: ['controlPlaneEndpoint: api.test:6443', 'loadBalancer: { type: external }'] }),
  );
  const resolving = (addresses: string[]) => ({ facts: { endpoint: { resolved: { 'api.test': addresses } } } });
  const machines = { cp1: resolving(['127.0.1.1']), w1: resolving(elsewhere) };
  expect(endpointMachineOf(spec, { machines } as unknown as Observation)).toBe(machine);
});

it('lists each obstacle once, with the code of the first, and hides no interruption', async () => {
  const fail = (code: QuorateError['code']) => () => Promise.reject(new QuorateError(code, code, { hint: 'fix' }));
  const nested = () => checkAll([fail('KUBEADM_UNFIT'), fail('VIP_TAKEN')]);
  await expect(checkAll([fail('VIP_TAKEN'), nested])).rejects.toMatchObject({
    code: 'VIP_TAKEN',
    message: '2 obstacles:\n1. VIP_TAKEN\n2. KUBEADM_UNFIT',
    hint: '1. fix\n2. fix',
  });
  await expect(checkAll([nested, fail('ABORTED')])).rejects.toMatchObject({ code: 'ABORTED' });
});
