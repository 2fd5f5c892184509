// Reads etcd for an observation: again during an election, and no longer than it takes to confirm a lost quorum.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isUnread, type Unread, unread } from '../../core/reading.ts';
import { prefetchIfLate } from '../../core/time/late.ts';
import { sleep } from '../../core/time/wait.ts';
import { type Fleet, withLeavingMachines } from '../../machines/fleet.ts';
import { etcdMachines } from '../../spec/types.ts';
import { lacksEtcdctl, readEtcd } from '../etcd/etcdctl.ts';
import { detectSplitBrain } from '../etcd/split.ts';
import { cannotElectWithout, confirmLostQuorum, readSurvivor } from '../etcd/survivors.ts';
import type { ObservedEtcd } from '../etcd/types.ts';
import type { Observation } from '../observed.ts';
import type { ReadAhead } from './read-ahead.ts';

/** An election takes a second or two. */
const ATTEMPTS = 3;
const PAUSE_MS = 1_500;

const NO_MEMBER = unread(new QuorateError('ETCD_UNAVAILABLE', 'no machine that answers has etcd data'));
const QUORUM_OFF = unread(new QuorateError('ETCD_UNAVAILABLE', 'etcd has no quorum: too many of its machines are off'));

export interface EtcdOptions {
  /** true: etcd is not asked again once its members confirm a lost quorum. A change gives them longer to recover. */
  readonly acceptsLostQuorum?: boolean;
  /** Readings that have started for this observation. Each is its first attempt. */
  readonly ahead?: ReadAhead;
}

/** Throws only ABORTED. */
export async function observeEtcd(
  ctx: Context,
  fleet: Fleet,
  machines: Observation['machines'],
  { acceptsLostQuorum, ahead }: EtcdOptions,
): Promise<ObservedEtcd | Unread> {
  const holders = etcdMachines(withLeavingMachines(fleet.spec, fleet.leaving)).flatMap(({ name }) => {
    const facts = machines[name]?.facts;
    return facts?.hasEtcdData ? [{ machine: fleet.machine(name), facts }] : [];
  });
  if (holders.length === 0) return NO_MEMBER;
  const carriers = holders.map(({ machine }) => machine);
  const isUp = holders.some(({ facts }) => facts.running.includes('etcd'));
  const off = fleet.machines.filter(({ name }) => machines[name]?.state === 'stopped').map(({ address }) => address);
  const askEachMember = () => Promise.all(carriers.map((machine) => readSurvivor(ctx, machine)));
  const mayBeOff = acceptsLostQuorum && off.length >= carriers.length;
  if (mayBeOff && cannotElectWithout(await askEachMember(), off)) return QUORUM_OFF;
  const isAsExpected = carriers.map(({ name }) => name).join() === ahead?.carriers.map(({ name }) => name).join();
  const readFirst = () => (isAsExpected ? ahead.etcd() : readEtcd(ctx, carriers, off, ahead?.etcdTimeouts));
  for (let attempt = 1; ; attempt++) {
    const etcd = await prefetchIfLate(attempt === 1 ? readFirst() : readEtcd(ctx, carriers, off), askEachMember)
      .then((first) => detectSplitBrain(ctx, first, holders))
      .catch(unread);
    // etcd is running, so it may be electing a leader. Retry before anything decides that it is down.
    if (!isUnread(etcd) || lacksEtcdctl(etcd) || !isUp || attempt >= ATTEMPTS) return etcd;
    // The request has waited for its timeout, which is longer than an election.
    if (acceptsLostQuorum && confirmLostQuorum(await askEachMember())) return etcd;
    await sleep(PAUSE_MS, ctx);
  }
}
