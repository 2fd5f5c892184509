// A scheduler or controller manager that has no leader.

import { kubectl } from '../../cluster/admission/admission-fix.ts';
import { repairWith } from '../../cluster/advice/next-step.ts';
import { explainsAll } from '../../cluster/findings/explains.ts';
import type { SituationRule } from '../../cluster/findings/finding.ts';
import { foreignHolder, staleLeases } from '../../cluster/observe/lease-holders.ts';
import { isPresent } from '../../core/reading.ts';

/** A component that crashes, or whose RBAC permissions were removed. */
export const inactiveComponents: SituationRule = (spec, observed) => {
  const [first] = isPresent(observed.kube) ? Object.entries(staleLeases(observed)) : [];
  const server = observed.apiServers.find(({ ready }) => ready);
  if (first === undefined || server === undefined) return [];
  const [component, found] = first;
  const stranger = foreignHolder(spec, observed, component);
  if (stranger !== undefined)
    return [
      {
        id: 'no-leader-elected',
        title: `the Lease ${component} is held by ${stranger}, which is no control plane`,
        found: [found],
        explains: explainsAll(['leases'], component),
        ...repairWith(
          kubectl('-n', 'kube-system', 'delete', 'lease', component),
          'lets the control planes elect a leader; give that program a Lease of its own',
        ),
      },
    ];
  return [
    {
      id: 'no-leader-elected',
      title: `${component} has no leader`,
      found: [found],
      explains: explainsAll(['leases'], component),
      machine: server.machine,
      log: { pod: component },
      kind: 'inspect',
      does: 'shows why leader election fails; deleted RBAC permissions are restored when an API server restarts',
      command: `quorate machine logs ${server.machine} --component ${component}`,
    },
  ];
};
