// The result of `status`, `health` and `diagnose` when --timeout expires: what they know, and what they have not read.
import { type CheckedCondition, checked, evaluate, NOT_CHECKED, unknown } from '../../cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../cluster/health/health.ts';
import { refuseForeignCluster } from '../../cluster/machines/foreign.ts';
import { InspectionProgress, type ReadSoFar } from '../../cluster/observe/progress.ts';
import { stateOf } from '../../core/check.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { DeadlineError } from '../../core/errors.ts';
import { signOf } from '../../core/terminal/sign.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { firstLine } from '../../core/text.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Result, Session } from '../command.ts';
import { renderConditions } from '../screens/conditions.ts';

/** These hold whatever the late machines would have said. */
const SHOWN_EARLY = ['etcd-quorum', 'etcd-leader'];

export interface PartialReading extends ReadSoFar {
  readonly cluster: string;
  readonly conditions: readonly CheckedCondition[];
  readonly unread: readonly string[];
  /** What the command was waiting for, and its timeout. */
  readonly stopped: string;
}

export async function untilTimeout(
  { ctx, options }: Session,
  spec: ClusterSpec,
  whole: (progress?: InspectionProgress) => Promise<Result>,
  partial: (reading: PartialReading) => Result,
): Promise<Result> {
  if (options.timeoutMs === undefined) return whole();
  const progress = new InspectionProgress();
  const [outcome] = await Promise.allSettled([whole(progress)]);
  const { reason } = ctx.signal;
  // A result from after the deadline would take the reads that it has ended for failures.
  if (reason instanceof DeadlineError) return partial(partialReading(spec, progress.soFar, reason.message));
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

export function partialReading(spec: ClusterSpec, soFar: ReadSoFar, stopped: string): PartialReading {
  const { observed } = soFar;
  if (observed !== undefined) refuseForeignCluster(spec, observed);
  const conditions = observed ? evaluate(HEALTH_CONDITIONS, spec, observed) : earlyConditions(spec, soFar);
  return { ...soFar, cluster: spec.name, conditions, unread: unreadParts(spec, soFar), stopped };
}

function earlyConditions(spec: ClusterSpec, { early }: ReadSoFar): readonly CheckedCondition[] {
  const known = early === undefined ? [] : evaluate(HEALTH_CONDITIONS, spec, early);
  return HEALTH_CONDITIONS.filter(({ appliesTo }) => appliesTo?.(spec) ?? true).map(
    (condition) =>
      known.find(({ id, state }) => id === condition.id && state === 'ok' && SHOWN_EARLY.includes(id)) ??
      checked(condition, unknown(NOT_CHECKED)),
  );
}

function unreadParts(spec: ClusterSpec, { machines, early, observed, isInspected }: ReadSoFar): readonly string[] {
  const late = spec.machines.filter(({ name }) => !machines.some((one) => one.name === name));
  return [
    ...(observed ? [] : [...late.map(({ name }) => name), ...(early ? [] : ['etcd']), 'the API']),
    ...(isInspected ? [] : ['the network and add-ons']),
    'logs and host settings',
  ];
}

/** A failure that is known counts more than what is unknown. */
export function exitCodeOf({ conditions }: PartialReading): number {
  return conditions.some(({ state }) => state === 'failed') ? FAMILIES.kube : FAMILIES.incomplete;
}

export function renderPartialReading(reading: PartialReading, theme: Theme): string {
  const decided = reading.conditions.filter((one) => stateOf(one) !== 'unknown');
  const machines = reading.observed ? [] : reading.machines;
  const responding = machines.flatMap(({ name, facts }) => (facts ? name : []));
  const down = machines.filter(({ facts }) => facts === undefined);
  return [
    ...(responding.length === 0 ? [] : [`${signOf('ok', theme)} responded: ${responding.join(', ')}`]),
    ...down.map(
      ({ name, state, error }) => `${signOf('failed', theme)} ${name}: ${firstLine(error?.message ?? state)}`,
    ),
    ...(decided.length === 0 ? [] : [renderConditions(decided, theme)]),
    '',
    renderUnread(reading, theme),
  ].join('\n');
}

export function renderUnread({ cluster, unread, stopped }: PartialReading, { style }: Theme): string {
  return `${stopped}\n${style.yellow(`the check of cluster ${cluster} is incomplete; not read: ${unread.join(', ')}`)}`;
}
