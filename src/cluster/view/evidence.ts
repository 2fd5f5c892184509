// Advice that gives up a member, a machine or data needs evidence that the thing itself is broken. Silence is none:
// a timeout between two machines is first a fault of the path. Pure.
import type { ClusterSpec } from '../../spec/types.ts';
import { inspectWith, type NextStep } from '../advice/next-step.ts';
import type { MemberView } from '../etcd/member-view.ts';
import type { Observation } from '../observed.ts';
import { clusterView } from './view.ts';

/** What advice would give up. `error`: the last one in its log. */
export type Loss =
  | { readonly what: 'member'; readonly machine: string; readonly error?: string }
  /** With its disk. `error`: of a component that fails on it. */
  | { readonly what: 'machine'; readonly machine: string; readonly error?: string }
  | { readonly what: 'unlisted-member'; readonly member: MemberView };

const NETWORK_ERROR =
  /time(d )?out|deadline exceeded|no route to|unreachable|connection (refused|reset)|no such host|stopped posting/i;
/** These say nothing against the data, and a new member would meet them too. */
const HOST_ERROR = /no space left|permission denied|read-only file|too many open|cannot allocate|already in use/i;
/** How bbolt reports a damaged file. etcd and containerd both use it. */
const BOLT_DAMAGE =
  /page expected to be|invalid database|checksum error|freepages: failed|already freed|invalid (freelist page|page type)|file size too small|unexpected type\/flags/i;
const ETCD_DAMAGE =
  /(crc|checksum) mismatch|data inconsistency|failed to (recover v3 backend|find database snapshot|(open|read) WAL)|raft log corrupted|wal: (file not found|max entry|slice bounds)/i;

export const isNetworkError = (error: string): boolean => NETWORK_ERROR.test(error);

export const isHostError = (error: string): boolean => HOST_ERROR.test(error);

export const isDamagedDatabase = (error: string): boolean => BOLT_DAMAGE.test(error) && !HOST_ERROR.test(error);

/** For an error of etcd. */
export function namesDamagedData(error: string): boolean {
  return (BOLT_DAMAGE.test(error) || ETCD_DAMAGE.test(error)) && !HOST_ERROR.test(error) && !NETWORK_ERROR.test(error);
}

/** What shows that the thing itself is broken, after its name: `has lost its data`. */
export function evidenceOf(spec: ClusterSpec, observed: Observation, loss: Loss): string | undefined {
  if (loss.what === 'unlisted-member') {
    // The user gave it up by removing its machine from cluster.yaml.
    const { machine, status } = loss.member;
    return machine === undefined && status === undefined ? 'is no machine of the cluster' : undefined;
  }
  const { state, facts, member } = clusterView(spec, observed).machine(loss.machine);
  if (state === 'absent') return 'does not exist';
  if (facts === undefined) return undefined;
  const error = loss.error !== undefined && !NETWORK_ERROR.test(loss.error) ? loss.error : undefined;
  if (loss.what === 'machine') return error === undefined ? undefined : 'has a component that fails by itself';
  if (member?.alarms.includes('CORRUPT')) return 'has data that differs from the other members (alarm CORRUPT)';
  if (!facts.hasEtcdData) return 'has lost its data';
  if (member?.isLearner) return 'has no vote, and only a partial copy of the data';
  if (observed.damagedMembers?.includes(loss.machine)) return 'has damaged data';
  if (error === undefined) return undefined;
  // Any panic counts against one member, because the others run the same binary.
  const isPanic = error.startsWith('panic: ') && !HOST_ERROR.test(error);
  return isPanic || namesDamagedData(error) ? 'has damaged data' : undefined;
}

/** What shows that an unreachable machine still runs. */
export function signOfLife(spec: ClusterSpec, observed: Observation, machine: string): string | undefined {
  const { node, member } = clusterView(spec, observed).machine(machine);
  return member?.status ? 'its etcd member responds' : node?.ready ? 'its node is Ready' : undefined;
}

export const FIND_MACHINE: NextStep = inspectWith(
  'quorate doctor',
  'shows why the connection fails; check its power, its network, and its address in cluster.yaml',
);

/**
 * `step` if each loss is proven, and otherwise `instead`. Only a person can know that a silent machine is gone for
 * good, so `instead` then names the step with that condition.
 */
export function ifProven(
  spec: ClusterSpec,
  observed: Observation,
  losses: readonly Loss[],
  step: NextStep,
  instead: NextStep,
): NextStep {
  const unproven = losses.filter((loss) => evidenceOf(spec, observed, loss) === undefined);
  if (unproven.length === 0) return step;
  const silent = unproven.flatMap((loss) =>
    'machine' in loss && !observed.machines[loss.machine]?.facts && !signOfLife(spec, observed, loss.machine)
      ? loss.machine
      : [],
  );
  if (silent.length < unproven.length || step.kind !== 'repair') return instead;
  const condition = `Only if ${silent.join(' and ')} will never come back with ${silent.length > 1 ? 'their disks' : 'its disk'}`;
  return { ...instead, does: `${instead.does}. ${condition}: ${step.command} ${step.does}` };
}
