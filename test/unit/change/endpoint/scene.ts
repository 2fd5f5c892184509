// A kubeadm cluster at some point of a change of its endpoint.

import type { ApiUser } from '../../../../src/cluster/addons/api-users.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { HOST_PACKAGES } from '../../../../src/machines/packages/packages.ts';
import { createCa, loadCa } from '../../../../src/pki/certificate.ts';
import type { Seen } from '../../../helpers/observed.ts';
import { kubeadmControlPlane, kubeadmWorker } from '../../../support/hosts/layouts.ts';
import { VERSION } from '../../../support/versions.ts';
import { makeFacts } from '../../node/helpers.ts';

export const HOSTS = { cp1: '10.0.0.11', cp2: '10.0.0.12', cp3: '10.0.0.13', w1: '10.0.0.21' } as const;
export const FIRST = '10.0.0.11:6443';

export function clusterFile({ lines = [] as readonly string[], isAdopted = true, level = 'manage' }): string {
  const adopted = `adopted: { id: 0b7e3a52-6f0c-4c57-9d53-0c2f1f6f7a11, ca: "sha256:${'a'.repeat(64)}", level: ${level} }`;
  const machines = Object.entries(HOSTS).map(
    ([name, host]) =>
      `  - { name: ${name}, role: ${name === 'w1' ? 'worker' : 'control-plane'}, ssh: { host: ${host} } }`,
  );
  const spec = [
    `kubernetesVersion: ${VERSION}`,
    'certSANs: []',
    ...(isAdopted ? [adopted] : []),
    ...lines,
    'machines:',
    ...machines,
  ];
  return `apiVersion: quorate/v1alpha1\nkind: Cluster\nmetadata: { name: demo }\nspec:\n  ${spec.join('\n  ')}\n`;
}

export interface Scene {
  readonly joined?: readonly string[];
  /** controlPlaneEndpoint in kubeadm-config. */
  readonly recorded?: string;
  /** The address in every client, unless `kubelets` or `users` say otherwise. */
  readonly clients?: string;
  readonly kubelets?: Readonly<Record<string, string>>;
  readonly users?: readonly ApiUser[];
  readonly sans?: readonly string[];
  readonly served?: readonly string[];
  readonly pending?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly unreachable?: readonly string[];
}

export function apiUser(name: string, address: string, more: Partial<ApiUser> = {}): ApiUser {
  const about = { namespace: 'kube-system', name };
  const kind = name === 'cilium' ? 'DaemonSet' : 'ConfigMap';
  return {
    kind,
    ...about,
    address,
    readers: name === 'cluster-info' ? [] : [{ kind: 'DaemonSet', ...about }],
    ...more,
  };
}

export async function observedAs(scene: Scene = {}): Promise<Seen> {
  const { joined = ['cp1', 'w1'], clients = FIRST, sans = [], served = [], kubelets = {}, recorded } = scene;
  const issue = await loadCa(await createCa('kubernetes', Date.now()));
  const factsOf = async (name: string, address: string) => {
    const bare = { hostname: name, addresses: [address], packages: HOST_PACKAGES };
    if (!joined.includes(name)) return makeFacts(bare);
    const [isWorker, pending] = [name === 'w1', scene.pending?.[name] ?? {}];
    const server = `https://${kubelets[name] ?? (isWorker ? clients : `${address}:6443`)}`;
    if (isWorker)
      return makeFacts({ ...bare, layout: kubeadmWorker({ server }), endpoint: { servers: {}, served: [], pending } });
    const request = { commonName: 'api', organizations: [], sans: [name, address, 'kubernetes', ...sans], usages: [] };
    return makeFacts({
      ...bare,
      layout: kubeadmControlPlane({ name, address, server }),
      certificates: { '/etc/kubernetes/pki/apiserver.crt': (await issue(request, Date.now())).certificate },
      endpoint: { servers: { '/etc/kubernetes/admin.conf': `https://${clients}` }, served, pending },
    });
  };
  const machines = Object.entries(HOSTS).map(async ([name, address]) => [
    name,
    scene.unreachable?.includes(name)
      ? { name, state: 'unreachable' }
      : { name, state: 'running', facts: await factsOf(name, address) },
  ]);
  const node = { ready: true, schedulable: true, roles: [], version: VERSION, labels: {}, taints: [] };
  return {
    ...EMPTY_OBSERVATION,
    machines: Object.fromEntries(await Promise.all(machines)),
    kube: {
      ...{ version: VERSION, leases: {}, workloads: [], staticPods: {}, addons: {}, dnsNodes: ['cp1', 'cp1'] },
      nodes: Object.entries(HOSTS).flatMap(([name, address]) =>
        joined.includes(name) ? [{ ...node, name, address }] : [],
      ),
      clusterConfiguration: `apiServer: {}\n${recorded === undefined ? '' : `controlPlaneEndpoint: ${recorded}\n`}`,
      apiUsers: scene.users ?? [apiUser('cluster-info', clients), apiUser('kube-proxy', clients)],
    },
  };
}
