// Deployments of one pod that prefers a node, so that a lost node has a known share.
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';

export const isAtHome = ({ metadata, spec }: V1Pod): boolean => metadata?.labels?.home === spec?.nodeName;

/** In the namespace default, with the label `app: home`. */
export function deploymentAt(home: string, container: object, volumes: readonly object[] = []): object {
  const preference = { matchFields: [{ key: 'metadata.name', operator: 'In', values: [home] }] };
  const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } };
  const labels = { app: 'home', home };
  const template = { metadata: { labels }, spec: { affinity, volumes, containers: [{ name: 'main', ...container }] } };
  const spec = { selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: home, namespace: 'default' }, spec };
}
