// What a shutdown of the whole cluster deletes, and what would keep the cluster from starting again.
import { recordCluster } from '../../../assess/collect/record.ts';
import { buildModel } from '../../../assess/model/build.ts';
import type { Remedy } from '../../../assess/model/effects.ts';
import { simulateColdStart } from '../../../assess/model/failures/cold-start.ts';
import type { Recording } from '../../../assess/recording.ts';
import { listWebhooks } from '../../../cluster/admission/webhooks.ts';
import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { hasEnded, livePods, podName } from '../../../cluster/pods/pods.ts';
import type { Context } from '../../../core/context.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { abbreviateNames, shellJoin } from '../../../core/text.ts';

/** Only reads. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function warnOfConsequences(ctx: Context, kube: KubeClient): Promise<void> {
  const warn = (texts: readonly string[]): void => {
    for (const text of escapeControlCharacters(texts)) ctx.emit('warning', { text });
  };
  const [pods, webhooks] = await Promise.all([livePods(kube), listWebhooks(kube)]);
  warn(deletedData(pods));
  if (webhooks.some(({ failurePolicy }) => failurePolicy !== 'Ignore'))
    warn(coldStartObstacles(await recordCluster(ctx, async () => kube)));
}

/** Leaves out the scratch directories of kube-system. */
export function deletedData(pods: readonly V1Pod[]): readonly string[] {
  const running = pods.filter((pod) => pod.spec?.nodeName && !hasEnded(pod));
  const usersOf = (kind: 'emptyDir' | 'ephemeral'): readonly string[] =>
    running
      .filter(({ metadata }) => kind === 'ephemeral' || metadata?.namespace !== 'kube-system')
      .flatMap((pod) => {
        const names = (pod.spec?.volumes ?? []).filter((volume) => volume[kind]).map(({ name }) => name);
        return names.length === 0 ? [] : `${podName(pod)} (${names.join(', ')})`;
      });
  return (['emptyDir', 'ephemeral'] as const).flatMap((kind) => {
    const users = usersOf(kind);
    return users.length === 0 ? [] : `the shutdown deletes the data in ${kind} volumes: ${abbreviateNames(users)}`;
  });
}

/** The webhooks that `quorate assess` finds in the way of a cold start, and their fixes. */
export function coldStartObstacles(recording: Recording): readonly string[] {
  const { effects } = simulateColdStart(buildModel(recording));
  const unseen = effects.filter(({ cause }) => cause === 'not-seen');
  const blocked = effects.filter(({ cause }) => cause === 'webhook-deadlock');
  const texts = [
    ...unseen.map(({ why }) => `whether the cluster starts again is unknown: ${why}`),
    ...[...Map.groupBy(blocked, ({ why }) => why)].map(([why, same]) => {
      const names = new Set(same.map(({ subject }) => `${subject.namespace}/${subject.name}`));
      const verb = same.some(({ outcome }) => outcome === 'stays-down') ? 'will' : 'may';
      return `${abbreviateNames([...names])} ${verb} not start again: ${why}`;
    }),
    ...blocked.flatMap(({ remedies }) => remedies.map(describeFix)),
  ];
  return [...new Set(texts)];
}

function describeFix({ title, patch, draft, note }: Remedy): string {
  const change = patch ?? draft;
  if (change === undefined) return title;
  const { kind, name } = change.target;
  const command = shellJoin([
    'quorate',
    'kubectl',
    'patch',
    kind.toLowerCase(),
    name,
    '-p',
    JSON.stringify(change.body),
  ]);
  return `${title}, before or after the shutdown. ${note === undefined ? '' : `${note} `}Run: ${command}`;
}
