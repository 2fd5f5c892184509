// Whether kubeadm would write what runs, which joins and upgrades need.

import { compareWithKubeadm, describeDifference } from '../change/kubeadm/compare.ts';
import type { Comparison } from '../change/kubeadm/comparison.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { observe } from '../cluster/observe/observe.ts';
import { hasReadApi, whyUnread } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { count } from '../core/terminal/format.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { hasLevel } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type AdoptionFinding, fault, unknown } from './finding.ts';
import { caKeyPathOf } from './survey.ts';
import type { Survey } from './surveyed.ts';

const SHOWN_DIFFERENCES = 5;

/** Runs kubeadm in a temporary directory on each node. Throws only ABORTED. */
export async function kubeadmFindings(
  ctx: Context,
  survey: Survey,
  spec: ClusterSpec,
  options: DriverOptions,
): Promise<readonly AdoptionFinding[]> {
  if (!hasLevel(spec, 'manage') || survey.api?.kubeadm === undefined) return [];
  try {
    const fleet = openFleet(ctx, spec, options);
    const observed = await observe(ctx, fleet, { parts: ['kube'] });
    if (!hasReadApi(observed)) throw new Error(whyUnread(observed, 'api'));
    return comparisonFindings(survey, await compareWithKubeadm(ctx, fleet, observed, await connectKube(ctx, fleet)));
  } catch (error) {
    throwIfAborted(ctx);
    const text = `could not check whether kubeadm writes what runs: ${firstLine(messageOf(error))}`;
    return [unknown('kubeadm-unchecked', text, 'quorate import kubeadm')];
  }
}

export function comparisonFindings(
  { machines }: Survey,
  { differences, obstacles }: Comparison,
): readonly AdoptionFinding[] {
  // These have findings of their own.
  const paths = machines.flatMap(({ facts }) => (facts ? [caKeyPathOf(facts), ...facts.layout.strayManifests] : []));
  const others = obstacles.filter(({ path }) => path === undefined || !paths.includes(path));
  const shown = differences.slice(0, SHOWN_DIFFERENCES).map(describeDifference);
  const rest = differences.length - shown.length;
  const lines = [...shown, ...(rest > 0 ? [`${count(rest, 'more setting')} that kubeadm would change`] : [])];
  return [
    ...others.map((obstacle) => fault('kubeadm-refuses', firstLine(obstacle.text), obstacle.hint)),
    ...lines.map((text) => fault('kubeadm-differs', text, 'quorate import kubeadm')),
  ];
}
