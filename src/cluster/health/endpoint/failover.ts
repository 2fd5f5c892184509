// Whether the control plane would fail over, and what is in the way.

import { count } from '../../../core/terminal/format.ts';
import { isOurs } from '../../../spec/owners.ts';
import { toleranceCaveats } from '../../failover/describe.ts';
import { describePath } from '../../failover/outage.ts';
import { type Tolerance, toleranceOf } from '../../failover/tolerance.ts';
import { canProbe, topologyOf } from '../../failover/topology.ts';
import { type Condition, notApplicable, ok, unknown } from '../../findings/condition.ts';
import { broken, type Finding, failing, type SituationRule } from '../../findings/finding.ts';
import { faultyStandbys } from './standbys.ts';

/** Other conditions report an outage that has begun. */
function failuresOf({ risks: all, paths }: Tolerance): readonly Finding[] {
  const risks = all.filter(({ byDesign, machines }) => !byDesign && machines.length > 0);
  const blocked = paths.filter(({ state }) => state === 'blocked');
  if (risks.length === 0) return blocked.map((path) => failing('failover', describePath(path), [path.from, path.to]));
  // A risk names the machines that the cluster depends on, not those that are broken.
  const machines = [...new Set(blocked.flatMap(({ from, to }) => [from, to]))];
  const subject = risks.every(({ stops }) => stops === 'endpoint') ? 'endpoint' : undefined;
  return toleranceCaveats({ risks, paths, verified: true }).map((text) =>
    failing('failover', text, machines, { subject }),
  );
}

export const failoverWorks: Condition = {
  id: 'failover',
  title: 'the control plane can fail over',
  inspects: 'paths',
  find: (spec, observed) => {
    const isProbed = observed.inspection?.paths !== undefined;
    // A run waits without these probes, and must not wait for a standby that it has stopped.
    const standbys = faultyStandbys(spec, observed).map(
      (one): Finding => (isProbed ? { ...one, fails: 'failover', detail: `${one.title} (${one.command})` } : one),
    );
    const risks = isProbed ? failuresOf(toleranceOf(spec, observed)) : [];
    return [...risks, ...blockedFailoverPaths(spec, observed), ...standbys];
  },
  summarize: (spec, observed) => {
    const tolerance = toleranceOf(spec, observed);
    const caveats = toleranceCaveats(tolerance).join('; ');
    if (!tolerance.verified)
      return tolerance.paths.some((path) => canProbe(spec, path)) ? unknown(caveats) : notApplicable(caveats);
    const { balancers, vipHolders } = topologyOf(spec, observed);
    if (tolerance.survives > 0 && !isOurs(spec, 'balancer') && balancers.length === 0 && vipHolders.length > 0)
      return notApplicable(
        `etcd can; ${vipHolders[0]} holds the endpoint's address, and what would move it is unknown`,
      );
    if (tolerance.survives > 0) return ok(`survives ${count(tolerance.survives, 'more failure')}`);
    return notApplicable(caveats || 'etcd has no vote to spare');
  },
};

const blockedFailoverPaths: SituationRule = (spec, observed) => {
  const tolerance = toleranceOf(spec, observed);
  const blocked = tolerance.paths.filter(({ state }) => state === 'blocked');
  const ends = blocked.flatMap(({ from, to }) => [to, from]);
  const share = (name: string) => ends.filter((end) => end === name).length;
  const all = [...new Set(ends)].sort((a, b) => share(b) - share(a));
  // The command needs a login.
  const names = all.filter((name) => observed.machines[name]?.facts);
  if (names.length === 0) return [];
  const ports = new Set(
    blocked.map(({ port }) => (port === undefined ? 'VRRP (IP protocol 112)' : `TCP port ${port}`)),
  );
  const isVrrpBlocked = blocked.some(({ port }) => port === undefined);
  const what = [...ports].join(' and ');
  return [
    {
      id: 'node-cut-off',
      kind: 'inspect',
      title: `${what} ${ports.size === 1 ? 'is' : 'are'} blocked between ${all.toSorted().join(' and ')}`,
      found: failuresOf(tolerance).map(({ title }) => title),
      breaks: isVrrpBlocked ? 'vip' : undefined,
      covers: broken('failover'),
      where: names,
      does: `shows the firewall of each; allow ${what} on each of these machines, and in the network between them`,
      command: `quorate machine exec ${names.join(',')} -- nft list ruleset`,
    },
  ];
};
