// What `up` leaves: a second one has nothing to do, every view of the cluster agrees, and the promises about its
// nodes and data hold.
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { artifactPath } from '../support/artifacts.ts';
import { untilStatus, useSharedCluster } from '../support/checks/health.ts';
import {
  ADDRESSES,
  CLUSTER,
  CLUSTER_FILE,
  CONTROL_PLANES,
  ENDPOINT,
  json,
  mustOnMachine,
  mustRun,
  onCluster,
  VERSION,
  WORKERS,
} from '../support/cli.ts';
import { get, kubectl, type List } from '../support/kubectl.ts';

useSharedCluster();

const NODES = [...CONTROL_PLANES, ...WORKERS];

interface Node {
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
  readonly spec: {
    readonly podCIDR: string;
    readonly taints?: readonly { key: string; value?: string; effect: string }[];
  };
}

describe('a second up', () => {
  it('changes nothing and says so', async () => {
    expect(await onCluster('up', '--yes')).toContain('nothing to do');
    expect(await json('up', '--yes')).toMatchObject({
      kind: 'Up',
      cluster: CLUSTER,
      changes: 0,
      phases: [],
      skipped: [],
    });
    expect(await json('plan')).toMatchObject({ kind: 'Plan', changes: 0, phases: [], skipped: [] });
  });
});

describe('what the cluster says of itself', () => {
  it('status: quorum, members, API servers, leases, nodes', async () => {
    const status = await untilStatus({
      apiVersion: 'quorate/v1alpha1',
      kind: 'Status',
      kubernetesVersion: VERSION,
      endpoint: { url: ENDPOINT, ready: true, vipHolders: [expect.stringMatching(/^cp[123]$/)] },
      quorum: { voters: 3, up: 3, needed: 2, survives: 1, designed: 1 },
      apiServers: CONTROL_PLANES.map((machine) => ({ machine, ready: true, balancers: 3, balancersUp: 3 })),
      machines: NODES.map((name) => ({ name, address: ADDRESSES[name], state: 'running', node: 'Ready' })),
      warnings: [],
    });
    expect(status.etcd.map(({ role }) => role).sort()).toEqual(['follower', 'follower', 'leader']);
  });

  it('health: every condition holds', async () => {
    const health = await json<{ healthy: boolean; conditions: { id: string; state: string }[] }>(
      ...['health', '--wait', '10m'],
    );
    expect(health.healthy).toBe(true);
    expect(health.conditions.length).toBeGreaterThan(10);
    expect(health.conditions.filter(({ state }) => state === 'failed')).toEqual([]);
  });
});

describe('the kubeconfig', () => {
  it('is merged with what is there, under the name of the cluster', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-kubeconfig-'));
    const file = join(directory, 'config');
    const other = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'other', cluster: { server: 'https://192.0.2.1:6443' } }],
      users: [{ name: 'other', user: {} }],
      contexts: [{ name: 'other', context: { cluster: 'other', user: 'other' } }],
      'current-context': 'other',
    };
    try {
      await writeFile(file, stringify(other));
      await onCluster('kubeconfig', `--merge=${file}`);
      const merged = parse(await readFile(file, 'utf8')) as {
        contexts: { name: string }[];
        clusters: { cluster: { server: string } }[];
      };
      expect(merged).toMatchObject({ 'current-context': `quorate-${CLUSTER}` });
      expect(merged.contexts.map(({ name }) => name).sort()).toEqual(['other', `quorate-${CLUSTER}`]);
      expect(merged.clusters.map(({ cluster }) => cluster.server)).toContain(ENDPOINT);
      expect((await stat(file)).mode & 0o777).toBe(0o600);
      const { stdout } = await execa(await artifactPath('kubectl'), [
        '--kubeconfig',
        file,
        'get',
        'nodes',
        '-o',
        'name',
      ]);
      expect(stdout.split('\n')).toEqual(NODES.map((name) => `node/${name}`));
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  });

  it('is the one that quorate kubectl uses', async () => {
    const { stdout } = await mustRun(['-f', CLUSTER_FILE, 'kubectl', 'config', 'current-context']);
    expect(stdout).toBe(`quorate-${CLUSTER}`);
  });
});

describe('nodes', () => {
  it('have labels and taints by their role, and pods in 10.42.0.0/16 over VXLAN', async () => {
    const { items } = await get<List<Node>>('nodes');
    expect(items.map(({ metadata }) => metadata.name)).toEqual(NODES);
    for (const { metadata, spec } of items) {
      const isPlane = metadata.name.startsWith('cp');
      const roles = Object.entries(metadata.labels).filter(([key]) => key.startsWith('node-role.kubernetes.io/'));
      expect(roles.map(([key, value]) => `${key.slice(24)}=${value}`).sort()).toEqual(
        isPlane ? ['control-plane=true', 'etcd=true', 'master=true'] : ['worker=true'],
      );
      const taints = (spec.taints ?? []).map(({ key, value = '', effect }) => `${key}=${value}:${effect}`).sort();
      expect(taints).toEqual(
        isPlane ? ['CriticalAddonsOnly=true:NoExecute', 'node-role.kubernetes.io/control-plane=:NoSchedule'] : [],
      );
      expect(spec.podCIDR).toMatch(/^10\.42\.\d+\.0\/24$/);
    }
    expect(await mustOnMachine('w1', 'ip -d link show flannel.1')).toMatch(/vxlan id 1 .*dstport 8472/);
  });

  it('have kubelets with serving certificates that the cluster signed', async () => {
    const addresses = NODES.map((name) => ADDRESSES[name]).join(' ');
    const verify = `for a in ${addresses}; do openssl s_client -connect $a:10250 -CAfile /etc/kubernetes/pki/ca.crt -verify_ip $a </dev/null | grep -m 1 'Verify return'; done`;
    expect((await mustOnMachine('cp1', verify)).match(/Verify return code: 0 \(ok\)/g)).toHaveLength(NODES.length);
  });
});

describe('the control plane', () => {
  it('keeps secrets encrypted in etcd', async () => {
    await kubectl(['create', 'secret', 'generic', 'at-rest', '--from-literal=word=plain-as-day']);
    try {
      const raw = await mustOnMachine('cp2', 'etcdctl get /registry/secrets/default/at-rest | tr -c "[:print:]" .');
      expect(raw).toContain('k8s:enc:secretbox');
      expect(raw).not.toContain('plain-as-day');
      expect(await kubectl(['get', 'secret', 'at-rest', '-o', 'jsonpath={.data.word}'])).toBe('cGxhaW4tYXMtZGF5');
    } finally {
      await kubectl(['delete', 'secret', 'at-rest']);
    }
  });

  it.each(CONTROL_PLANES)('%s writes an audit log', async (name) => {
    const line = await mustOnMachine(name, 'tail -n 1 /var/log/kubernetes/audit/audit.log');
    expect(JSON.parse(line)).toMatchObject({ kind: 'Event', apiVersion: 'audit.k8s.io/v1' });
  });
});
