// Without a quorum that can return, `up` would prepare the empty hosts, and then wait for the API until its deadline.
import { cannotElectWithout, readSurvivor } from '../../../cluster/etcd/survivors.ts';
import { evidenceOf } from '../../../cluster/view/evidence.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isUnread } from '../../../core/reading.ts';
import { etcdMachines } from '../../../spec/types.ts';
import type { OpenCluster } from '../../open/open-cluster.ts';
import type { Phase } from '../../plan/step.ts';
import { checkGuards } from './guard.ts';

/** Throws ETCD_MEMBER_LOST, or the error of a guard that knows why the data is missing. */
export async function refuseLostQuorum(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  phases: readonly Phase[],
): Promise<void> {
  const { spec } = fleet;
  if (!isUnread(observed.etcd) || !clusterView(spec, observed).hasFormed) return;
  const machines = etcdMachines(spec);
  const lost = machines.filter(({ name }) => evidenceOf(spec, observed, { what: 'member', machine: name }));
  if (lost.length === 0) return;
  const holders = machines.filter(({ name }) => observed.machines[name]?.facts?.hasEtcdData);
  const survivors = await Promise.all(holders.map(({ name }) => readSurvivor(ctx, fleet.machine(name))));
  const addresses = lost.map(({ address }) => address);
  // cluster.yaml may have machines that have never joined, so the survivors' member lists decide.
  if (!cannotElectWithout(survivors, addresses)) return;
  checkGuards('planning', { spec, observed, phases, mode: 'normal' });
  const names = lost.map(({ name }) => name);
  const text = `etcd's quorum cannot return: no etcd data is left on ${names.join(', ')}`;
  throw new QuorateError('ETCD_MEMBER_LOST', text, {
    hint: 'to get the command that recovers it: quorate diagnose',
    data: { machines: names },
  });
}
