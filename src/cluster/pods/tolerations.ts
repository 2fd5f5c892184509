import type { Taint } from '../../spec/types.ts';
import type { V1Pod, V1Toleration } from '../kube/api-types.ts';

/** True if a pod does not tolerate one of these NoExecute taints, or tolerates it only for a while. */
export function isEvictedByTaints({ spec }: V1Pod, taints: readonly Taint[]): boolean {
  return taints.some(
    (taint) => taint.effect === 'NoExecute' && !spec?.tolerations?.some((toleration) => tolerates(toleration, taint)),
  );
}

/** k8s.io/component-helpers scheduling/corev1/helpers.go, and core/v1/toleration.go, ToleratesTaint. */
function tolerates({ key, operator, value, effect, tolerationSeconds }: V1Toleration, taint: Taint): boolean {
  if (tolerationSeconds !== undefined) return false;
  if (effect && effect !== taint.effect) return false;
  if (key && key !== taint.key) return false;
  return operator === 'Exists' || (Boolean(key) && (value ?? '') === (taint.value ?? ''));
}
