// The answer to the main question: does this cluster survive the next failure?

import { toleranceCaveats } from '../../../cluster/failover/describe.ts';
import type { Situation } from '../../../cluster/findings/finding.ts';
import { describePendingJoins } from '../../../cluster/view/pending-joins.ts';
import { poweredOffText } from '../../../cluster/view/powered-off.ts';
import { count } from '../../../core/terminal/format.ts';
import type { ClusterState } from '../../monitor/picture.ts';

/** warning: the next failure stops writes. bad: the cluster does not serve. */
export type Tone = 'good' | 'warning' | 'bad';

export interface HealthVerdict {
  readonly tone: Tone;
  readonly headline: string;
  readonly detail: string;
  /** The most urgent command; absent if nothing is wrong. */
  readonly way?: Pick<Situation, 'title' | 'command' | 'does'>;
}

export function verdictOf({ status, situations }: ClusterState): HealthVerdict {
  const [gravest] = situations;
  return {
    ...words(status),
    ...(gravest === undefined ? {} : { way: gravest }),
  };
}

function words({ quorum, failover, endpoint, machines }: ClusterState['status']): Omit<HealthVerdict, 'way'> {
  const off = poweredOffText(machines);
  if (off !== undefined)
    return { tone: 'bad', headline: capitalised(off.headline), detail: formatSentence(off.detail) };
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
  const isWord = /^[a-z]+$/.test(first) && first !== 'etcd';
  return isWord ? first.charAt(0).toUpperCase() + text.slice(1) : text;
}

export function formatSentence(text: string): string {
  return `${capitalised(text)}${/[.?!]$/.test(text) ? '' : '.'}`;
}
