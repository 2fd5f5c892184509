// Settings for every component at once, and the proof that they are in force.
import { afterAll, expect } from 'vitest';
import type { Document } from 'yaml';
import { makeOidcProvider } from '../applications/oidc.ts';
import { addressOf, CONTROL_PLANES, mustRun, WORKERS } from '../cli.ts';
import { get, kubectl, type List } from '../kubectl.ts';
import { until } from '../wait.ts';
import { LIMITS } from './limits.ts';

/** For pods of all namespaces. */
const SELECTOR = { clusterDefaultNodeSelector: 'kubernetes.io/os=linux' };

const MIRROR = `https://${addressOf(1)}:5999`;

const provider = await makeOidcProvider();
afterAll(() => provider.close());

const SETTINGS = {
  apiServer: {
    extraArgs: { 'event-ttl': '2h' },
    authentication: {
      jwt: [
        {
          issuer: { url: provider.issuer, audiences: ['kubernetes'], certificateAuthority: provider.ca },
          claimMappings: { username: { claim: 'email', prefix: 'oidc:' } },
        },
      ],
    },
    admission: {
      plugins: [{ name: 'PodNodeSelector', configuration: { podNodeSelectorPluginConfig: SELECTOR } }],
    },
    auditPolicy: {
      rules: [{ level: 'Metadata', resources: [{ group: '', resources: ['configmaps'] }] }, { level: 'None' }],
    },
  },
  controllerManager: { extraArgs: { 'terminated-pod-gc-threshold': 500 } },
  scheduler: { extraArgs: { v: 3 } },
  kubelet: { ...LIMITS.kubelet, maxPods: 90 },
  kubeProxy: { nodePortAddresses: ['primary'] },
  registries: { mirrors: { 'docker.io': [MIRROR] } },
};

export function withSettings(document: Document): void {
  for (const [name, value] of Object.entries(SETTINGS)) document.setIn(['spec', name], document.createNode(value));
  document.setIn(['spec', 'etcd', 'extraArgs'], document.createNode({ 'max-request-bytes': 2_097_152 }));
  document.setIn(['spec', 'machines', 3, 'kubelet'], document.createNode({ maxPods: 70 }));
}

interface Node {
  readonly metadata: { readonly name: string };
  readonly status: { readonly capacity: { readonly pods: string } };
}

/** Asks what runs, and not what files say. */
export async function expectSettings(
  file: string,
  planes: readonly string[] = CONTROL_PLANES,
  workers: readonly string[] = WORKERS,
): Promise<void> {
  await provider.listen();
  for (const name of planes) {
    const running = await onMachineOf(
      file,
      name,
      'ps -C etcd,kube-apiserver,kube-controller,kube-scheduler -o args= -ww',
    );
    for (const flag of ['event-ttl=2h', 'terminated-pod-gc-threshold=500', 'v=3', 'max-request-bytes=2097152'])
      expect(running, name).toContain(`--${flag}`);
    await expectAudited(file, name);
  }
  const { items } = await get<List<Node>>('nodes');
  const pods = Object.fromEntries(items.map(({ metadata, status }) => [metadata.name, status.capacity.pods]));
  expect(pods).toEqual({ ...Object.fromEntries([...planes, ...workers].map((name) => [name, '90'])), w1: '70' });
  for (const name of workers)
    expect(await onMachineOf(file, name, 'cat /etc/containerd/certs.d/docker.io/hosts.toml')).toContain(MIRROR);
  await expectSelector();
  await until('the API server knows a user of the OIDC provider', async () => {
    const whoAmI = ['auth', 'whoami', `--token=${provider.tokenFor('alice@example.com')}`, '--kubeconfig=/dev/null'];
    const said = await kubectl([...whoAmI, '--insecure-skip-tls-verify', `--server=${await server()}`]);
    return said.includes('oidc:alice@example.com') ? true : undefined;
  });
}

async function onMachineOf(file: string, machine: string, command: string): Promise<string> {
  return (await mustRun(['machine', 'exec', '-f', file, machine, '--', 'sh', '-c', command])).stdout;
}

async function server(): Promise<string> {
  return kubectl(['config', 'view', '--minify', '-o', 'jsonpath={.clusters[0].cluster.server}']);
}

/** The newest records are about the only resource that the policy names. */
async function expectAudited(file: string, machine: string): Promise<void> {
  const newest = `tail -n 5 /var/log/kubernetes/audit/audit.log | grep -o '"objectRef":{"resource":"[a-z]*"' | sort -u`;
  expect((await onMachineOf(file, machine, newest)).trim()).toBe('"objectRef":{"resource":"configmaps"');
}

/** The admission plugin adds its selector to new pods. */
async function expectSelector(): Promise<void> {
  const run = ['run', 'probe', '--image=registry.k8s.io/pause:3.10', '--dry-run=server', '-o', 'json'];
  const pod = JSON.parse(await kubectl(run)) as PodWithSelector;
  expect(pod.spec.nodeSelector).toEqual({ 'kubernetes.io/os': 'linux' });
}

interface PodWithSelector {
  readonly spec: { readonly nodeSelector?: Readonly<Record<string, string>> };
}
