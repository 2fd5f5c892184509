// Three hosts in three subnets announce the gateway to BIRD: docs/guides/bgp.md.
// On a kept cluster, any case runs alone.
import { rename } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { AGNHOST } from '../support/applications/image.ts';
import { type CliResult, mustRun, quorate } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { hasFailed, isLate, requestsDuring } from './bgp/client.ts';
import type { Request } from './bgp/client-main.ts';
import {
  AS_OPERATOR,
  CP1,
  closeRacks,
  describeCluster,
  FILE,
  HOSTS,
  type Host,
  importAgnhost,
  newPassword,
  openRacks,
  PASSWORD_FILE,
  router,
  sh,
  W1,
  W2,
} from './bgp/racks.ts';

/** The first address of the pool. */
const GATEWAY = '10.93.55.1';
const URL = `http://${GATEWAY}/hostname`;
const WEB = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 3
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: web } } }
      containers:
        - name: web
          image: ${AGNHOST}
          args: [netexec]
          resources: { requests: { cpu: 100m } }
          readinessProbe: { httpGet: { path: /healthz, port: 8080 }, periodSeconds: 2, timeoutSeconds: 5 }
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 80, targetPort: 8080 }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: web }
spec:
  parentRefs: [{ name: traefik, namespace: traefik }]
  rules: [{ backendRefs: [{ name: web, port: 80 }] }]
`;

const print = (line: string) => process.stdout.write(`${line}\n`);
const attempt = (...args: string[]): Promise<CliResult> => quorate(['-f', FILE, ...args], { under: AS_OPERATOR });
const kubectl = (args: string, input?: string): Promise<string> =>
  sh(CP1, `kubectl --kubeconfig /etc/kubernetes/admin.conf -s https://127.0.0.1:7445 ${args}`, input);

async function run(...args: string[]): Promise<string> {
  return (await mustRun(['-f', FILE, ...args], { under: AS_OPERATOR })).stdout;
}

async function expectEmptyPlan(): Promise<void> {
  const plan = await run('plan', '-o', 'json');
  expect(JSON.parse(plan), plan).toMatchObject({ changes: 0 });
}

async function untilRoutedTo(hosts: readonly Host[]): Promise<void> {
  const wanted = hosts.map(({ address }) => address).join();
  const isRouted = async (): Promise<boolean> => {
    const hops = (await router.nextHops(GATEWAY)).join();
    if (hops !== wanted) throw new Error(`they are [${hops}]\n${await router.birdc('show protocols')}`);
    return true;
  };
  await until(`the next hops are [${wanted}]`, isRouted, { deadlineMs: 180_000 });
}

const without = (host: Host, hosts: readonly Host[] = HOSTS): readonly Host[] =>
  hosts.filter((other) => other !== host);

async function hostsWithGateway(): Promise<readonly Host[]> {
  await kubectl('-n traefik rollout status deployment/traefik --timeout=3m');
  const nodes = await kubectl('-n traefik get pods -o jsonpath={..nodeName}');
  return HOSTS.filter(({ name }) => nodes.includes(name));
}

const workerWithGateway = async (): Promise<Host> => ((await hostsWithGateway()).includes(W1) ? W1 : W2);

const setPolicy = (policy: string): Promise<string> =>
  kubectl(`-n traefik patch service traefik -p '{"spec": {"externalTrafficPolicy": "${policy}"}}'`);

/** Earlier cases move the pods, and the delay after a power cut depends on how many the host had. */
async function deployOnePodPerNode(): Promise<void> {
  await kubectl('delete deployment web --ignore-not-found --cascade=foreground');
  await kubectl('apply -f -', WEB);
  await kubectl('rollout status deployment/web --timeout=3m');
  print(`web runs on ${await kubectl('get pods -l app=web -o jsonpath={..nodeName}')}`);
}

function printCounts(what: string, requests: readonly Request[]): void {
  const [failed, late] = [requests.filter(hasFailed), requests.filter(isLate)];
  print(`${what}: of ${requests.length} requests, ${failed.length} failed and ${late.length} took more than 3 s`);
}

/** When its paths change, the router sends open connections to other nodes, which reset them. */
function expectOnlyRehashing(what: string, requests: readonly Request[]): void {
  const failed = requests.filter(hasFailed);
  printCounts(what, requests);
  expect(failed.filter(({ result }) => result !== 'ECONNRESET')).toEqual([]);
  // Requests that one change resets were open together. The route goes once, and returns once.
  const moments = failed.filter((one, index) => failed.slice(0, index).every(({ endMs }) => endMs < one.startMs));
  expect(moments.length).toBeLessThanOrEqual(2);
}

beforeAll(openRacks);
afterAll(closeRacks);

it('builds a cluster whose nodes announce the gateway to the router of their zone', async () => {
  expect(await router.exec('ip', 'route', 'show', 'default')).toBe('');
  expect(await sh(W1, `ip route get ${W2.address}`)).toContain(`via ${W1.gateway}`);
  print(await run('up', '--yes'));
  await importAgnhost();
  await deployOnePodPerNode();
  await untilRoutedTo(HOSTS);
  expect(await router.birdc('show protocols all w1')).toMatch(/Hold timer:\s+[\d.]+\/6\n/);
  // API servers cache this version too, and cannot without a conversion.
  expect(await kubectl('-n metallb-system get bgppeers.v1beta1.metallb.io -o name')).toContain(W1.gateway);
  expect(await run('health', '-o', 'json')).toContain('3 of 3 BGP sessions');
});

it('withdraws the route before a planned reboot', async () => {
  const host = await workerWithGateway();
  const requests = await requestsDuring(URL, async () => {
    const reboot = run('machine', 'reboot', host.name, '--yes');
    const session = untilRoutedTo(without(host)).then(() => router.birdc(`show protocols ${host.name}`));
    await Promise.all([reboot, session, host.rack.asFirmware(reboot, [host.name])]);
    expect(await session).toContain('Established');
    await untilRoutedTo(HOSTS);
  });
  expectOnlyRehashing(`reboot of ${host.name}`, requests);
});

it('names a dead peer, and is unhealthy once no session carries the address', async () => {
  await router.birdc('disable w1');
  const partial = await run('health').finally(() => router.birdc('enable w1'));
  print(partial);
  expect(partial).toContain(`BGP peer ${W1.gateway} (AS 64500) has no session with w1`);
  await router.whileDead(async () => {
    await untilRoutedTo([]);
    const [health, diagnosis] = await Promise.all([attempt('health'), attempt('diagnose')]);
    print(`${health.stdout}\n${diagnosis.stdout}`);
    expect(health.exitCode).not.toBe(0);
    expect(health.stdout).toContain(`no BGP session carries traefik/traefik (${GATEWAY})`);
    for (const { gateway } of HOSTS) expect(diagnosis.stdout).toContain(gateway);
  });
  await untilRoutedTo(HOSTS);
});

it.each(['Cluster', 'Local'])('serves again after a power cut, with externalTrafficPolicy %s', async (policy) => {
  await deployOnePodPerNode();
  const host = await workerWithGateway();
  const announcing = policy === 'Local' ? await hostsWithGateway() : HOSTS;
  await setPolicy(policy);
  await untilRoutedTo(announcing);
  let cutMs = 0;
  const seconds = (ms: number): string => `${((ms - cutMs) / 1000).toFixed(1)} s`;
  const requests = await requestsDuring(URL, async () => {
    cutMs = Date.now();
    const dropped = untilRoutedTo(without(host, announcing)).then(() =>
      print(`the route went after ${seconds(Date.now())}`),
    );
    await Promise.all([host.rack.cutPower(host.name), dropped]);
    expect(await router.birdc(`show protocols ${host.name}`)).toContain('Hold timer expired');
    // Until then, other nodes still have its pods as endpoints.
    await kubectl(`wait node/${host.name} --for=condition=Ready=Unknown --timeout=3m`);
  }).finally(() => host.rack.switchOn(host.name));
  printCounts(`power cut of ${host.name}`, requests);
  const affected = requests.filter((request) => hasFailed(request) || isLate(request));
  for (const { startMs, endMs, result } of affected) print(`  ${seconds(startMs)} to ${seconds(endMs)}: ${result}`);
  expect(affected).not.toEqual([]);
  await setPolicy('Cluster');
  await untilRoutedTo(HOSTS);
  await run('health', '--wait');
});

it('keeps a drained node out until it is uncordoned, with externalTrafficPolicy Local', async () => {
  const host = await workerWithGateway();
  await setPolicy('Local');
  const requests = await requestsDuring(URL, () => run('node', 'drain', host.name, '--yes'));
  await setPolicy('Cluster');
  await expectEmptyPlan();
  expect(await router.nextHops(GATEWAY)).not.toContain(host.address);
  await run('node', 'uncordon', host.name);
  await untilRoutedTo(HOSTS);
  expectOnlyRehashing(`drain of ${host.name}`, requests);
});

it('changes the password and removes a peer, and stores the password only in its Secret', async () => {
  const password = await newPassword();
  await describeCluster(without(W2));
  const { stdout, stderr } = await mustRun(['-f', FILE, 'up', '--yes'], { under: AS_OPERATOR });
  await untilRoutedTo(without(W2));
  const files = await sh(
    CP1,
    'grep -rhIi bgp /etc/quorate /etc/kubernetes /var/log/pods /var/log/kubernetes | sort -u',
  );
  const texts = [stdout, stderr, files, await kubectl('get configmaps,bgppeers -A -o json')];
  expect(texts.filter((text) => text.includes(password) || text.includes(btoa(password)))).toEqual([]);
  // A second operator lacks the file.
  await rename(PASSWORD_FILE, `${PASSWORD_FILE}.away`);
  await expectEmptyPlan().finally(() => rename(`${PASSWORD_FILE}.away`, PASSWORD_FILE));
});

it('switches to layer 2 mode and back', async () => {
  const objects = () => kubectl('-n metallb-system get l2advertisements,bgpadvertisements,bgppeers,secrets -o name');
  await describeCluster([]);
  await run('up', '--yes');
  expect((await objects()).split('\n')).toEqual(['l2advertisement.metallb.io/default', 'secret/memberlist']);
  await untilRoutedTo([]);
  await describeCluster();
  await run('up', '--yes');
  expect(await objects()).not.toContain('l2advertisement');
  await untilRoutedTo(HOSTS);
});
