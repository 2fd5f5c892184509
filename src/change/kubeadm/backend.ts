// The backend of an adopted cluster. Only `reset` and `machine replace` remove its machines, by name.
import { hasBackends, ownersEndpoint } from '../../cluster/failover/owners-endpoint.ts';
import { hasReadApi, type Observation, type Observed, requireApi } from '../../cluster/observed.ts';
import { isJoining, isMember } from '../../cluster/view/kubeadm-joins.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Layout } from '../../node/facts/layout.ts';
import { UPGRADING_ETCD_PATH, UPGRADING_PATH } from '../../node/paths.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../../spec/types.ts';
import { beforeRetiring } from '../endpoint/retire.ts';
import type { Backend } from '../lifecycle/backend.ts';
import { STOPPED_MANIFESTS } from '../lifecycle/stop-api.ts';
import { SERIAL_LANE } from '../plan/step.ts';
import { KUBELET_DIR, readFiles } from './host.ts';
import { isUpgrading } from './machines.ts';
import { releaseMachine } from './release-machine.ts';
import { resetNode } from './reset-node.ts';
import { pendingUpgrade } from './upgrade/machine.ts';

export const kubeadmBackend: Backend = {
  isChanging: isUpgrading,
  // kubeadm itself needs the API.
  changeOf: (spec, observed, machine) => (hasReadApi(observed) ? pendingUpgrade(spec, observed, machine) : undefined),
  beforeRetiring: (spec, observed, machine) => {
    refuseRemoval(machine);
    refuseLastHolder(spec, observed, machine);
    return beforeRetiring(spec, forRemoval(observed, machine.name), machine, SERIAL_LANE);
  },
  refuseLastKeys: (ctx, fleet, _spec, observed, { name }) => refuseLastKeys(ctx, fleet, observed, name),
  wipe: {
    title: "delete its keys, its etcd data and the kubelet's state; packages stay",
    deletes: (_fleet, facts) => [KUBELET_DIR, facts?.layout.node?.rootDir ?? KUBELET_DIR],
    run: reset,
  },
};

/** Throws ADOPTED_CLUSTER. */
function refuseRemoval(machine: MachineSpec): void {
  const { name } = machine;
  if (!isNode(machine))
    throw new QuorateError(
      'ADOPTED_CLUSTER',
      `${name} is no node: quorate leaves external etcd and load balancers to their owner`,
    );
}

/** Its pods go with it, and the endpoint with them. Throws API_SERVERS_AT_RISK. */
function refuseLastHolder(spec: ClusterSpec, observed: Observation, { name }: MachineSpec): void {
  const { machines = [], programs } = ownersEndpoint(spec, observed) ?? {};
  const [only, other] = machines.filter(({ isUp }) => isUp);
  if (only?.name !== name || other !== undefined || programs?.[0].kind !== 'pod' || machines.length < 2) return;
  const faults = machines.flatMap(({ faults }) => faults.map(({ text }) => `\n  ${text}`)).join('');
  throw new QuorateError('API_SERVERS_AT_RISK', `only ${name} can hold the virtual IP${faults}`, {
    hint: 'repair that first: quorate diagnose; then run the same command again',
  });
}

const forRemoval = (observed: Observation, name: string): Observed =>
  requireApi(observed, `${name} cannot leave the cluster`);

/** The files without which the cluster cannot sign certificates or decrypt its Secrets. */
function keysOf({ pkiDir, apiServer }: Layout): readonly string[] {
  const keys = ['ca.key', 'sa.key', 'front-proxy-ca.key', 'etcd/ca.key'].map((name) => `${pkiDir}/${name}`);
  return [...keys, ...(apiServer?.encryptionFile ? [apiServer.encryptionFile] : [])];
}

/** Of the machine's keys, those that no other control plane has with the same content. */
async function lastKeys(ctx: Context, fleet: Fleet, seen: Observation, name: string): Promise<readonly string[]> {
  const observed = forRemoval(seen, name);
  const layout = observed.machines[name]?.facts?.layout;
  if (layout === undefined) return [];
  const read = (machine: string) => readFiles(ctx, fleet.machine(machine), keysOf(layout));
  const others = controlPlanes(fleet.spec).filter((other) => other.name !== name && isMember(observed, other.name));
  const [own = [], ...rest] = await Promise.all([name, ...others.map((other) => other.name)].map(read));
  return own.flatMap(({ path, content }) => (rest.flat().some((file) => file.content === content) ? [] : path));
}

/** Throws PKI_LAST_COPY. An encryption file is never deleted unless another machine has it. */
async function refuseLastKeys(ctx: Context, fleet: Fleet, observed: Observation, name: string): Promise<void> {
  const paths = (await lastKeys(ctx, fleet, observed, name)).filter((path) => path.endsWith('.key'));
  if (paths.length === 0) return;
  throw new QuorateError('PKI_LAST_COPY', `no other reachable control plane has ${paths.join(', ')}`, {
    hint: 'start another control plane, or copy these files to one',
    data: { machine: name, paths },
  });
}

async function reset(
  ctx: Context,
  fleet: Fleet,
  spec: ClusterSpec,
  observed: Observation,
  { name, role }: MachineSpec,
): Promise<boolean> {
  const { facts } = clusterView(spec, observed).machine(name);
  if (facts === undefined) {
    const text = `${name} is unreachable, so its disk was not wiped; once it is back, run: quorate reset ${name}`;
    ctx.emit('warning', { text });
    return false;
  }
  const host = fleet.machine(name);
  const { layout } = facts;
  // A half-joined or half-reset machine has no manifest that names etcd's directory.
  const layouts = controlPlanes(spec).map((other) => observed.machines[other.name]?.facts?.layout);
  const member = layout.member ?? (role === 'control-plane' ? layouts.find((one) => one?.member)?.member : undefined);
  const last = await lastKeys(ctx, fleet, observed, name);
  const encryption = keysOf(layout).filter((path) => path === layout.apiServer?.encryptionFile && !last.includes(path));
  const more = [UPGRADING_PATH, UPGRADING_ETCD_PATH, ...STOPPED_MANIFESTS, ...(isJoining(facts) ? [] : encryption)];
  const kept = await resetNode(ctx, host, layout.programs.kubeadm?.path ?? '', { ...layout, member }, more);
  await releaseMachine(ctx, fleet, name);
  ctx.emit('machine.changed', { machine: name, state: 'wiped' });
  if (kept.length > 0)
    ctx.emit('note', { text: `${name} keeps files that are not kubeadm's: ${kept.slice(0, 5).join(', ')}` });
  const balancers = ['haproxy', 'keepalived', 'nginx'].filter((unit) => facts.units[`${unit}.service`]?.active);
  if (role === 'control-plane' && spec.loadBalancer.type === 'external' && hasBackends(spec, observed)) {
    const own = balancers.length === 0 ? '' : `, and stop ${balancers.join(' and ')} on it`;
    ctx.emit('warning', {
      text: `unless ${name} joins again, remove it from the load balancer's backends${own}`,
      isLeftUndone: true,
    });
  }
  return true;
}
