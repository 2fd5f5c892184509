// How a machine leaves a kubeadm cluster. Only `reset` and `machine replace` get here, with the machine's name.
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { waitFor } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Layout } from '../../node/layout.ts';
import { UPGRADING_PATH } from '../../node/paths.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../../spec/types.ts';
import { beforeRetiring } from '../endpoint/retire.ts';
import { releaseMachine } from '../machine/release-machine.ts';
import { retireSteps } from '../machine/retire-steps.ts';
import { type Phase, SERIAL_LANE, type Step } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { keepDns, withDnsKept } from './drain.ts';
import { readFiles, writeFiles } from './host.ts';
import { isJoining, isMember } from './machines.ts';
import { resetNode } from './reset-node.ts';

/** Load balancers and kube-vip need seconds to notice a stopped API server. */
const ENDPOINT_DEADLINE_MS = 60_000;

export function retireKubeadmMachine(name: string, title: string, why: string): Phase {
  return {
    id: 'retire-machine',
    title,
    retires: name,
    needs: ['etcd', 'kube'],
    precheck: async (ctx, { fleet }, observed) => refuseLastKeys(ctx, fleet, observed, name),
    plan: (spec, observed) => {
      const machine = findByName(spec.machines, name);
      if (machine === undefined) return [];
      if (!isNode(machine))
        throw new QuorateError(
          'ADOPTED_CLUSTER',
          `${name} is no node: quorate leaves external etcd and load balancers to their owner`,
        );
      if (observed.kube === undefined)
        throw new QuorateError('API_UNREACHABLE', `${name} cannot leave the cluster: no API server is ready`, {
          hint: 'run: quorate recover',
        });
      const steps = retireSteps(spec, observed, machine, why).map((step) => adapted(spec, observed, machine, step));
      return [...beforeRetiring(spec, observed, machine, SERIAL_LANE), ...steps];
    },
  };
}

function adapted(spec: ClusterSpec, observed: Observed, machine: MachineSpec, step: Step): Step {
  const { name } = machine;
  const layout = observed.machines[name]?.facts?.layout;
  if (step.id === `${name}/drain`)
    return {
      ...step,
      explain: async (ctx, tools) => withDnsKept((await step.explain?.(ctx, tools)) ?? [], observed),
      run: (ctx, tools) => keepDns(ctx, tools, name).then(() => step.run(ctx, tools)),
    };
  if (step.id === `${name}/stop-api` && layout && observed.endpoint?.ready)
    return { ...step, run: (ctx, tools) => keepEndpoint(ctx, tools, name, layout, () => step.run(ctx, tools)) };
  if (step.id === `${name}/node` && layout) {
    // A running kubelet would register its Node again after a restart.
    const stop = ['sh', '-c', 'systemctl stop kubelet.service || true'];
    return {
      ...step,
      run: (ctx, tools) =>
        tools.fleet
          .machine(name)
          .exec(ctx, stop)
          .then(() => step.run(ctx, tools)),
    };
  }
  if (step.id !== `${name}/wipe`) return step;
  return {
    ...step,
    title: "delete its keys, its etcd data and the kubelet's state; packages stay",
    run: (ctx, { fleet }) => reset(ctx, fleet, spec, observed, machine),
  };
}

/** The owner's load balancer may know no other backend. Throws ENDPOINT_IN_USE after it has started the pods again. */
async function keepEndpoint(
  ctx: Context,
  tools: Toolbox,
  name: string,
  layout: Layout,
  stop: () => Promise<unknown>,
): Promise<void> {
  const host = tools.fleet.machine(name);
  const manifests = await readFiles(ctx, host, Object.values(layout.staticPods));
  await stop();
  const { authority } = tools.fleet.spec.endpoint;
  const condition = `the endpoint ${authority} works without ${name}`;
  try {
    await waitFor(ctx, { condition, deadlineMs: ENDPOINT_DEADLINE_MS, intervalMs: 1_000 }, async () => {
      const { endpoint } = await tools.observe(ctx, ['kube']);
      return endpoint?.ready === true || (endpoint?.detail ?? 'no response');
    });
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    await writeFiles(ctx, host, manifests);
    throw new QuorateError(
      'ENDPOINT_IN_USE',
      `the endpoint ${authority} does not work without ${name}, whose API server starts again`,
      {
        hint: `add the other control planes to the load balancer, or undo the drain: quorate node uncordon ${name}`,
      },
    );
  }
}

/** The files without which the cluster cannot sign certificates or decrypt its Secrets. */
function keysOf({ pkiDir, apiServer }: Layout): readonly string[] {
  const keys = ['ca.key', 'sa.key', 'front-proxy-ca.key', 'etcd/ca.key'].map((name) => `${pkiDir}/${name}`);
  return [...keys, ...(apiServer?.encryptionFile ? [apiServer.encryptionFile] : [])];
}

/** Of the machine's keys, those that no other control plane has with the same content. */
async function lastKeys(ctx: Context, fleet: Fleet, observed: Observed, name: string): Promise<readonly string[]> {
  const layout = observed.machines[name]?.facts?.layout;
  if (layout === undefined) return [];
  const read = (machine: string) => readFiles(ctx, fleet.machine(machine), keysOf(layout));
  const others = controlPlanes(fleet.spec).filter((other) => other.name !== name && isMember(observed, other.name));
  const [own = [], ...rest] = await Promise.all([name, ...others.map((other) => other.name)].map(read));
  return own.flatMap(({ path, content }) => (rest.flat().some((file) => file.content === content) ? [] : path));
}

/** Throws PKI_LAST_COPY. An encryption file is never deleted unless another machine has it. */
async function refuseLastKeys(ctx: Context, fleet: Fleet, observed: Observed, name: string): Promise<void> {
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
  observed: Observed,
  { name, role }: MachineSpec,
): Promise<void> {
  const { facts } = clusterView(spec, observed).machine(name);
  if (facts === undefined) {
    const text = `${name} is unreachable, so its disk was not wiped; once it is back, run: quorate reset ${name}`;
    return ctx.emit('warning', { text });
  }
  await refuseLastKeys(ctx, fleet, observed, name);
  const host = fleet.machine(name);
  const { layout } = facts;
  // A half-joined or half-reset machine has no manifest that names etcd's directory.
  const layouts = controlPlanes(spec).map((other) => observed.machines[other.name]?.facts?.layout);
  const member = layout.member ?? (role === 'control-plane' ? layouts.find((one) => one?.member)?.member : undefined);
  const last = await lastKeys(ctx, fleet, observed, name);
  const encryption = keysOf(layout).filter((path) => path === layout.apiServer?.encryptionFile && !last.includes(path));
  const more = [UPGRADING_PATH, ...(isJoining(facts) ? [] : encryption)];
  const kept = await resetNode(ctx, host, layout.programs.kubeadm?.path ?? '', { ...layout, member }, more);
  await releaseMachine(ctx, fleet, name);
  ctx.emit('machine.changed', { machine: name, state: 'wiped' });
  if (kept.length > 0)
    ctx.emit('note', { text: `${name} keeps files that are not kubeadm's: ${kept.slice(0, 5).join(', ')}` });
  const balancers = ['haproxy', 'keepalived', 'nginx'].filter((unit) => facts.units[`${unit}.service`]?.active);
  if (role === 'control-plane' && spec.loadBalancer.type === 'external') {
    const own = balancers.length === 0 ? '' : `, and stop ${balancers.join(' and ')} on it`;
    ctx.emit('warning', { text: `unless ${name} joins again, remove it from the load balancer's backends${own}` });
  }
}
