import { fencedBootOf } from '../../cluster/fencing/fence.ts';
import { findByName } from '../../core/per-object.ts';
import { awaitApplications } from '../applications/recovery.ts';
import { unfenceNode } from '../fencing/fence-node.ts';
import { leftoverSteps } from '../lifecycle/roll.ts';
import type { Phase, Step } from '../plan/step.ts';
import { backendOf } from './backends.ts';

/** Before any other machine goes: a cordoned control plane counts as planned down. */
export const returnMachines: Phase = {
  id: 'return-machines',
  title: 'Return machines to service',
  isImplied: 'follow-up',
  needs: 'best-effort',
  needsRunningCluster: true,
  plan: (spec, observed) => leftoverSteps(spec, observed, backendOf(spec)),
};

/** Ends what `node fence` has left on nodes whose machines run. */
export const returnNodes: Phase = {
  id: 'return-nodes',
  title: 'Return nodes to service',
  needs: 'api',
  needsRunningCluster: true,
  plan: (spec, { kube, machines }) =>
    spec.machines.flatMap(({ name }): Step[] => {
      const node = findByName(kube?.nodes, name);
      const { facts } = machines[name] ?? {};
      if (node === undefined || facts === undefined || [undefined, facts.bootId].includes(fencedBootOf(node)))
        return [];
      return [
        {
          id: `${name}/unfence`,
          lane: name,
          machine: name,
          title: 'remove the out-of-service taint',
          why: 'it has booted since it was fenced',
          run: (ctx, tools) => unfenceNode(ctx, tools, name),
        },
      ];
    }),
};

/** For a replaced machine, and for a run that was stopped while it waited after its last machine. */
export const awaitRecovery: Phase = {
  id: 'await-applications',
  title: 'Wait for applications',
  isImplied: 'follow-up',
  needs: 'api',
  needsRunningCluster: true,
  plan: (_spec, { kube }) =>
    (kube?.awaited ?? []).map((name) => ({
      id: `${name}/applications`,
      lane: name,
      machine: name,
      title: 'wait until its applications have recovered',
      why: 'it was out of service',
      run: (ctx, tools) => awaitApplications(ctx, tools, name),
    })),
};
