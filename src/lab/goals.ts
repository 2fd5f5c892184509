// Goals that several exercises have.
import {
  type CheckedCondition,
  type Condition,
  checked,
  failed,
  notApplicable,
  ok,
  resultOf,
} from '../cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../cluster/health/health.ts';
import { httpStatus } from '../cluster/kube/client.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { messageOf } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Goal, Inspection } from './exercise.ts';

export type CheckedGoal = CheckedCondition;

/** In order. Trials are skipped until everything before them is reached. */
export async function checkGoals(goals: readonly Goal[], inspection: Inspection): Promise<readonly CheckedGoal[]> {
  const all: CheckedGoal[] = [];
  for (const { id, title, isTrial, check } of goals) {
    const isOpen = isTrial !== true || all.every(({ state }) => state === 'ok');
    const result = isOpen ? await check(inspection) : notApplicable('tested once all goals above are reached');
    // After --timeout, every request fails.
    throwIfAborted(inspection.ctx);
    all.push(checked({ id, title }, result));
  }
  return all;
}

/** The conditions that three healthy control planes meet. */
const WHOLE = ['etcd-members', 'api-servers', 'endpoint', 'nodes'] as const;

/** Conditions of `quorate health`, without those about components that only quorate installs. */
export const CLUSTER_CONDITIONS: readonly Condition[] = HEALTH_CONDITIONS.filter(({ id }) =>
  (WHOLE as readonly string[]).includes(id),
);

/** All machines are part of the cluster, and clients reach it. */
export const HEALTHY_CLUSTER_GOALS: readonly Goal[] = CLUSTER_CONDITIONS.map((condition) => ({
  id: condition.id,
  title: condition.title,
  check: ({ spec, observed }) => resultOf(condition, spec, observed),
}));

/** A ConfigMap in the namespace default. Its UID shows that the cluster still has its data. */
export const ORDERS_CONFIG_MAP = 'orders';

/** A new cluster, or a new object with the same content, does not meet this goal. */
export const ordersPreserved: Goal = {
  id: 'data',
  title: `the ConfigMap ${ORDERS_CONFIG_MAP} is the original object`,
  check: async ({ ctx, fleet, notes }) => {
    try {
      const kube = await connectKube(ctx, fleet);
      const { metadata } = await kube.get('ConfigMap', { namespace: 'default', name: ORDERS_CONFIG_MAP });
      return metadata?.uid === notes[ORDERS_CONFIG_MAP]
        ? ok(`UID ${metadata?.uid}`)
        : failed('the ConfigMap was recreated');
    } catch (error) {
      throwIfAborted(ctx);
      return failed(httpStatus(error) === 404 ? 'the ConfigMap does not exist' : firstLine(messageOf(error)));
    }
  },
};
