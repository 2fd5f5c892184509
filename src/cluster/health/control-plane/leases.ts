// A scheduler or controller manager that has no leader.

import { ifPresent, isPresent } from '../../../core/reading.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { kubectl } from '../../admission/admission-fix.ts';
import { repairWith } from '../../advice/next-step.ts';
import { apiUnavailable, type Condition, ok } from '../../findings/condition.ts';
import { broken, type Finding, failing, type SituationRule } from '../../findings/finding.ts';
import { COMPONENT_LEASES } from '../../kube/elections.ts';
import { foreignHolder, staleLeases } from '../../observe/lease-holders.ts';
import type { Observation } from '../../observed.ts';

export const leasesHeld: Condition = {
  id: 'leases',
  needsKubeOnly: true,
  title: 'scheduler and controller-manager have a leader',
  find: (spec, observed) => {
    const { kube } = observed;
    if (!isPresent(kube)) return apiUnavailable('leases', kube);
    const failures = Object.entries({ ...abandonedLeases(observed), ...staleLeases(observed) }).map(
      ([subject, why]) => {
        const holder = kube.leases[subject]?.holder;
        return failing('leases', why, holder ? [holder] : [], { subject });
      },
    );
    return [...failures, ...inactiveComponents(spec, observed), ...leaseNotes(spec, observed)];
  },
  summarize: (_spec, { kube }) =>
    ok(COMPONENT_LEASES.map((name) => `${name}: ${ifPresent(kube)?.leases[name]?.holder}`).join(', ')),
};

/** After its holder exits, a lease looks held until it expires, although there is no leader. */
function abandonedLeases({ kube, machines }: Observation): Readonly<Record<string, string>> {
  const abandoned = COMPONENT_LEASES.flatMap((name): [string, string][] => {
    const lease = ifPresent(kube)?.leases[name];
    const facts = lease && machines[lease.holder]?.facts;
    if (!lease || !facts) return [];
    const isAlive = (facts.startedMs?.[name] ?? Number.POSITIVE_INFINITY) <= lease.renewedMs;
    return isAlive ? [] : [[name, `the leading ${name} on ${lease.holder} has exited`]];
  });
  return Object.fromEntries(abandoned);
}

/** It may be meant to replace the cluster's own, so this is no failure while it renews the lease. */
function leaseNotes(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  return COMPONENT_LEASES.flatMap((name): Finding[] => {
    const holder = foreignHolder(spec, observed, name);
    if (holder === undefined) return [];
    const title = `${holder} holds the Lease ${name}, so the cluster's own ${name} does nothing`;
    const command = `quorate kubectl -n kube-system describe lease ${name}`;
    return [
      {
        id: 'lease-taken',
        severity: 'risk',
        title,
        command,
        kind: 'inspect',
        more: 'docs/runbooks/no-leader-elected.md',
      },
    ];
  });
}

/** A component that crashes, or whose RBAC permissions were removed. */
const inactiveComponents: SituationRule = (spec, observed) => {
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
        covers: broken('leases', undefined, component),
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
      covers: broken('leases', undefined, component),
      where: server.machine,
      log: { pod: component },
      kind: 'inspect',
      does: 'shows why leader election fails; deleted RBAC permissions are restored when an API server restarts',
      command: `quorate machine logs ${server.machine} --component ${component}`,
    },
  ];
};
