import { manifestCopies, moveCopies } from '../../cluster/health/layers/static-pods.ts';
import { STATIC_PODS } from '../../machines/log.ts';
import { isOurs } from '../../spec/owners.ts';
import { type MachineCheck, type MachineProblem, reachableMachines } from './types.ts';

/** A copy can win over the manifest that a change writes. In adopted clusters, upgrades check that themselves. */
export const manifestsCheck: MachineCheck = {
  id: 'machine-manifests',
  title: 'each static pod has one manifest',
  find: (input) =>
    reachableMachines(input).flatMap(({ machine: { name }, facts, isNew }): MachineProblem[] => {
      const copies = manifestCopies(facts);
      if (isNew || copies.length === 0) return [];
      const pods = STATIC_PODS.filter((pod) => facts.layout.components[pod]?.copies);
      return [
        {
          machine: name,
          state: isOurs(input.spec, 'control-plane') ? 'failed' : 'warning',
          what: `has ${copies.join(', ')}, which the kubelet may run instead of the real manifest`,
          fix: `run: ${pods.map((pod) => moveCopies(name, pod).command).join(' && ')}`,
        },
      ];
    }),
};
