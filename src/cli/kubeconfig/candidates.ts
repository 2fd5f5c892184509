// What the Tab key offers for `quorate kubeconfig --for`, and other names that only the cluster knows.
import { openFleet } from '../../change/open/open-fleet.ts';
import { isSystemName, listAccess, listNamespaces, listRoles } from '../../cluster/kube/access/access.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { silentContext } from '../../core/context.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Candidate } from '../completion/candidates.ts';

/** Short, because users press Tab again when nothing appears. */
const RESPONSE_TIMEOUT_MS = 3000;

/** The built-in roles of every cluster (kubernetes.io, "Using RBAC Authorization"). */
const ROLES: readonly Candidate[] = [
  { word: 'view', help: 'read most objects, but no Secrets' },
  { word: 'edit', help: 'also change workloads, and read Secrets' },
  { word: 'admin', help: 'also grant roles in a namespace' },
  { word: 'cluster-admin', help: 'everything' },
];

const QUESTIONS = {
  roles: async (kube: KubeClient) => (await listRoles(kube)).filter((name) => !isSystemName(name)),
  namespaces: listNamespaces,
  people: async (kube: KubeClient) => (await listAccess(kube)).access.flatMap(({ user, id }) => [user, id]),
  services: listServices,
};

/** The Services that `drill run --watch` accepts. */
async function listServices(kube: KubeClient): Promise<string[]> {
  const { items } = await kube.list('Service');
  return items
    .filter(({ spec }) => spec?.clusterIP && spec.clusterIP !== 'None')
    .map(({ metadata }) => `service/${metadata?.namespace}/${metadata?.name}`);
}

/** Queries the cluster, unless the typed text is a prefix of a built-in role. */
export async function completionCandidates(
  wants: keyof typeof QUESTIONS,
  spec: ClusterSpec,
  current: string,
): Promise<Candidate[]> {
  const known = wants === 'roles' ? ROLES : [];
  if (current !== '' && known.some(({ word }) => word.startsWith(current))) return [...known];
  const ctx = { ...silentContext(), signal: timeoutSignal(RESPONSE_TIMEOUT_MS) };
  const ask = async () => await QUESTIONS[wants](await connectKube(ctx, openFleet(ctx, spec)));
  const found = new Set(await ask().catch(() => []));
  for (const { word } of known) found.delete(word);
  return [...known, ...[...found].map((word) => ({ word, help: '' }))];
}
