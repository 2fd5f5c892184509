// Settings of components on a running cluster: they roll out while a client reads and writes, and outlast an upgrade, a
// replaced machine and the loss of all control planes.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Document } from 'yaml';
import { CLUSTER, CONTROL_PLANES, mustOnMachine, mustRun, PREVIOUS_MINOR, VERSION, WORKERS } from '../support/cli.ts';
import { expectHealthy } from '../support/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/journal.ts';
import { get, kubectl, type List } from '../support/kubectl.ts';
import { LIMITS } from '../support/limits.ts';
import { underLoad } from '../support/load.ts';
import { losePermanently } from '../support/loss.ts';
import { type OidcProvider, startOidcProvider } from '../support/oidc.ts';
import { runningVersions } from '../support/upgrade.ts';
import { variant } from '../support/variant.ts';
import { until } from '../support/wait.ts';

const BEFORE = PREVIOUS_MINOR;
/** For pods of all namespaces. */
const SELECTOR = { clusterDefaultNodeSelector: 'kubernetes.io/os=linux' };

let provider: OidcProvider;
let file: string;

const settings = () => ({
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
  registries: { mirrors: { 'docker.io': ['https://mirror.example.com'] } },
});

function withSettings(document: Document, version: string): void {
  document.setIn(['spec', 'kubernetesVersion'], version);
  for (const [name, value] of Object.entries(settings())) document.setIn(['spec', name], document.createNode(value));
  document.setIn(['spec', 'etcd', 'extraArgs'], document.createNode({ 'max-request-bytes': 2_097_152 }));
  document.setIn(['spec', 'machines', 3, 'kubelet'], document.createNode({ maxPods: 70 }));
}

const up = () => mustRun(['up', '--yes', '-f', file]);

beforeAll(async () => {
  for (const version of [BEFORE, VERSION]) {
    await mustRun(['artifacts', 'pull', '--kubernetes-version', version]);
  }
  file = await variant((document) => document.setIn(['spec', 'kubernetesVersion'], BEFORE));
  await mustRun(['down', '--yes', '-f', file]);
  await up();
  provider = await startOidcProvider();
});

afterAll(async () => {
  provider?.close();
  await mustRun(['down', '--yes', '-f', file]);
});

describe('settings of components', () => {
  it('reach one control plane after the other, and clients go on', async () => {
    file = await variant((document) => withSettings(document, BEFORE));
    await underLoad('settings', async () => void (await up()));
    const rolled = stepsOf(await lastRun(), 'roll').filter(({ machine = '' }) => machine.startsWith('cp'));
    expect(rolled.map(({ machine }) => machine).sort()).toEqual([...CONTROL_PLANES]);
    expectOneAfterAnother(rolled);
    await expectSettings();
  });

  it('outlast an upgrade', async () => {
    file = await variant((document) => withSettings(document, VERSION));
    await underLoad('upgrade', async () => void (await up()));
    expect(await runningVersions(file)).toEqual([VERSION]);
    await expectSettings();
  });

  it('come back on a replaced control plane', async () => {
    await underLoad('replace', async () => void (await mustRun(['machine', 'replace', 'cp2', '--yes', '-f', file])));
    await expectSettings();
  });

  it('come back with a backup after all control planes are lost', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-backup-'));
    try {
      const saved = await mustRun(['etcd', 'snapshot', 'save', '--to', directory, '-f', file, '-o', 'json']);
      const { path } = JSON.parse(saved.stdout) as { path: string };
      await losePermanently(CONTROL_PLANES, file);
      await mustRun(['restore', path, '--confirm', CLUSTER, '-f', file]);
      await expectHealthy(file);
      await expectSettings();
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  });

  it('leave nothing to do', async () => {
    expect((await up()).stdout).toContain('nothing to do');
  });
});

interface Node {
  readonly metadata: { readonly name: string };
  readonly status: { readonly capacity: { readonly pods: string } };
}

/** Asks what runs, and not what files say. */
async function expectSettings(): Promise<void> {
  for (const name of CONTROL_PLANES) {
    const running = await mustOnMachine(name, 'ps -C etcd,kube-apiserver,kube-controller,kube-scheduler -o args= -ww');
    for (const flag of ['event-ttl=2h', 'terminated-pod-gc-threshold=500', 'v=3', 'max-request-bytes=2097152'])
      expect(running, name).toContain(`--${flag}`);
    await expectAudited(name);
  }
  const { items } = await get<List<Node>>('nodes');
  const pods = Object.fromEntries(items.map(({ metadata, status }) => [metadata.name, status.capacity.pods]));
  expect(pods).toEqual({ cp1: '90', cp2: '90', cp3: '90', w1: '70', w2: '90' });
  for (const name of WORKERS)
    expect(await mustOnMachine(name, 'cat /etc/containerd/certs.d/docker.io/hosts.toml')).toContain('mirror.example');
  await expectSelector();
  await until('the API server knows a user of the OIDC provider', async () => {
    const whoAmI = ['auth', 'whoami', `--token=${provider.tokenFor('alice@example.com')}`, '--kubeconfig=/dev/null'];
    const said = await kubectl([...whoAmI, '--insecure-skip-tls-verify', `--server=${await server()}`]);
    return said.includes('oidc:alice@example.com') ? true : undefined;
  });
}

async function server(): Promise<string> {
  return kubectl(['config', 'view', '--minify', '-o', 'jsonpath={.clusters[0].cluster.server}']);
}

/** The newest records are about the only resource that the policy names. */
async function expectAudited(machine: string): Promise<void> {
  const newest = `tail -n 5 /var/log/kubernetes/audit/audit.log | grep -o '"objectRef":{"resource":"[a-z]*"' | sort -u`;
  expect((await mustOnMachine(machine, newest)).trim()).toBe('"objectRef":{"resource":"configmaps"');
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
