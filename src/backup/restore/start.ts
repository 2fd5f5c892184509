// The last part of a restore: starts the API servers, restarts everything on nodes that has seen the old state, and
// checks that none of the old state is left.

import { isCurrent } from '../../change/endpoint/addresses.ts';
import { managedFilesStep } from '../../change/files/managed-files.ts';
import { fileGroupInput, startupFileGroup } from '../../change/files/node-groups.ts';
import { balancerSteps } from '../../change/load-balancers/load-balancers.ts';
import { nodeBalancerSteps } from '../../change/load-balancers/node-balancers.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import type { Toolbox } from '../../change/plan/toolbox.ts';
import { writeMarks } from '../../change/records/rewind-marks.ts';
import type { Learned } from '../../change/recovery/rewind/learned.ts';
import { forgetRevisionsSteps } from '../../change/recovery/rewind/phases.ts';
import { revisionStamp } from '../../change/recovery/rewind/revision.ts';
import { recordStageStep } from '../../change/upgrade/stage/record.ts';
import { databaseDeadlineMs } from '../../cluster/etcd/deadline.ts';
import { connectTo, readOperatorKubeconfig } from '../../cluster/kube/connect.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { probeEndpoint } from '../../cluster/kube/probe-endpoint.ts';
import { deleteNode } from '../../cluster/nodes/cordon.ts';
import { parseClusterConfiguration } from '../../cluster/observe/cluster-configuration.ts';
import { readKube } from '../../cluster/observe/read-kube.ts';
import type { Observation } from '../../cluster/observed.ts';
import {
  forceDeletePodsOn,
  type PodIdentity,
  readApiEndpoints,
  readPodIdentities,
  readRevision,
} from '../../cluster/pods/reconcile.ts';
import { unfinishedRewind } from '../../cluster/view/unfinished-rewind.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { waitFor } from '../../core/time/wait.ts';
import { recordAfterChange, recordObject } from '../../node/cluster-record.ts';
import { runScript } from '../../node/scripts/script.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { isOurs } from '../../spec/owners.ts';
import { controlPlanes, isNode, loadBalancers } from '../../spec/types.ts';
import { newRevision, type RestoreSource } from './fence.ts';
import podSandboxes from './pod-sandboxes.sh';
import { damagedRecordWarning } from './stage.ts';

/** Three API servers at once need half a minute on two cores. */
export const API_DEADLINE_MS = 240_000;

export function startApiServers({ meta, material }: RestoreSource): Phase {
  return {
    id: 'start-api-servers',
    title: 'Start the API servers',
    plan: (spec, observed) => [
      ...nodeBalancerSteps(spec, observed),
      ...loadBalancers(spec)
        .filter(({ role }) => role !== 'control-plane')
        .flatMap((machine) => balancerSteps(spec, observed, machine)),
      ...controlPlanes(spec).flatMap((machine) => {
        const input = fileGroupInput(spec, observed, machine);
        if (input === undefined) return [];
        const start = managedFilesStep(machine, input.facts, startupFileGroup(input));
        return [...balancerSteps(spec, observed, machine), ...start];
      }),
      {
        id: 'endpoint',
        lane: SERIAL_LANE,
        title: `wait until ${spec.endpoint.url} answers`,
        why: 'clients connect through this endpoint',
        run: async (ctx, { fleet }): Promise<Learned> => {
          const { url } = spec.endpoint;
          // API servers read all objects into their caches first.
          const deadlineMs = API_DEADLINE_MS + databaseDeadlineMs(meta.snapshotBytes);
          await waitFor(ctx, { condition: `${url} answers`, deadlineMs, intervalMs: 200 }, async () => {
            const probe = await probeEndpoint(ctx, fleet, material.cas.ca.certificate);
            return probe.ready ? true : (probe.detail ?? 'no answer');
          });
          return { apiReadyAtMs: Date.now() };
        },
      },
    ],
  };
}

const removeOldNodesStep = (observed: Observation): Step => ({
  id: 'stale-nodes',
  lane: SERIAL_LANE,
  title: 'remove nodes that are not in cluster.yaml',
  why: 'the backup still lists the old machines',
  run: (ctx, tools) => removeOldNodes(ctx, tools, observed),
});

export function resumeNodes(source: Pick<RestoreSource, 'meta'>): Phase {
  return {
    id: 'resume-nodes',
    title: 'Restart the node components',
    plan: (spec, observed, results = []) => [
      ...(isOurs(spec, 'host') ? [removeOldNodesStep(observed)] : []),
      ...(spec.stage?.isChosen ? [recordStageStep(spec, 'the backup may be from another stage of the upgrade')] : []),
      ...forgetRevisionsSteps(spec, observed, revisionStamp(newRevision(source, results))),
    ],
  };
}

/** Only nodes in the restored record: other nodes may have been joined manually. */
async function removeOldNodes(ctx: Context, { fleet, ...tools }: Toolbox, observed: Observation): Promise<Learned> {
  const kube = await tools.kube(ctx);
  const { record, unreadableRecord, nodes, clusterConfiguration } = await readKube(kube);
  if (unreadableRecord) ctx.emit('warning', { text: damagedRecordWarning(unreadableRecord), isLeftUndone: true });
  const named = new Set(fleet.spec.machines.map(({ name }) => name));
  const retired = (record?.machines ?? []).filter(({ name }) => !named.has(name));
  for (const { name } of retired) {
    if (!nodes.some((node) => node.name === name)) continue;
    await forceDeletePodsOn(kube, name);
    await deleteNode(kube, name);
    ctx.emit('note', { text: `removed the node ${name}, which is in the backup and not in cluster.yaml` });
  }
  const moved = fleet.spec.machines.filter(
    ({ name, address }) => (findByName(record?.machines, name)?.address ?? address) !== address,
  );
  const hasNewEndpoint = !isCurrent(fleet.spec, parseClusterConfiguration(clusterConfiguration).controlPlaneEndpoint);
  const mark = unfinishedRewind(observed);
  const found = mark?.moved ?? { movedMachines: moved.map(({ name }) => name), hasNewEndpoint };
  if (mark !== undefined && (moved.length > 0 || hasNewEndpoint))
    await writeMarks(ctx, fleet, observed, { ...mark, moved: found });
  // Update the record: the restored record would make quorate refuse changed addresses and roles.
  await applyObject(kube, recordObject(recordAfterChange(fleet.spec, record, retired)));
  return found;
}

/** Kubelets remove the sandboxes of stopped pods, and start the restored ones. */
const PODS_DEADLINE_MS = 240_000;
/**
 * API servers drop stale endpoints of other API servers after 15 s (k8s.io/kubernetes pkg/controlplane/reconcilers).
 */
const ENDPOINTS_DEADLINE_MS = 90_000;

export function verifyRestore(source: RestoreSource): Phase {
  const step = (id: string, title: string, run: Step['run']): Step => ({
    id,
    lane: SERIAL_LANE,
    title,
    why: 'nothing of the old state may be left',
    run,
  });
  return {
    id: 'prove-restore',
    title: 'Check the restored cluster',
    plan: (spec, observed, results = []) => {
      const nodes = spec.machines.filter(({ name, role }) => isNode({ role }) && observed.machines[name]?.facts);
      return [
        step('revision', 'check that every API server is above the old revisions', (ctx, tools) =>
          checkRevisions(ctx, tools, newRevision(source, results)),
        ),
        step('endpoints', 'check that the API lists exactly the API servers that run', checkEndpoints),
        step('pods', 'check that the API lists exactly the pods that run on the nodes', (ctx, tools) =>
          checkPods(
            ctx,
            tools,
            nodes.map(({ name }) => name),
          ),
        ),
      ];
    },
  };
}

async function checkRevisions(ctx: Context, { fleet }: Toolbox, least: number): Promise<void> {
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  const condition = `every API server answers at revision ${least} or above`;
  const isFinal = (error: unknown) => hasCode(error, 'RESTORE_UNPROVED');
  await waitFor(ctx, { condition, deadlineMs: ENDPOINTS_DEADLINE_MS, intervalMs: 500, isFinal }, async () => {
    for (const { name, address } of controlPlanes(fleet.spec)) {
      const kube = await connectTo(ctx, fleet, kubeconfig, { host: address, port: API_SERVER_PORT });
      const revision = await readRevision(kube);
      if (revision >= least) continue;
      const message = `the API server of ${name} answers from revision ${revision}, below ${least}`;
      throw new QuorateError('RESTORE_UNPROVED', message);
    }
    return true;
  });
}

async function checkEndpoints(ctx: Context, tools: Toolbox): Promise<void> {
  const wanted = controlPlanes(tools.fleet.spec)
    .map(({ address }) => address)
    .sort();
  const condition = `the endpoints of the API are ${wanted.join(', ')}`;
  await waitFor(ctx, { condition, deadlineMs: ENDPOINTS_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const found = await readApiEndpoints(await tools.kube(ctx));
    return found.join() === wanted.join() ? true : `the endpoints are ${found.join(', ') || 'none'}`;
  });
}

async function checkPods(ctx: Context, tools: Toolbox, nodes: readonly string[]): Promise<void> {
  const condition = 'the API lists exactly the pods that run';
  await waitFor(ctx, { condition, deadlineMs: PODS_DEADLINE_MS, intervalMs: 2_000 }, async () => {
    const pods = await readPodIdentities(await tools.kube(ctx));
    const problems = await Promise.all(
      nodes.map(async (node) => {
        const { stdout } = await runScript(ctx, tools.fleet.machine(node), podSandboxes, [], { timeoutMs: 30_000 });
        return podMismatches(node, pods, stdout.split('\n').filter(Boolean));
      }),
    );
    return problems.flat().length === 0 ? true : problems.flat().slice(0, 5).join('; ');
  });
}

/** The differences between the pods of a node in the API and the sandboxes (uids) that run there. */
export function podMismatches(
  node: string,
  pods: readonly PodIdentity[],
  sandboxes: readonly string[],
): readonly string[] {
  const own = pods.filter((pod) => pod.node === node);
  const known = new Set(own.map(({ uid }) => uid));
  const running = new Set(sandboxes);
  return [
    ...sandboxes.filter((uid) => !known.has(uid)).map((uid) => `${node} runs pod ${uid}, which the API does not list`),
    ...own
      .filter(({ uid, isRunning }) => isRunning && !running.has(uid))
      .map(({ name }) => `the API lists ${name} as running on ${node}, but the pod is not running`),
  ];
}
