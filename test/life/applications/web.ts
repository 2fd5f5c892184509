// A web server behind a Service address and the gateway, and a client on each node.
import { get as httpGet } from 'node:http';
import { expect } from 'vitest';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import type { ObjectOf } from '../../../src/cluster/kube/kinds.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { AGNHOST } from '../../support/applications/image.ts';
import { apply, get, kubectl } from '../../support/kubectl.ts';
import { nodeNames } from '../machines.ts';
import { BUSYBOX } from './images.ts';
import { exposed, podsOf, policyFor, twoReplicas } from './objects.ts';
import { readyPods } from './postgres.ts';
import requests from './requests.sh';

const PORT = 8080;
/** Several, because each goes to a random replica. */
const REQUESTS = 6;
const TIMEOUT_MS = 5_000;
/** BusyBox's httpd queues only nine connections, so on a busy host it drops those of a steady client. */
const SERVER = { image: AGNHOST, args: ['serve-hostname', `--port=${PORT}`], resources: { requests: { cpu: '20m' } } };
/** It listens too, so that only a policy keeps another client out. */
const CLIENT = { image: BUSYBOX, command: ['httpd', '-f', '-p', String(PORT), '-h', '/etc'] };

const urlOf = (host: string): string => `http://${host}/hostname`;

export async function applyWeb(): Promise<void> {
  const readinessProbe = { tcpSocket: { port: PORT }, periodSeconds: 3, timeoutSeconds: 3 };
  const clients = podsOf('client', CLIENT, { terminationGracePeriodSeconds: 1 });
  const route = {
    parentRefs: [{ name: 'traefik', namespace: 'traefik' }],
    rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
  };
  await apply(
    ...exposed('web', 'default', { type: 'LoadBalancer', port: 80, targetPort: PORT }),
    // So only the cluster's default policy keeps one client from another.
    policyFor('client', 'default', { policyTypes: ['Egress'], egress: [{ to: [{ podSelector: {} }] }] }),
    twoReplicas('web', 'default', { ...SERVER, readinessProbe }),
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'client' }, spec: clients },
    { apiVersion: 'gateway.networking.k8s.io/v1', kind: 'HTTPRoute', metadata: { name: 'web' }, spec: route },
  );
}

/** Fails unless every node has a client, and each of its requests gives a line of requests.sh that matches. */
async function expectFromEachNode(wanted: RegExp, hostsFor: (others: readonly V1Pod[]) => string[]): Promise<void> {
  const clients = await readyPods('client');
  const problemsOn = async (node: string): Promise<readonly string[]> => {
    const own = clients.find(({ spec }) => spec?.nodeName === node);
    if (own === undefined) return [`${node}: no client pod is ready`];
    const urls = hostsFor(clients.filter((pod) => pod !== own)).map(urlOf);
    const exec = ['exec', own.metadata?.name ?? '', '--', 'sh', '-c', requests, 'requests', ...urls];
    const output = await kubectl(exec).catch(messageOf);
    const isRight = output.split('\n').filter((line) => wanted.test(line)).length === urls.length;
    return isRight ? [] : [`${node}:\n${output}`];
  };
  const problems = (await Promise.all((await nodeNames()).map(problemsOn))).flat();
  if (problems.length > 0) throw new Error(problems.join('\n'));
}

/** The request to its own port shows that a client would respond to the others. */
export function expectAllowedFromPods(): Promise<void> {
  return expectFromEachNode(/^ok /, () => [...Array<string>(REQUESTS).fill('web'), `127.0.0.1:${PORT}`]);
}

/** Egress to the gateway, and ingress of the other clients. A policy drops packets, so no other error counts. */
export async function expectForbiddenFromPods(): Promise<void> {
  const gateway = await kubectl(['-n', 'traefik', 'get', 'service/traefik', '-o', 'jsonpath={.spec.clusterIP}']);
  const hostsFor = (others: readonly V1Pod[]) => [gateway, ...others.map(({ status }) => `${status?.podIP}:${PORT}`)];
  await expectFromEachNode(/^failed .*timed out/, hostsFor);
}

/** From outside the cluster, through the address of a LoadBalancer Service. */
export async function expectServedAt(namespace: string, service: string): Promise<void> {
  const { status } = await get<ObjectOf<'Service'>>('-n', namespace, 'service', service);
  const url = urlOf(status?.loadBalancer?.ingress?.[0]?.ip ?? expect.fail(`the Service ${service} has no address`));
  const responses = await Promise.all(Array.from({ length: REQUESTS }, () => request(url)));
  expect(responses, url).toEqual(responses.map(() => 'HTTP 200'));
}

/** On a new connection. Returns the status, or the error. */
function request(url: string): Promise<string> {
  return new Promise((resolve) => {
    const call = httpGet(url, { agent: false, timeout: TIMEOUT_MS }, (response) => {
      response.resume();
      resolve(`HTTP ${response.statusCode}`);
    });
    call.on('timeout', () => call.destroy(new Error(`no response within ${TIMEOUT_MS} ms`)));
    call.on('error', (error) => resolve(error.message));
  });
}
