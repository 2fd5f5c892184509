// The memory limits of the control plane's pods.
import { assignment } from '../../mistakes/fixes.ts';
import { formatPath, invalid, type SpecFinding } from '../../problem.ts';
import { parseQuantity } from '../../upstream/kinds.ts';
import type { SpecView } from '../view.ts';

/** An API server takes 400 MiB when idle, and etcd's response to a backup can take 750 MiB (etcd-keys.ts). */
const LEAST = { apiServer: '1Gi', etcd: '1Gi', controllerManager: '256Mi', scheduler: '256Mi' } as const;

export function* checkMemoryLimits({ spec }: SpecView): Iterable<SpecFinding> {
  for (const [section, least] of Object.entries(LEAST)) {
    const limit = spec[section as keyof typeof LEAST]?.memoryLimit;
    const bytes = parseQuantity(limit);
    if (bytes === undefined) continue;
    const path = ['spec', section, 'memoryLimit'];
    if (section === 'etcd' && spec.etcd?.topology === 'external') {
      const message = `${formatPath(path)} is only for stacked etcd: an external member may use all of its machine's memory`;
      yield invalid(path, message, 'leave it out', { at: 'key' });
    } else if (bytes < (parseQuantity(least) ?? 0)) {
      const message = `${formatPath(path)} ${limit} is less than ${least}: the kernel would kill the pod on every control plane`;
      yield invalid(path, message, `write: ${assignment(path, least)} or more, or leave it out`);
    }
  }
}
