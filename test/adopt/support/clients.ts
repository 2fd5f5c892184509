// Where the parts of an adopted cluster connect to, and what is left to do.
import type { PlanReport } from '../../../src/change/engine/plan.ts';
import type { Cluster } from './owned-cluster.ts';

export const planned = async ({ run }: Cluster) => (JSON.parse(await run('plan', '-o', 'json')) as PlanReport).changes;

export const serverOf = async ({ hosts }: Cluster, host: string, file = 'kubelet.conf') =>
  (await hosts.run(host, `sed -n 's|^ *server: https://||p' /etc/kubernetes/${file}`)).trim();

export async function dnsNodes({ kubectl }: Cluster, host = 'cp1'): Promise<Set<string>> {
  const nodes = await kubectl("-n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{..nodeName}'", host);
  return new Set(nodes.trim().split(' '));
}

export async function members({ run }: Cluster): Promise<readonly string[]> {
  return [...new Set((await run('etcd', 'members')).match(/\bcp\d\b/g))].sort();
}
