// The examples of docs/guides/network-policies.md do what the guide says.
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AGNHOST, loadAgnhost } from '../../support/applications/image.ts';
import { addressOf, mustRun, onCluster, ROOT } from '../../support/cli.ts';
import { apply, get, kubectl } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';
import { until } from '../../support/wait.ts';

const PORT = 8080;
const OUTSIDE_PORT = 18443;
/** A name with an address outside of the cluster: this host. */
const OUTSIDE_NAME = 'payments.shop.svc.cluster.local';

/** The example with a policy of this name. */
function example(name: string): string {
  const blocks = [
    ...readFileSync(join(ROOT, 'docs/guides/network-policies.md'), 'utf8').matchAll(/^```yaml\n(.*?)^```$/gms),
  ];
  const found = blocks.find(([, text = '']) => text.includes(`name: ${name},`))?.[1];
  return found ?? expect.fail(`docs/guides/network-policies.md has no example ${name}`);
}

const applyText = (input: string) => kubectl(['apply', '-f', '-'], { input });

const pod = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'shop', labels: { app: name } },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [{ name, image: AGNHOST, imagePullPolicy: 'Never', args: ['netexec', `--http-port=${PORT}`] }],
  },
});

/** `open`, or why a pod does not reach a place: TIMEOUT when a policy drops it, DNS when its name does not resolve. */
async function dial(from: string, target: string): Promise<string> {
  const connect = ['exec', '-n', 'shop', from, '--', '/agnhost', 'connect', '--timeout=2s', target];
  return await kubectl(connect).then(
    () => 'open',
    (error: Error) => /^(TIMEOUT|REFUSED|DNS)/m.exec(error.message)?.[1] ?? error.message,
  );
}

/** Waits until every pair is as expected at once: nodes learn of a policy one after the other. */
async function untilSeen(expected: Readonly<Record<string, 'open' | 'TIMEOUT'>>): Promise<void> {
  await until(`the network is ${JSON.stringify(expected)}`, async () => {
    const pairs = Object.keys(expected).map((pair) => pair.split(' > '));
    const seen = await Promise.all(pairs.map(([from = '', to = '']) => dial(from, to)));
    expect(Object.fromEntries(pairs.map((pair, index) => [pair.join(' > '), seen[index]]))).toEqual(expected);
    return true;
  });
}

describe('the guide to network policies', () => {
  let outside: Server;
  let api = '';

  beforeAll(async () => {
    await loadAgnhost();
    outside = createServer((_request, response) => response.end());
    await new Promise<void>((done) => outside.listen(OUTSIDE_PORT, addressOf(1), done));
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } });
    const ports = [{ port: OUTSIDE_PORT }];
    await apply(
      ...['web', 'api', 'other'].map(pod),
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'payments', namespace: 'shop' },
        spec: { clusterIP: 'None', ports },
      },
      {
        apiVersion: 'discovery.k8s.io/v1',
        kind: 'EndpointSlice',
        metadata: { name: 'payments', namespace: 'shop', labels: { 'kubernetes.io/service-name': 'payments' } },
        addressType: 'IPv4',
        endpoints: [{ addresses: [addressOf(1)] }],
        ports,
      },
    );
    await kubectl(['wait', '-n', 'shop', '--for=condition=Ready', 'pod', '--all', '--timeout=10m']);
    const { status } = await get<{ status: { podIP: string } }>('pod', '-n', 'shop', 'api');
    api = `${status.podIP}:${PORT}`;
  });
  afterAll(async () => {
    outside?.close();
    await kubectl(['delete', 'namespace', 'shop', '--ignore-not-found']);
  });

  it('closes all namespaces from cluster.yaml after a warning, and opens them again', async () => {
    const target = `${OUTSIDE_NAME}:${OUTSIDE_PORT}`;
    const file = await variant((document) => document.setIn(['spec', 'security', 'networkPolicy', 'default'], 'deny'));
    const run = async (...args: readonly string[]) => (await mustRun([...args, '-f', file])).stdout;
    expect(await run('plan')).toContain('shop: api (and 2 other pods): ingress and egress');
    await run('up', '--yes');
    await untilSeen({ [`web > ${api}`]: 'TIMEOUT', [`web > ${target}`]: 'TIMEOUT' });
    await applyText(example('web-to-api'));
    await untilSeen({ [`web > ${api}`]: 'open', [`other > ${api}`]: 'TIMEOUT' });
    await kubectl(['delete', 'networkpolicy', '-n', 'shop', 'api-from-web']);
    await untilSeen({ [`web > ${api}`]: 'TIMEOUT' });
    await kubectl(['delete', 'networkpolicy', '-n', 'shop', '--all']);
    await run('health', '--wait', '10m');
    expect(await run('plan')).toContain('nothing to change');
    const { controls } = JSON.parse(await run('security', 'check', '--section', '5.3.2', '-o', 'json'));
    expect(controls).toMatchObject([{ state: 'passed' }]);
    await onCluster('up', '--yes');
    await untilSeen({ [`other > ${api}`]: 'open' });
  });

  it('closes every pod but for DNS', async () => {
    const target = `${OUTSIDE_NAME}:${OUTSIDE_PORT}`;
    await untilSeen({ [`web > ${api}`]: 'open', [`other > ${api}`]: 'open', [`web > ${target}`]: 'open' });
    await applyText(example('default-deny'));
    await untilSeen({ [`web > ${api}`]: 'TIMEOUT', [`other > ${api}`]: 'TIMEOUT', [`web > ${target}`]: 'TIMEOUT' });
  });

  it('opens one connection between two pods', async () => {
    await applyText(example('web-to-api'));
    await untilSeen({ [`web > ${api}`]: 'open', [`other > ${api}`]: 'TIMEOUT' });
  });

  it('opens a DNS name', async () => {
    const text = example('web-to-payments')
      .replace('payments.example.com', OUTSIDE_NAME)
      .replace('443', `${OUTSIDE_PORT}`);
    await applyText(text);
    const target = `${OUTSIDE_NAME}:${OUTSIDE_PORT}`;
    await untilSeen({ [`web > ${target}`]: 'open', [`other > ${target}`]: 'TIMEOUT' });
  });

  it('refuses a policy that the agents would ignore', async () => {
    await expect(applyText(example('web-to-payments').replace('"443"', '"80-443"'))).rejects.toThrow('add endPort');
  });

  it('refuses HTTP rules where Cilium has no Envoy', async ({ skip }) => {
    const envoy = ['exec', '-n', 'kube-system', 'ds/cilium', '-c', 'cilium-agent', '--', 'test', '-x'];
    const hasEnvoy = await kubectl([...envoy, '/usr/bin/cilium-envoy']).then(
      () => true,
      () => false,
    );
    skip(hasEnvoy, 'this image has Envoy');
    const text = example('web-to-payments')
      .replace('ANY', 'TCP')
      .replace('dns: [{ matchPattern: "*" }]', 'http: [{ method: GET }]');
    await expect(applyText(text)).rejects.toThrow('HTTP and TLS rules need Envoy');
  });
});
