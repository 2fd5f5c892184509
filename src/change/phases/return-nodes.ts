import { fencedBootOf } from '../../cluster/kube/fence.ts';
import { findByName } from '../../core/per-object.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS, EXCLUDED_FOR_REBOOT } from '../../node/node-labels.ts';
import { unfenceNode } from '../machine/fence-node.ts';
import { returnNode } from '../machine/out-of-service.ts';
import type { Phase, Step } from '../step.ts';

/** Ends what `node fence` and an interrupted `machine reboot` have left on nodes whose machines run. */
export const returnNodes: Phase = {
  id: 'return-nodes',
  title: 'Return nodes to service',
  needs: ['kube'],
  needsRunningCluster: true,
  plan: (spec, { kube, machines }) =>
    spec.machines.flatMap(({ name }): Step[] => {
      const node = findByName(kube?.nodes, name);
      const { facts } = machines[name] ?? {};
      if (node === undefined || facts === undefined) return [];
      const about = { lane: name, machine: name };
      const unfence: Step = {
        ...about,
        id: `${name}/unfence`,
        title: 'remove the out-of-service taint',
        why: 'it has booted since it was fenced',
        run: (ctx, tools) => unfenceNode(ctx, tools, name),
      };
      const include: Step = {
        ...about,
        id: `${name}/return`,
        title: 'uncordon the node, and return it to the load balancers of Services',
        why: 'left over from an interrupted reboot',
        run: (ctx, tools) => returnNode(ctx, tools, name),
      };
      return [
        ...([undefined, facts.bootId].includes(fencedBootOf(node)) ? [] : [unfence]),
        ...(node.labels[EXCLUDE_FROM_LOAD_BALANCERS] === EXCLUDED_FOR_REBOOT ? [include] : []),
      ];
    }),
};
