// Applications without a PodDisruptionBudget, and their clients: three etcd members on local volumes that are slow to
// start, and a web server with two replicas.
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { imageReference, requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../../src/artifacts/pull.ts';
import { serves } from '../../../src/change/applications/replicas.ts';
import { createKubeClient, type KubeClient } from '../../../src/cluster/kube/client.ts';
import { targetOf } from '../../../src/cluster/kube/credentials.ts';
import { applyObject } from '../../../src/cluster/kube/objects.ts';
import { silentContext } from '../../../src/core/context.ts';
import { workloadPod } from '../../../src/drills/probes/workload.ts';
import type { KubeObject } from '../../../src/node/object.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { mustRun } from '../cli.ts';
import { until } from '../wait.ts';
import { startRequests } from './retrying-client.ts';

export const NAMESPACE = 'ledger';
/** Longer than a reboot of a local machine, so that a run that does not wait takes a second member down. */
const START_SECONDS = 30;
const [ETCD_PORT, WEB_PORT] = [32_379, 32_080];

export interface LedgerSite {
  readonly kubeconfig: string;
  /** Whose images the nodes have. */
  readonly version: string;
  /** The three nodes of the members. */
  readonly nodes: readonly string[];
  /** Of all nodes. Clients use their NodePorts. */
  readonly addresses: readonly string[];
}

export const volumePath = (node: string): string => `/srv/ledger-${node}`;

/** Workers of a cluster that quorate built have no image of etcd. */
export async function loadEtcdImage(
  file: string,
  kubernetesVersion: string,
  machines: readonly string[],
): Promise<void> {
  const all = requiredArtifacts({ kubernetesVersion, networking: { cni: 'none' } });
  const [image] = await pullArtifacts(
    silentContext(),
    all.filter(({ kind, name }) => kind === 'image' && name === 'etcd'),
  );
  const load = ['ctr', '-n', 'k8s.io', 'images', 'import', '--local', '-'];
  for (const machine of machines)
    await mustRun(['machine', 'exec', '-f', file, machine, '--', ...load], { inputFile: image?.path });
}

const object = (apiVersion: string, kind: string, name: string, rest: object) =>
  ({ apiVersion, kind, metadata: { name, namespace: NAMESPACE }, ...rest }) as KubeObject;
const tolerations = ['node-role.kubernetes.io/control-plane', 'CriticalAddonsOnly'].map((key) => ({
  key,
  operator: 'Exists',
}));
const pods = (app: string, spec: object) => ({
  selector: { matchLabels: { app } },
  template: { metadata: { labels: { app } }, spec: { ...spec, tolerations } },
});

function database({ version, nodes }: LedgerSite): readonly KubeObject[] {
  const names = [0, 1, 2].map((index) => `ledger-${index}`);
  const command = [
    ...['etcd', '--name=$(POD)', '--data-dir=/data/etcd', '--heartbeat-interval=250', '--election-timeout=2500'],
    ...['--listen-client-urls=http://0.0.0.0:2379', '--advertise-client-urls=http://$(POD):2379'],
    ...['--listen-peer-urls=http://0.0.0.0:2380', '--initial-advertise-peer-urls=http://$(POD):2380'],
    `--initial-cluster=${names.map((name) => `${name}=http://${name}:2380`).join(',')}`,
  ];
  const containers = [
    // The kubelet starts the next container when this hook has returned.
    {
      name: 'slow',
      image: imageReference('pause', version),
      lifecycle: { postStart: { sleep: { seconds: START_SECONDS } } },
    },
    {
      ...{ name: 'etcd', image: imageReference('etcd', version), command },
      env: [{ name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
      readinessProbe: {
        httpGet: { path: '/readyz', port: 2379 },
        periodSeconds: 2,
        timeoutSeconds: 10,
        failureThreshold: 15,
      },
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
    },
  ];
  const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'ledger' };
  const volumeOn = (node: string, index: number) => ({
    ...{ ...storage, capacity: { storage: '1Gi' }, claimRef: { namespace: NAMESPACE, name: `data-ledger-${index}` } },
    hostPath: { path: volumePath(node), type: 'DirectoryOrCreate' },
    nodeAffinity: {
      required: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] }],
      },
    },
  });
  const peer = (name: string) => ({
    selector: { 'statefulset.kubernetes.io/pod-name': name },
    publishNotReadyAddresses: true,
    ports: [{ port: 2380 }],
  });
  return [
    ...nodes.map((node, index) => ({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: `ledger-${node}` },
      spec: volumeOn(node, index),
    })),
    ...names.map((name) => object('v1', 'Service', name, { spec: peer(name) })),
    object('v1', 'Service', 'ledger', {
      spec: { type: 'NodePort', selector: { app: 'ledger' }, ports: [{ port: 2379, nodePort: ETCD_PORT }] },
    }),
    object('apps/v1', 'StatefulSet', 'ledger', {
      spec: {
        ...{ replicas: 3, podManagementPolicy: 'Parallel' },
        ...pods('ledger', { containers, enableServiceLinks: false, terminationGracePeriodSeconds: START_SECONDS }),
        volumeClaimTemplates: [
          { metadata: { name: 'data' }, spec: { ...storage, resources: { requests: { storage: '1Gi' } } } },
        ],
      },
    }),
  ];
}

function webServer({ version }: LedgerSite): readonly KubeObject[] {
  const pod = workloadPod({ kubernetesVersion: version } as ClusterSpec) as { containers: object[] };
  const containers = pod.containers.map((one) => ({ ...one, lifecycle: { preStop: { sleep: { seconds: 5 } } } }));
  return [
    object('v1', 'ConfigMap', 'corefile', { data: { Corefile: '.:1053 {\n health :8080\n ready :8181\n}\n' } }),
    object('apps/v1', 'Deployment', 'web', {
      spec: { replicas: 2, ...pods('web', { ...pod, containers, terminationGracePeriodSeconds: 10 }) },
    }),
    object('v1', 'Service', 'web', {
      spec: {
        type: 'NodePort',
        selector: { app: 'web' },
        ports: [{ port: 80, targetPort: 'http', nodePort: WEB_PORT }],
      },
    }),
  ];
}

async function readyPods(kube: KubeClient, app: string): Promise<number> {
  const { items } = await kube.list('Pod', { namespace: NAMESPACE, labelSelector: `app=${app}` });
  return items.filter(serves).length;
}

const connect = ({ kubeconfig }: LedgerSite) => createKubeClient(silentContext(), targetOf(kubeconfig));

/** Returns when all pods are ready. */
export async function startLedger(site: LedgerSite): Promise<void> {
  const kube = await connect(site);
  await applyObject(kube, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } });
  for (const one of [...database(site), ...webServer(site)]) await applyObject(kube, one);
  const isReady = async () => (await readyPods(kube, 'ledger')) + (await readyPods(kube, 'web')) === 5;
  await until('the ledger and its web server are ready', isReady);
  await until(
    'the web server responds',
    async () => (await fetch(`http://${site.addresses[0]}:${WEB_PORT}/health`)).ok,
  );
}

/** Runs `work` while clients write and read. Fails if the ledger had fewer than two members, or lost a write. */
export async function withLedgerClients(site: LedgerSite, work: () => Promise<void>): Promise<void> {
  const kube = await connect(site);
  const seen = { fewestMembers: 3, fewestServers: 2, acknowledged: 0, longestGapMs: 0 };
  const keys: string[] = [];
  let [isOver, at, writtenMs] = [false, 0, Date.now()];
  const call = async (verb: string, body: object) => {
    const options = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(5_000) };
    const response = await fetch(
      `http://${site.addresses[at % site.addresses.length]}:${ETCD_PORT}/v3/kv/${verb}`,
      options,
    ).catch(() => undefined);
    if (!response?.ok) at += 1;
    return response?.ok
      ? ((await response.json().catch(() => undefined)) as { kvs?: { key: string }[] } | undefined)
      : undefined;
  };
  const repeat = async (ms: number, once: () => Promise<void>) => {
    while (!isOver) await Promise.all([once().catch(() => {}), pause(ms)]);
  };
  const writing = repeat(200, async () => {
    const key = btoa(`entry/${Date.now()}`);
    if ((await call('put', { key, value: key })) === undefined) return;
    Object.assign(seen, {
      acknowledged: keys.push(key),
      longestGapMs: Math.max(seen.longestGapMs, Date.now() - writtenMs),
    });
    writtenMs = Date.now();
  });
  const counting = repeat(1_000, async () => {
    const [members, servers] = [await readyPods(kube, 'ledger'), await readyPods(kube, 'web')];
    Object.assign(seen, {
      fewestMembers: Math.min(seen.fewestMembers, members),
      fewestServers: Math.min(seen.fewestServers, servers),
    });
  });
  const web = startRequests(site.addresses.map((address) => `http://${address}:${WEB_PORT}/health`));
  let readyAtEnd = 0;
  try {
    await work();
    readyAtEnd = await until('the API lists pods', () => readyPods(kube, 'ledger'));
  } finally {
    isOver = true;
    await Promise.all([writing, counting]);
    const requests = await web.stop();
    process.stdout.write(
      `ledger: ${JSON.stringify({ ...seen, readyAtEnd })}\nweb server: ${JSON.stringify(requests)}\n`,
    );
    expect.soft(requests.failed, 'failed requests').toBe(0);
  }
  const range = { key: btoa('entry/'), range_end: btoa('entry0'), keys_only: true };
  const stored = new Set((await until('the ledger responds', () => call('range', range))).kvs?.map(({ key }) => key));
  expect(keys.length).toBeGreaterThan(0);
  expect({ fewestMembers: seen.fewestMembers, readyAtEnd, lost: keys.filter((key) => !stored.has(key)) }).toEqual({
    fewestMembers: 2,
    readyAtEnd: 3,
    lost: [],
  });
}
