// The answer to the main question: does this cluster survive the next failure?

import { toleranceCaveats } from '../../../cluster/failover/describe.ts';
import type { Situation } from '../../../cluster/findings/finding.ts';
import { describePendingJoins } from '../../../cluster/view/pending-joins.ts';
import { poweredOffText } from '../../../cluster/view/powered-off.ts';
import { describeUnknownQuorum } from '../../../cluster/view/unknown-quorum.ts';
import { age, count } from '../../../core/terminal/format.ts';
import type { ClusterState } from '../../monitor/picture.ts';

/** good: nothing is down. warning: something is, or the next failure stops writes. bad: it is not seen to serve. */
export type Tone = 'good' | 'warning' | 'bad' | 'unknown';

export interface HealthVerdict {
  readonly tone: Tone;
  readonly headline: string;
  readonly detail: string;
  /** The most urgent command; absent if nothing is wrong. */
  readonly way?: Pick<Situation, 'title' | 'command' | 'does'>;
}

export function verdictOf(picture: ClusterState): HealthVerdict {
  const { status } = picture;
  const way = gravestFault(picture);
  const { tone, headline, detail } = words(status);
  const trouble = tone === 'good' ? troubleOf(picture) : undefined;
  const about = { tone: trouble === undefined ? tone : 'warning', ...(way && { way }) } as const;
  if (status.run?.state === 'running' && way === undefined)
    return {
      ...about,
      headline: 'A change is in progress',
      detail: status.run.isWhole ? `${headline}.` : `${headline}. ${detail}`,
    };
  return { ...about, headline: trouble === undefined ? headline : `${headline}, but ${trouble}`, detail };
}

/** A fault that has healed does not count. */
export const gravestFault = ({ situations }: ClusterState): ClusterState['situations'][number] | undefined =>
  situations.find(({ severity }) => severity !== 'past');

/** The verdict of a picture that is not current. It advises nothing. */
export function lastVerdictOf(picture: ClusterState, ageMs: number, why: string): HealthVerdict {
  const detail = `${formatSentence(why)} The last verdict was: ${verdictOf(picture).headline}.`;
  return { tone: 'unknown', headline: `Unknown: last seen ${age(ageMs)} ago`, detail };
}

/** Why a cluster that survives a failure is not green. */
function troubleOf(picture: ClusterState): string | undefined {
  const { status, assessment, unlisted = [], alerts = [] } = picture;
  const down = [
    ...status.machines.filter(({ state, node }) => state !== 'running' || node === 'NotReady' || node === 'absent'),
    ...unlisted.filter(({ ready }) => !ready),
  ];
  if (down.length > 0) return down.length === 1 ? `${down[0]?.name} is down` : `${down.length} machines are down`;
  if (assessment?.isDown) return 'a workload is down';
  if (isRunLeft(picture)) return 'a run was interrupted';
  if (gravestFault(picture) || status.warnings.length > 0) return 'something has failed';
  if (status.notes.some(({ severity }) => severity === 'blocked')) return 'a workload is blocked';
  if (alerts.some(({ state, severity }) => state === 'firing' && severity === 'critical')) return 'an alert fires';
  return status.undecided === undefined ? undefined : 'a check is undecided';
}

/** A lock can outlive all that its run has left, and a mark can outlive the lock. */
function isRunLeft({ situations, status }: ClusterState): boolean {
  const isNamed = ({ id }: { readonly id: string }) => id === 'run-interrupted';
  return situations.some(isNamed) || (status.run?.state === 'interrupted' && status.notes.some(isNamed));
}

function words({ quorum, failover, endpoint, machines }: ClusterState['status']): Omit<HealthVerdict, 'way'> {
  const off = poweredOffText(machines);
  if (off !== undefined)
    return { tone: 'bad', headline: capitalised(off.headline), detail: formatSentence(off.detail) };
  if (quorum.isUnknown)
    return { tone: 'bad', headline: 'Quorum unknown', detail: formatSentence(describeUnknownQuorum(quorum)) };
  const { voters, up, needed, survives, designed } = quorum;
  const have = `${up} of ${count(voters, 'etcd voter')} up, ${needed} needed.`;
  if (survives < 0) {
    return {
      tone: 'bad',
      headline: 'Quorum lost',
      detail: `${have} Writes are refused; pods on the workers keep running.`,
    };
  }
  if (!endpoint.ready) {
    const why = endpoint.detail === undefined ? '' : ` (${endpoint.detail})`;
    return {
      tone: 'bad',
      headline: 'The API is unreachable',
      detail: `${endpoint.url} is unreachable${why}. etcd has its quorum: ${have}`,
    };
  }
  const caveats = failover === undefined ? [] : toleranceCaveats(failover);
  if (caveats.length > 0) {
    const failures = survives === 0 ? 'no failure' : count(survives, 'more failure');
    return {
      tone: survives > 0 && failover?.verified ? 'good' : 'warning',
      headline: `${failover?.verified ? 'Survives' : 'May survive'} ${failures}`,
      detail: [have, ...caveats.map(formatSentence)].join(' '),
    };
  }
  const whole = survives === designed ? '' : ` With all voters up, the cluster survives ${designed}.`;
  if (survives > 0) {
    return { tone: 'good', headline: `Survives ${count(survives, 'more failure')}`, detail: `${have}${whole}` };
  }
  const toCome = describePendingJoins(voters, machines);
  const why = whole || (toCome === undefined ? ' Three voters survive one failure.' : ` ${toCome}.`);
  return { tone: 'warning', headline: 'Survives no failure', detail: `${have} The next failure stops writes.${why}` };
}

/** One etcd voter. */
export interface VoterSlot {
  readonly isUp: boolean;
  /** Part of the quorum; the others may fail. */
  readonly isNeeded: boolean;
}

/** Voters that are up come first. */
export function voterSlots({ voters, up, needed }: ClusterState['status']['quorum']): readonly VoterSlot[] {
  return Array.from({ length: voters }, (_, index) => ({ isUp: index < up, isNeeded: index < needed }));
}

/** Capitalises the first word, unless it is a name such as etcd. */
export function capitalised(text: string): string {
  const [first = ''] = text.split(' ', 1);
  const isWord = /^[a-z]+$/.test(first) && first !== 'etcd' && first !== 'quorate';
  return isWord ? first.charAt(0).toUpperCase() + text.slice(1) : text;
}

export function formatSentence(text: string): string {
  return `${capitalised(text)}${/[.?!]$/.test(text) ? '' : '.'}`;
}
