import { disarmAlarms } from '../../cluster/etcd/maintenance.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { API_SERVER_MANIFEST, ETCD_MANIFEST, MANIFESTS_DIR } from '../../node/paths.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { findHealthyVoter } from '../etcd/healthy-member.ts';
import { leaveEtcd } from '../lifecycle/retire.ts';
import { stopApi } from '../lifecycle/stop-api.ts';
import { explainEarlyStop } from '../load-balancers/external-balancer.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { stopEtcdMember } from './stop-member.ts';

/** Removes a working machine's etcd member; PHASES then join a new one. An interrupted run resumes here. */
export function replaceMember(name: string): Phase {
  return {
    id: 'replace-member',
    title: `Remove the etcd member on ${name}`,
    needs: 'best-effort',
    plan: (spec, observed) => {
      const machine = spec.machines.find((candidate) => candidate.name === name);
      return machine ? steps(spec, observed, machine) : [];
    },
  };
}

function steps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const { name } = machine;
  const { facts, member } = clusterView(spec, observed).machine(name);
  const about = { lane: SERIAL_LANE, machine: name, why: 'the etcd member is being replaced' } as const;
  // While the manifest exists, the kubelet may start the API server at any moment.
  const hasApi = facts?.files[API_SERVER_MANIFEST] !== undefined || facts?.running.includes('kube-apiserver') === true;
  const isLeft = facts?.hasEtcdData || facts?.running.includes('etcd') || facts?.files[ETCD_MANIFEST] !== undefined;
  const isStacked = machine.role === 'control-plane';
  return [
    ...(isStacked && hasApi
      ? [
          {
            ...about,
            id: `${name}/stop-api`,
            title: 'stop its API server, after clients have moved away',
            explain: (ctx, { fleet }) => explainEarlyStop(ctx, fleet, name),
            run: (ctx, tools) => stopApi(ctx, tools, name, 'delete'),
          } satisfies Step,
        ]
      : []),
    ...(member
      ? [
          {
            ...about,
            id: `${name}/leave-etcd`,
            title: `remove its member ${member.id} from etcd`,
            disruption: { machine: name, kind: 'remove' },
            run: (ctx, tools) => leave(ctx, tools, machine),
          } satisfies Step,
        ]
      : []),
    ...(member || isLeft || !isStacked
      ? [
          {
            ...about,
            id: `${name}/set-aside`,
            title: 'stop its etcd and move the data aside',
            run: (ctx, { fleet }) => stopEtcdMember(ctx, fleet.machine(name), 'set-aside'),
          } satisfies Step,
        ]
      : []),
  ];
}

async function leave(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  await leaveEtcd(ctx, tools, machine);
  await forgetAlarms(ctx, tools);
}

/**
 * A CORRUPT alarm outlives its member and blocks every request (etcd server/etcdserver/apply, applierV3Corrupt).
 * etcdctl clears all alarms at once, so nothing is cleared while another member has an alarm.
 */
async function forgetAlarms(ctx: Context, tools: Toolbox): Promise<void> {
  try {
    const { etcd, via } = await findHealthyVoter(ctx, tools);
    const { alarms } = clusterView(tools.fleet.spec, { etcd });
    if (alarms.length > 0 && alarms.every(({ member }) => member === undefined)) await disarmAlarms(ctx, via);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('warning', {
      text: `the alarms of the removed member could not be cleared: ${messageOf(error)}`,
      isLeftUndone: true,
    });
  }
}

/** The cluster as it will be without the member and its API server. */
export function withoutMember<O extends Observation>(spec: ClusterSpec, observed: O, name: string): O {
  const machine = spec.machines.find((candidate) => candidate.name === name);
  const seen = observed.machines[name];
  if (machine === undefined || seen?.facts === undefined) return observed;
  const { facts } = seen;
  const { member } = clusterView(spec, observed).machine(name);
  const isStacked = machine.role === 'control-plane';
  const files = Object.entries(facts.files).filter(([path]) => !isStacked || !path.startsWith(`${MANIFESTS_DIR}/`));
  const gone = {
    ...facts,
    files: Object.fromEntries(files),
    hasEtcdData: false,
    running: facts.running.filter((program) => program !== 'etcd' && !(isStacked && program === 'kube-apiserver')),
  };
  return {
    ...observed,
    machines: { ...observed.machines, [name]: { ...seen, facts: gone } },
    apiServers: observed.apiServers.map((server) =>
      isStacked && server.machine === name ? { ...server, ready: false } : server,
    ),
    ...(isPresent(observed.etcd)
      ? { etcd: { ...observed.etcd, members: observed.etcd.members.filter(({ id }) => id !== member?.id) } }
      : {}),
  };
}
