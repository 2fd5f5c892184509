// Clusters whose Secrets were encrypted by hand, which kubeadm's configuration does not know.
import { expect } from 'vitest';
import type { Cluster } from './owned-cluster.ts';
import { OWNERS_SECRET } from './shapes.ts';

export const secretOn = async ({ kubectl }: Cluster, host: string) =>
  atob(await kubectl(`get secret ${OWNERS_SECRET.name} -o jsonpath='{.data.value}'`, host));

export async function importsEncryption(cluster: Cluster, ...refusedCommand: readonly string[]): Promise<void> {
  const before = await cluster.processes();
  const { stderr } = await cluster.attempt(...refusedCommand, '--yes');
  expect(stderr).toContain('--encryption-provider-config is /etc/kubernetes/enc/secrets.yaml; kubeadm would drop it');
  expect(stderr).toContain('quorate import kubeadm');
  await cluster.run('import', 'kubeadm', '--yes');
  expect(await cluster.kubectl('-n kube-system get configmap kubeadm-config -o yaml')).toContain('encryption-provider');
  expect(await cluster.processes()).toEqual(before);
}
