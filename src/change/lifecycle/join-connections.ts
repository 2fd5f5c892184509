// The last check before etcd grows. Until then, quorate's own firewall hides whether the new members get through.
import { probeConnections } from '../../cluster/connections/probe.ts';
import { hasOtherEtcdPort, requiredConnections } from '../../cluster/connections/required.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { rulesOf } from '../plan/modes.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** etcd promotes a learner that reaches only the leader. Throws ETCD_QUORUM_AT_RISK; a repair gets a warning. */
export async function requireEtcdConnections(
  ctx: Context,
  { fleet, run }: Pick<Toolbox, 'fleet' | 'run'>,
  observed: Observation,
  learners: readonly MachineSpec[],
): Promise<void> {
  const members = etcdMachines(fleet.spec).filter(({ name }) => observed.machines[name]?.facts !== undefined);
  const between = requiredConnections(fleet.spec);
  const connections = members
    .flatMap((from) => members.flatMap((to) => between(from, to)))
    .filter((one) => !hasOtherEtcdPort(observed, one))
    .filter(
      ({ kind, from, to }) => kind === 'etcd' && learners.some(({ name }) => [from.name, to.name].includes(name)),
    );
  const probes = await probeConnections(ctx, fleet, connections);
  for (const name of new Set(probes.flatMap(({ state, from }) => (state === 'unchecked' ? from.name : []))))
    ctx.emit('warning', { text: `not checked: whether ${name} reaches the other etcd members` });
  const blocked = probes.filter(({ state }) => state === 'blocked');
  if (blocked.length === 0) return;
  const text = blocked.map(({ from, to, port }) => `${from.name} does not reach port ${port} of ${to.name}`).join(', ');
  const ports = [...new Set(blocked.map(({ port }) => port))].join(', ');
  const fix = `allow TCP port ${ports} between ${members.map(({ address }) => address).join(', ')} in the firewalls`;
  const { voters } = clusterView(fleet.spec, observed).votes;
  // An even number is a replacement or a join that is half done.
  if (!rulesOf(run).expectsHealth || voters.length % 2 === 0 || voters.some(({ up }) => !up))
    return ctx.emit('warning', { text: `${text}; ${fix}` });
  throw new QuorateError('ETCD_QUORUM_AT_RISK', `no etcd member was added: ${text}`, {
    hint: `${fix}; then run: quorate up`,
  });
}
