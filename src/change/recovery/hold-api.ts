// A recovery may lose writes, and nobody can tell which. So the API stays down until newer pods have stopped.

import type { Observation } from '../../cluster/observed.ts';
import { readRevision } from '../../cluster/pods/reconcile.ts';
import { waitFor } from '../../core/time/wait.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { killProgram } from '../machine/processes.ts';
import { type Phase, type RepairPhase, SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Rewind } from './rewind/gate.ts';
import { etcdPrefixIn, readFromMembers } from './rewind/older-api.ts';
import { confirmAttachments, detachMovedPhase, forgetRevisionsSteps, stopNewerPodsPhase } from './rewind/phases.ts';

/** An API server reads all objects into its caches first. */
const API_DEADLINE_MS = 600_000;

export interface HeldApi {
  /** Before etcd changes. */
  readonly stopSteps: RepairPhase['plan'];
  /** Once the remaining members have a leader. It ends with a running API. */
  readonly rewind: readonly Phase[];
  readonly afterNodes: readonly Phase[];
  readonly atEnd: Phase;
}

/** `members`: those whose data counts. `leaving`: the machines whose control planes the recovery stops for good. */
export function holdApi(
  { source, members, without }: Pick<Rewind, 'source' | 'members' | 'without'>,
  { machines }: Observation,
  leaving: readonly string[],
): HeldApi {
  const apiServer = Object.values(machines)
    .map(({ facts }) => facts?.layout.components['kube-apiserver'])
    .find(Boolean);
  const prefix = etcdPrefixIn(apiServer);
  const rewind: Rewind = {
    source,
    members,
    without,
    read: (ctx, hosts) => readFromMembers(ctx, hosts, prefix, 'l'),
    preview: (ctx, hosts) => readFromMembers(ctx, hosts, prefix, 's'),
  };
  const resume: Phase = {
    id: 'resume-nodes',
    title: 'Restart the node components',
    plan: (spec, observed) => forgetRevisionsSteps(spec, observed).filter(({ lane }) => !without?.includes(lane)),
  };
  return {
    stopSteps: (spec, observed) => serversOf(spec, observed, leaving).map(stopStep),
    rewind: [
      stopNewerPodsPhase(rewind),
      {
        id: 'start-api-servers',
        title: 'Start the API servers',
        plan: (spec, observed) => [...serversOf(spec, observed, leaving).map(startStep), AWAIT_API],
      },
    ],
    afterNodes: [resume, detachMovedPhase(rewind)],
    atEnd: confirmAttachments,
  };
}

interface Server {
  readonly name: string;
  readonly hasKubelet: boolean;
  /** Of an API server that is no static pod. */
  readonly unit?: string;
}

function serversOf(spec: ClusterSpec, { machines }: Observation, leaving: readonly string[]): readonly Server[] {
  return controlPlanes(spec).flatMap(({ name }) => {
    const layout = machines[name]?.facts?.layout;
    if (layout === undefined || leaving.includes(name)) return [];
    return { name, hasKubelet: layout.node !== undefined, unit: layout.components['kube-apiserver']?.unit };
  });
}

const unitsOf = ({ hasKubelet, unit }: Server): readonly string[] => [hasKubelet ? 'kubelet' : [], unit ?? []].flat();

function stopStep(server: Server): Step {
  return {
    id: `${server.name}/stop-api`,
    lane: server.name,
    machine: server.name,
    title: 'stop its kubelet and its API server',
    why: 'no kubelet may act on an API that has lost writes',
    run: async (ctx, { fleet }) => {
      const host = fleet.machine(server.name);
      for (const unit of unitsOf(server)) await host.exec(ctx, ['systemctl', 'stop', unit], { timeoutMs: 120_000 });
      await killProgram(ctx, host, 'kube-apiserver');
    },
  };
}

function startStep(server: Server): Step {
  return {
    id: `${server.name}/start-api`,
    lane: server.name,
    machine: server.name,
    title: 'start its kubelet and its API server',
    why: 'the newer pods have stopped',
    run: async (ctx, { fleet }) => {
      for (const unit of unitsOf(server))
        await fleet.machine(server.name).exec(ctx, ['systemctl', 'start', '--no-block', unit]);
    },
  };
}

const AWAIT_API: Step = {
  id: 'api',
  lane: SERIAL_LANE,
  title: 'wait until the API responds',
  why: 'the next steps need it',
  run: (ctx, tools) =>
    waitFor(ctx, { condition: 'the API responds', deadlineMs: API_DEADLINE_MS, intervalMs: 500 }, async () => {
      await readRevision(await tools.kube(ctx));
      return true;
    }),
};
