// Warns before a higher Pod Security level: pods that run stay, but cannot be created again.

import { enforcedLevel, refusedPods } from '../../cluster/admission/pod-security.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { planWarning } from '../plan/warnings.ts';

/** Cached, because the result is the same for every control plane. */
const asked = memoizeByObject((kube: KubeClient) => memoizeByObject((spec: ClusterSpec) => refusedPods(kube, spec)));

export async function explainRefusals(
  ctx: Context,
  tools: Pick<Toolbox, 'kube'>,
  spec: ClusterSpec,
): Promise<readonly StepDetail[]> {
  const { level } = enforcedLevel(spec);
  if (level === 'privileged') return [];
  return await planWarning(
    `the pods that Pod Security level ${level} would refuse`,
    async () => asked(await tools.kube(ctx))(spec),
    (refused) => warningOf(level, refused),
  );
}

function warningOf(level: string, refused: Awaited<ReturnType<typeof refusedPods>>): string {
  return [
    `with Pod Security level ${level}, these running pods cannot be created again:`,
    ...refused.flatMap(({ namespace, pods }) => pods.map((pod) => `  ${namespace}: ${pod}`)),
    'change them, or allow everything in their namespace: ' +
      `quorate kubectl label namespace ${refused.map(({ namespace }) => namespace).join(' ')} pod-security.kubernetes.io/enforce=privileged`,
  ].join('\n');
}
