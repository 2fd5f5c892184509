// Which running pods a Pod Security level would reject. The API server lists them in a dry run of the namespace label.
import { mapLimit } from '../../core/concurrency.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { configuredPlugins } from '../../node/control-plane/api-server-config.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeClient } from '../kube/client.ts';
import { RESOURCES } from '../kube/kinds.ts';
import { mergePatch, objectPath } from '../kube/resources.ts';

const LABEL = 'pod-security.kubernetes.io/enforce';
/** Namespaces checked in parallel. */
const ASKED_AT_ONCE = 8;

/** The level that API servers enforce in namespaces without a label, and the exempt namespaces. */
interface Enforced {
  readonly level: string;
  readonly exempt: readonly string[];
}

interface PodSecurityConfiguration {
  readonly defaults?: { readonly enforce?: string };
  readonly exemptions?: { readonly namespaces?: readonly string[] };
}

export function enforcedLevel(spec: ClusterSpec): Enforced {
  const plugin = configuredPlugins(spec).find(({ name }) => name === 'PodSecurity');
  const { defaults, exemptions }: PodSecurityConfiguration = plugin?.configuration ?? {};
  return { level: defaults?.enforce || 'privileged', exempt: exemptions?.namespaces ?? [] };
}

/** Pods of one namespace, as the API server names them: `web-1 (and 2 other pods): host namespaces (…)`. */
interface RefusedPods {
  readonly namespace: string;
  readonly pods: readonly string[];
}

/**
 * Running pods that the level in cluster.yaml would reject if they were recreated. Changes nothing. Empty if the API
 * servers already enforce that level. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function refusedPods(kube: KubeClient, spec: ClusterSpec): Promise<readonly RefusedPods[]> {
  const { level, exempt } = enforcedLevel(spec);
  if (level === 'privileged') return [];
  const { items } = await kube.list('Namespace');
  const concerned = items.flatMap(({ metadata: { name = '', labels = {} } = {} }) =>
    exempt.includes(name) || LABEL in labels ? [] : [name],
  );
  const answers = await mapLimit(concerned, ASKED_AT_ONCE, async (namespace) => ({
    namespace,
    pods: await tryLevel(kube, namespace, level),
  }));
  return answers.filter(({ pods }) => pods.length > 0);
}

async function tryLevel(kube: KubeClient, name: string, level: string): Promise<readonly string[]> {
  const patch = {
    ...mergePatch({ metadata: { labels: { [LABEL]: level } } }),
    query: { dryRun: 'All' },
    isIdempotent: true,
  };
  let warnings: readonly string[];
  try {
    const { headers } = await kube.send(
      `try Pod Security in ${name}`,
      objectPath(RESOURCES.Namespace, { name }),
      patch,
    );
    warnings = parseWarningHeader(headers.warning);
  } catch (error) {
    // For example a webhook that rejects dry runs. The other namespaces can still be checked.
    if (!hasCode(error, 'KUBE_FAILED')) throw error;
    return [`cannot be checked: ${firstLine(messageOf(error))}`];
  }
  // The first warning only repeats the namespace. A namespace that is still exempt cannot be checked.
  return warnings
    .filter((text) => !text.startsWith('existing pods in namespace '))
    .map((text) =>
      text.includes(' is exempt from Pod Security') ? 'cannot be checked: the namespace is currently exempt' : text,
    );
}

/** `299 - "text", 299 - "text"` (RFC 7234, 5.5). */
export function parseWarningHeader(header = ''): readonly string[] {
  return [...header.matchAll(/\b299 \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) => text.replace(/\\(.)/g, '$1'));
}
