// Stand-ins for operators: kube-schedulers with leases of their own. They have stock client-go, reach the API
// through the Service `kubernetes`, use the usual 15, 10 and 2 s, and exit when they lose their lease.
import { setTimeout as sleep } from 'node:timers/promises';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import { API_SERVER_PORT } from '../../../src/spec/network/ports.ts';
import type { MachineSpec } from '../../../src/spec/types.ts';
import type { Admin } from '../clients/admin.ts';
import { until } from '../wait.ts';
import { defaultDeny, policy, TO_API } from './network-policy.ts';

export const OPERATORS = 10;
const NAMESPACE = 'operators';
const NAMES = Array.from({ length: OPERATORS }, (_, index) => `operator${index}`);
/** Longer than a retry period and a renew deadline. */
const SETTLE_MS = 20_000;

function objects(image: string, nodeName: string): readonly object[] {
  const configuration = (name: string) => ({
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    leaderElection: { resourceName: name, resourceNamespace: NAMESPACE },
    profiles: [{ schedulerName: name }],
  });
  const data = Object.fromEntries(NAMES.map((name) => [name, JSON.stringify(configuration(name))]));
  const pod = (name: string) => ({
    nodeName,
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name,
        image,
        command: ['kube-scheduler', `--config=/config/${name}`, '--secure-port=0'],
        volumeMounts: [{ name: 'config', mountPath: '/config' }],
      },
    ],
    volumes: [{ name: 'config', configMap: { name: 'config' } }],
  });
  const named = (kind: string, name: string) => ({ apiVersion: 'v1', kind, metadata: { name, namespace: NAMESPACE } });
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    named('ServiceAccount', 'default'),
    defaultDeny(NAMESPACE),
    policy(NAMESPACE, 'api', { podSelector: {}, egress: [TO_API] }),
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRoleBinding',
      metadata: { name: NAMESPACE },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: NAMESPACE }],
    },
    { ...named('ConfigMap', 'config'), data },
    ...NAMES.map((name) => ({ ...named('Pod', name), spec: pod(name) })),
  ];
}

/** Connects all operators to the victim's API server, disrupts it, and counts those that do not renew their lease. */
export async function lostLeases(
  admin: Admin,
  victim: MachineSpec,
  disrupt: () => Promise<unknown>,
  node = 'worker1',
): Promise<number> {
  const { kubernetesVersion, networking } = admin.fleet.spec;
  const renewedSince = async (ms: number) =>
    (await admin.list<{ spec: { renewTime?: string } }>('-n', NAMESPACE, 'leases')).filter(
      ({ spec }) => Date.parse(spec.renewTime ?? '') > ms,
    ).length;
  // After the Service's address is translated, so that it works with any pod network. Open connections outlast it.
  const toOthers = `ip daddr != ${victim.address} tcp dport ${API_SERVER_PORT} ct state new`;
  const chain = `chain pin { type filter hook forward priority -1; ${toOthers} reject with tcp reset; }`;
  await admin.run(node, ['nft', `table ip operators { ${chain}; }`]);
  try {
    await admin.apply(...objects(imageReference('kube-scheduler', kubernetesVersion), node));
    await until('all operators lead', async () => (await renewedSince(0)) === OPERATORS, {
      everyMs: 2000,
    });
  } finally {
    await admin.run(node, ['nft', 'delete table ip operators']);
  }
  const flows = `conntrack -L -p tcp --state ESTABLISHED -s ${networking.podSubnet} --reply-src ${victim.address}`;
  const connected = (await admin.run(node, flows.split(' '))).split('\n').length;
  if (connected < OPERATORS) throw new Error(`fewer than ${OPERATORS} connections lead to ${victim.name}`);
  await disrupt();
  const endMs = Date.now() + SETTLE_MS;
  await sleep(SETTLE_MS);
  const exited = async () =>
    (await admin.list<V1Pod>('-n', NAMESPACE, 'pods')).filter(({ status }) => status?.phase !== 'Running').length;
  const lost = await until(
    'each operator has renewed its lease or exited',
    async () => {
      const count = await exited();
      return count + (await renewedSince(endMs)) >= OPERATORS ? count : undefined;
    },
    { everyMs: 2000 },
  );
  await admin.kubectl('-n', NAMESPACE, 'delete', 'pods', '--all');
  await admin.kubectl('-n', NAMESPACE, 'delete', 'leases', '--all');
  await admin.kubectl('delete', 'clusterrolebinding', NAMESPACE);
  return lost;
}
