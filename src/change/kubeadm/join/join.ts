// Joins the new machines of cluster.yaml with kubeadm.

import { hasBackends } from '../../../cluster/failover/owners-endpoint.ts';
import { endpointMachineOf } from '../../../cluster/failover/topology.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { isJoining, isMember, isWorkerToPromote } from '../../../cluster/view/kubeadm-joins.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf, QuorateError, toQuorateError } from '../../../core/errors.ts';
import { sleep } from '../../../core/time/wait.ts';
import { apiPortOf } from '../../../node/facts/layout.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../../spec/types.ts';
import { type JoinStage, joinSteps } from '../../lifecycle/join.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { STAGED_KUBEADM } from '../apt.ts';
import { readKubeadmConfig } from '../config.ts';
import { joiningMachines, modelFor, refuseBrokenJoins } from '../machines.ts';
import { installSoftware, planSoftware, programVersion } from '../node-software.ts';
import { stageSoftware } from '../upgrade-software.ts';
import { checkJoins, refuseTwoMembers } from './check-joins.ts';
import { finishJoins, joinEtcd, prepareHost, startNode } from './join-steps.ts';
import { backendAdvice } from './owners-balancer.ts';
import { describeOwnersPods, ownersPods } from './owners-pods.ts';
import { wasNode } from './promotion.ts';
import { isUntainted, type Join } from './run-join.ts';
import { failJoin } from './undo-join.ts';

/** A lost connection is no reason to undo a join. */
const CONNECT_ATTEMPTS = 4;
const RETRY_PAUSE_MS = 3_000;

/** All hosts get their software before the first one joins. */
const installOnNewHosts: Phase = {
  id: 'install-kubernetes',
  title: 'Install Kubernetes on new machines',
  needs: 'cluster',
  precheck: checkJoins,
  plan: (spec, observed) => {
    refuseBrokenJoins(spec, observed);
    const machines = joiningMachines(spec, observed);
    if (machines.some(({ role }) => role === 'control-plane') && spec.endpoint.isDirect) {
      throw new QuorateError('KUBEADM_UNFIT', 'a control plane can only join a cluster that has an endpoint', {
        hint: 'set spec.controlPlaneEndpoint to a free address in cluster.yaml',
      });
    }
    refuseTwoMembers(spec, observed, machines);
    return machines.map((machine) => ({
      id: `${machine.name}/software`,
      lane: machine.name,
      machine: machine.name,
      title: isWorkerToPromote(spec, observed, machine)
        ? 'keep its software, its pods and its volumes'
        : 'install kubeadm, the kubelet and the runtime as the other nodes have them',
      why: whyOf(observed, machine),
      run: (ctx, tools) => install(ctx, tools, observed, machine),
    }));
  },
};

async function install(ctx: Context, tools: Toolbox, observed: Observed, machine: MachineSpec): Promise<void> {
  const { fleet } = tools;
  const facts = observed.machines[machine.name]?.facts;
  if (facts === undefined || isMember(observed, machine.name)) return;
  const { model, kubeadm, version } = await joinOf(ctx, tools, observed, machine);
  if (!isJoining(facts))
    await installSoftware(ctx, fleet, machine.name, model, await planSoftware(ctx, fleet, machine.name, facts, model));
  if (kubeadm === STAGED_KUBEADM) await stageSoftware(ctx, tools, machine.name, model.facts.layout, version);
}

const joinControlPlanes: Phase = {
  id: 'kubeadm-join-control-planes',
  title: 'Join control planes with kubeadm',
  needs: 'cluster',
  plan: (spec, observed) => {
    const machines = joiningMachines(spec, observed).filter(({ role }) => role === 'control-plane');
    if (machines.length === 0) return [];
    refuseTwoMembers(spec, observed, machines);
    const view = clusterView(spec, observed);
    const port = apiPortOf(
      controlPlanes(spec)
        .map(({ name }) => view.machine(name).facts?.layout)
        .find((one) => one?.apiServer),
    );
    const backends = hasBackends(spec, observed) ? machines : [];
    const advice = backendAdvice(spec, backends, port, endpointMachineOf(spec, observed));
    const stage = (id: string, work: Stage): JoinStage => ({
      id,
      why: (machine) => whyOf(observed, machine),
      run: (ctx, tools, machine) => runOrUndo(ctx, tools, observed, machine, work),
    });
    return joinSteps(spec, observed, machines, {
      prepare: { ...stage('prepare', prepareHost), title: "copy keys and files, and run kubeadm's checks" },
      member: stage('member', joinEtcd),
      start: stage('start', startNode),
      finish: {
        ...finishStep(observed, machines, SERIAL_LANE),
        explain: async () => [...(advice ? [{ warning: advice }] : []), ...describeOwnersPods(spec, observed)],
      },
    });
  },
};

const joinWorkers: Phase = {
  id: 'kubeadm-join-workers',
  title: 'Join workers with kubeadm',
  needs: 'cluster',
  plan: (spec: ClusterSpec, observed) =>
    joiningMachines(spec, observed)
      .filter(({ role }) => role === 'worker')
      .flatMap((machine): Step[] => [
        {
          id: `${machine.name}/join`,
          lane: machine.name,
          machine: machine.name,
          title: 'join with kubeadm',
          why: whyOf(observed, machine),
          run: (ctx, tools) => runOrUndo(ctx, tools, observed, machine, joinWorker),
        },
        finishStep(observed, [machine], machine.name),
      ]),
};

export const JOIN_PHASES: readonly Phase[] = [installOnNewHosts, joinControlPlanes, joinWorkers];

function whyOf(observed: Observed, { name }: MachineSpec): string {
  if (isMember(observed, name)) return 'a worker so far';
  return isJoining(observed.machines[name]?.facts) ? 'its join was interrupted' : 'not a node yet';
}

type Stage = (ctx: Context, tools: Toolbox, join: Join) => Promise<void>;

const joinWorker: Stage = async (ctx, tools, join) => {
  await prepareHost(ctx, tools, join);
  await startNode(ctx, tools, join);
};

function finishStep(observed: Observed, machines: readonly MachineSpec[], lane: string): Step {
  const names = machines.map(({ name }) => name).join(', ');
  return {
    id: `${names}/finish`,
    lane,
    title: `complete the join of ${names}`,
    why: 'until then a failure undoes it',
    run: async (ctx, tools) =>
      finishJoins(
        ctx,
        tools,
        observed,
        await Promise.all(machines.map((machine) => joinOf(ctx, tools, observed, machine))),
      ),
  };
}

/** Throws JOIN_FAILED. */
async function runOrUndo(
  ctx: Context,
  tools: Toolbox,
  observed: Observed,
  machine: MachineSpec,
  stage: Stage,
): Promise<void> {
  const join = await joinOf(ctx, tools, observed, machine);
  const host = tools.fleet.machine(machine.name);
  const kubelet = observed.machines[machine.name]?.facts?.layout.programs.kubelet?.path;
  for (let attempt = 1; ; attempt++) {
    try {
      return await stage(ctx, tools, { ...join, kubelet: await programVersion(ctx, host, kubelet) });
    } catch (error) {
      // The next run resumes an interrupted join.
      if (ctx.signal.aborted) throw error;
      if (toQuorateError(error).family !== 'connect' || attempt >= CONNECT_ATTEMPTS)
        throw await failJoin(ctx, tools, join, error);
      ctx.emit('note', { text: `retrying: ${messageOf(error)}` });
      await sleep(RETRY_PAUSE_MS, ctx);
    }
  }
}

async function joinOf(ctx: Context, tools: Toolbox, observed: Observed, machine: MachineSpec): Promise<Join> {
  const { cluster } = await readKubeadmConfig(await tools.kube(ctx));
  const model = modelFor(tools.fleet.spec, observed, machine, cluster.kubernetesVersion);
  const facts = observed.machines[machine.name]?.facts;
  const installed = facts?.layout.programs.kubeadm?.path ?? 'kubeadm';
  return {
    machine,
    model,
    version: cluster.kubernetesVersion,
    isPromotion: isMember(observed, machine.name) || (await wasNode(ctx, tools.fleet.machine(machine.name), facts)),
    device: facts?.interface,
    pods: ownersPods(tools.fleet.spec, observed).all,
    // A held worker has an older kubeadm, and only one of the cluster's version may join it.
    kubeadm: model.version === cluster.kubernetesVersion ? installed : STAGED_KUBEADM,
    apiVersion: cluster.apiVersion,
    isUntainted: isUntainted(observed.kube?.nodes ?? [], model.machine.name),
  };
}
