// What must hold after every step. It is asked of etcd and of the network, not of quorate.
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';

/** Kubernetes creates this object once in a history, with a random UID. Silent if the member does not serve. */
const ORIGIN = `etcdctl --dial-timeout=1s --command-timeout=3s get /registry/namespaces/kube-system --consistency=s -w json 2>/dev/null |
  jq -r '.kvs[0].value // "none"'`;

export async function readOrigin(cluster: Cluster, machine: string): Promise<string> {
  return (await cluster.on(machine, ORIGIN)).stdout.trim();
}

/** No member serves data that began elsewhere. */
export async function expectOneHistory(cluster: Cluster, origin: string): Promise<void> {
  const { planes } = cluster.shape;
  const origins = await Promise.all(planes.map((name) => readOrigin(cluster, name)));
  const strays = planes.filter((_name, index) => origins[index] !== '' && origins[index] !== origin);
  expect(strays, 'split brain: these members serve another etcd history').toEqual([]);
}

interface Hash {
  readonly HashKV: { readonly hash: number; readonly compact_revision: number };
}

/** All members list the machines of cluster.yaml, and have the same data. */
export async function expectMembersAgree(cluster: Cluster, attempts = 5): Promise<void> {
  const { planes } = cluster.shape;
  const list = "etcdctl member list --consistency=s -w json | jq -r '.members[].name' | sort";
  const lists = await Promise.all(planes.map((name) => cluster.mustOn(name, list)));
  expect(lists).toEqual(planes.map(() => planes.join('\n')));
  const hashes = `revision=$(etcdctl get / -w json | jq .header.revision)
sleep 1
etcdctl endpoint hashkv --cluster --rev "$revision" -w json`;
  const { exitCode, stdout, stderr } = await cluster.on(planes[0] ?? '', hashes);
  // The API server may have compacted that revision, and hashes are comparable only after the same compaction.
  const found = exitCode === 0 ? (JSON.parse(stdout) as Hash[]).map(({ HashKV }) => HashKV) : [];
  const isComparable = new Set(found.map((one) => one.compact_revision)).size === 1;
  if (!isComparable && attempts > 1) return expectMembersAgree(cluster, attempts - 1);
  expect(new Set(found.map(({ hash }) => hash)).size, `the members have the same data ${stderr}`).toBe(1);
}

/** CoreDNS through its Service. */
const USE_SERVICE = 'curl --silent --fail --max-time 5 --output /dev/null http://10.43.0.10:9153/metrics';

async function withoutService(cluster: Cluster, machines: readonly string[]): Promise<readonly string[]> {
  const results = await Promise.all(machines.map((name) => cluster.on(name, USE_SERVICE)));
  return machines.filter((_name, index) => results[index]?.exitCode !== 0);
}

/** A node counts as cut off if it fails both before and after `health`: the cluster may recover in between. */
export async function expectTruthfulHealth(cluster: Cluster): Promise<boolean> {
  const before = await withoutService(cluster, cluster.machines);
  const isHealthy = (await cluster.run('health')).exitCode === 0;
  if (isHealthy) expect(await withoutService(cluster, before), 'healthy, but these nodes reach no Service').toEqual([]);
  return isHealthy;
}
