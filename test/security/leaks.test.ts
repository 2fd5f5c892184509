// What a neighbour in the network, a user of a host and the author of a NetworkPolicy get, with each pod network.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import { policy } from '../support/applications/network-policy.ts';
import { artifactPath } from '../support/artifacts.ts';
import { mustRun, quorate, VERSION } from '../support/cli.ts';
import { clusterFile, type Differences } from '../support/clusters.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

const DIR = mkdtempSync(join(tmpdir(), 'quorate-leaks-'));
const KUBECONFIG = join(DIR, 'kubeconfig');
const NEIGHBOUR = 'quorate-test-neighbour';
const [WORKER, WORKER_V6] = ['10.184.0.21', 'fd00:10:184::21'];
const [NODE_PORT, HOST_PORT, EXTERNAL_IP] = [30080, 8099, '10.184.0.150'];
const image = imageReference('busybox', VERSION);

afterAll(() => rmSync(DIR, { recursive: true, force: true }));

async function kubectl(words: string, ...items: readonly object[]): Promise<string> {
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  return (await execa(await artifactPath('kubectl'), words.split(' '), { env: { KUBECONFIG }, input })).stdout;
}

const labels = { app: 'web' };
const server = { name: 'web', image, command: ['httpd', '-f', '-p', '80', '-h', '/etc'] };
const WEB = [
  {
    ...{ apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'web' } },
    spec: {
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: { containers: [{ ...server, ports: [{ containerPort: 80, hostPort: HOST_PORT }] }] },
      },
    },
  },
  ...[
    { type: 'NodePort', ipFamilyPolicy: 'RequireDualStack', ports: [{ port: 80, nodePort: NODE_PORT }] },
    { type: 'LoadBalancer', externalTrafficPolicy: 'Local', externalIPs: [EXTERNAL_IP], ports: [{ port: 80 }] },
  ].map((spec) => ({
    ...{ apiVersion: 'v1', kind: 'Service', metadata: { name: spec.type.toLowerCase() } },
    spec: { selector: labels, ...spec },
  })),
];

const ip = (words: string) => execa('ip', words.split(' '));

/** A computer on the machines' bridge, whose router is the worker. */
async function addNeighbour(): Promise<() => Promise<unknown>> {
  await ip(`netns add ${NEIGHBOUR}`);
  await ip(`link add name q-neighbour master q-leaks up type veth peer eth0 netns ${NEIGHBOUR}`);
  const addresses = ['address add 10.184.0.99/24 dev eth0', 'address add fd00:10:184::99/64 dev eth0 nodad'];
  const routes = [WORKER, WORKER_V6].map((router) => `route add default via ${router}`);
  for (const words of ['link set eth0 up', ...addresses, ...routes, `route add ${EXTERNAL_IP} via ${WORKER}`])
    await ip(`-n ${NEIGHBOUR} ${words}`);
  return () => ip('link delete q-neighbour').finally(() => ip(`netns delete ${NEIGHBOUR}`));
}

const urlOf = (address: string, port = 80) =>
  `http://${address.includes(':') ? `[${address}]` : address}:${port}/hostname`;
const addressesOf = async (what: string, path: string) =>
  (await kubectl(`get ${what} -o jsonpath={${path}}`)).split(' ');
const podUrls = async () =>
  (await addressesOf('pods -l app=web', '.items[*].status.podIPs[*].ip')).map((one) => urlOf(one));
const serviceUrls = async () => (await addressesOf('service nodeport', '.spec.clusterIPs[*]')).map((one) => urlOf(one));
const podOn = (node: string) => kubectl(`get pods -l app=web --field-selector spec.nodeName=${node} -o name`);
const CURL = ['curl', '-gsSf', '--noproxy', '*', '-m', '3'];

async function reachedByNeighbour(urls: readonly string[]): Promise<readonly string[]> {
  const get = (url: string) => execa('ip', ['netns', 'exec', NEIGHBOUR, ...CURL, url], { reject: false });
  return (await Promise.all(urls.map(async (url) => ((await get(url)).failed ? [] : url)))).flat();
}

const untilReached = (urls: () => Promise<readonly string[]>) =>
  until('the neighbour is served', async () => {
    const wanted = await urls();
    expect(await reachedByNeighbour(wanted)).toEqual(wanted);
    return true;
  });

const NETWORKS = [
  { title: 'flannel', networking: { cni: 'flannel' } },
  { title: 'Cilium and kube-proxy', networking: { cni: 'cilium' } },
  { title: 'Cilium alone', networking: { cni: 'cilium', cilium: { kubeProxyReplacement: true, routing: 'native' } } },
];

describe.each(NETWORKS)('with $title', ({ networking }) => {
  const write = (...more: readonly Differences[]) => clusterFile('leaks', { networking }, ...more);
  const run = async (...args: readonly string[]) => (await mustRun(['-f', file, ...args])).stdout;
  const up = (...more: readonly Differences[]) => mustRun(['up', '--yes', '-f', write(...more)]);
  const onWorker = (script: string) => quorate(['-f', file, 'machine', 'exec', 'w1', '--', 'sh', '-c', script]);
  let file = '';

  const removals: (() => Promise<unknown>)[] = [];
  afterAll(async () => {
    for (const remove of removals) await remove();
  });

  beforeAll(async () => {
    // Without tunnels, the other nodes have to admit a machine that joins.
    file = write(networking.cilium ? { machines: (machine) => (machine.role === 'worker' ? undefined : {}) } : {});
    removals.unshift(await buildForSuite('leaks', file));
    removals.unshift(await addNeighbour());
    if (networking.cilium) await up();
    writeFileSync(KUBECONFIG, await run('kubeconfig'), { mode: 0o600 });
    await kubectl('label namespace default pod-security.kubernetes.io/enforce=privileged');
    await kubectl('apply -f -', ...WEB);
    await kubectl('rollout status daemonset web --timeout=5m');
  });

  async function expectOnlyPublicAddresses(): Promise<void> {
    await untilReached(async () => [
      ...[WORKER, WORKER_V6].flatMap((node) => [urlOf(node, NODE_PORT), urlOf(node, HOST_PORT)]),
      ...[EXTERNAL_IP, ...(await addressesOf('service loadbalancer', '..ingress[0].ip'))].map((one) => urlOf(one)),
    ]);
    const inner = await until('pods and machines reach every pod and ClusterIP', async () => {
      const urls = [...(await podUrls()), ...(await serviceUrls())];
      expect(urls).toHaveLength(6);
      await kubectl(`exec ${await podOn('w1')} -- wget -q -T 5 -O /dev/null ${urls.join(' ')}`);
      await run('machine', 'exec', 'cp1,w1', '--', ...CURL, '--fail-early', ...urls);
      return urls;
    });
    expect(await reachedByNeighbour(inner)).toEqual([]);
  }

  it(
    'a neighbour reaches NodePorts, hostPorts and Service addresses, but no pod or ClusterIP',
    expectOnlyPublicAddresses,
  );

  it('a pod gets replies from a neighbour', async () => {
    const serve = "require('http').createServer((_, response) => response.end('reply')).listen(80)";
    const listener = execa('ip', ['netns', 'exec', NEIGHBOUR, process.execPath, '-e', serve], { reject: false });
    const pod = await podOn('w1');
    try {
      for (const address of ['10.184.0.99', 'fd00:10:184::99'])
        await until(
          'the reply arrives',
          async () => (await kubectl(`exec ${pod} -- wget -q -T 5 -O - ${urlOf(address)}`)) === 'reply',
        );
    } finally {
      listener.kill();
    }
  });

  it('an allowed network reaches pods, until it is taken out', async () => {
    await up({ networking: { allowedSources: ['10.184.0.96/28', 'fd00:10:184::99/128'] } });
    const local = await addressesOf(await podOn('w1'), '.status.podIPs[*].ip');
    const urls = [...local.map((one) => urlOf(one)), ...(networking.cilium ? [] : await serviceUrls())];
    await untilReached(async () => urls);
    await up();
    expect(await reachedByNeighbour(urls)).toEqual([]);
  });

  it.runIf(networking.cilium)('the filter returns when it is deleted', async () => {
    const { stdout: device } = await onWorker(`ip -o address show to ${WORKER} | cut -d ' ' -f 2`);
    await run('machine', 'exec', 'w1', '--', ...`tc filter delete dev ${device.trim()} ingress pref 1`.split(' '));
    await until('no step is left', async () => (await run('plan')).includes('nothing to change'));
    await expectOnlyPublicAddresses();
  });

  it('the same holds after a power cut', async () => {
    await run('machine', 'kill', 'w1', '--yes');
    await run('machine', 'start', 'w1');
    await expectOnlyPublicAddresses();
    expect(await run('plan')).toContain('nothing to change');
  });

  const deny = policy('default', 'deny', { podSelector: { matchLabels: { app: 'db' } }, policyTypes: ['Ingress'] });

  it.runIf(networking.cni === 'cilium')('the API accepts a NetworkPolicy', async () => {
    expect(await kubectl('apply -f -', deny)).toContain('created');
  });

  describe.runIf(networking.cni === 'flannel')('on its own', () => {
    const untilRefused = () =>
      until('the API refuses a new policy', async () => {
        const attempt = kubectl('create --dry-run=server -f -', policy('default', 'new', { podSelector: {} }));
        await expect(attempt).rejects.toThrow(/cni: cilium.*unenforcedPolicies: accept/);
        return true;
      });

    it('the API refuses new rules, and an older policy can be applied again, deleted and restored', async () => {
      await untilRefused();
      await up({ networking: { unenforcedPolicies: 'accept' } });
      await until('the API accepts the policy', () => kubectl('apply -f -', deny));
      await up();
      await untilRefused();
      const stricter = policy('default', 'deny', { podSelector: {} });
      await expect(kubectl('apply -f -', stricter)).rejects.toThrow('flannel would ignore');
      await kubectl('apply --server-side --force-conflicts -f -', deny);
      await run('backup', 'save');
      await kubectl('delete networkpolicy deny');
      await run('backup', 'restore', 'latest', '-n', 'default', 'networkpolicy/deny', '--yes');
      expect(await kubectl('get networkpolicy -o name')).toContain('deny');
    });

    it('a pod without root uses a local volume, and no user of its host does', async () => {
      const container = { name: 'c', image, command: ['sh', '-c', 'echo private > /d/rows; exec sleep 3600'] };
      const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
      await kubectl(
        'apply -f -',
        { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'db' }, spec: claim },
        {
          ...{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' } },
          spec: {
            nodeSelector: { 'kubernetes.io/hostname': 'w1' },
            securityContext: { runAsUser: 999 },
            containers: [{ ...container, volumeMounts: [{ name: 'd', mountPath: '/d' }] }],
            volumes: [{ name: 'd', persistentVolumeClaim: { claimName: 'db' } }],
          },
        },
      );
      await until('the pod has written', async () => (await kubectl('exec db -- cat /d/rows')) === 'private');
      const path = await kubectl('get pv -o jsonpath={..spec.local.path}');
      const asNobody = (command: string) => onWorker(`setpriv --reuid=65534 --regid=65534 --clear-groups ${command}`);
      for (const command of ['cat', 'rm -f'])
        expect((await asNobody(`${command} ${path}/rows`)).stderr).toContain('Permission denied');

      // As earlier versions left it.
      await onWorker(`chmod 755 ${path}/..`);
      expect((await asNobody(`cat ${path}/rows`)).stdout).toBe('private');
      await up();
      expect((await asNobody(`cat ${path}/rows`)).stderr).toContain('Permission denied');
      expect(await kubectl('exec db -- cat /d/rows')).toBe('private');
    });
  });
});
