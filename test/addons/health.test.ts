// Each built-in add-on is broken in two ways from its issue tracker, while its pods stay ready.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import type { HealthReport } from '../../src/cli/commands/health.ts';
import type { V1Service } from '../../src/cluster/kube/api-types.ts';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { LOCAL_VOLUMES_DIR } from '../../src/node/paths.ts';
import { PAUSE } from '../support/applications/charts.ts';
import { CLUSTER_FILE, mustOnMachine, quorate } from '../support/cli.ts';
import { apply, get, kubectl } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until as poll } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'jobs'));

// Each health check costs CPU seconds that the cluster needs.
const until: typeof poll = (what, probe) => poll(what, probe, { everyMs: 5_000 });
const JOBS = ['metrics', 'scrapes', 'service-addresses', 'volumes', 'routes'];
const run = (line: string, ...more: string[]) => kubectl([...line.split(' '), ...more]);
const patch = (what: string, path: string, value: unknown) =>
  run(`patch ${what} --type=json -p`, JSON.stringify([{ op: 'add', path, value }]));
const read = async <T>(command: string, env?: Record<string, string>): Promise<T> =>
  JSON.parse((await quorate([command, '-o', 'json', '-f', CLUSTER_FILE], { env })).stdout);
const failuresOf = ({ conditions }: HealthReport) => conditions.filter(({ state }) => state === 'failed');
const object = (apiVersion: string, kind: string, name: string, spec: object, namespace = 'default') => ({
  ...{ apiVersion, kind, metadata: { name, namespace }, spec },
});
const route = (name: string, backend: string) =>
  object('gateway.networking.k8s.io/v1', 'HTTPRoute', name, {
    parentRefs: [{ name: 'traefik', namespace: 'traefik' }],
    hostnames: [`${name}.test`],
    rules: [{ backendRefs: [{ name: backend, port: 80 }] }],
  });
const claimed = (name: string, mode = 'ReadWriteOnce') => [
  object('v1', 'PersistentVolumeClaim', name, { accessModes: [mode], resources: { requests: { storage: '1Mi' } } }),
  object('v1', 'Pod', name, {
    containers: [{ name, image: PAUSE }],
    volumes: [{ name, persistentVolumeClaim: { claimName: name } }],
  }),
];

/** Returns what `diagnose` finds, once the jobs and nothing else fail. */
async function noticed(): Promise<string> {
  await until('health notices every broken job', async () => {
    const failures = failuresOf(await read<HealthReport>('health'));
    expect(
      failures.map(({ id }) => id),
      JSON.stringify(failures),
    ).toEqual(JOBS);
    return true;
  });
  const { situations } = await read<Diagnosis>('diagnose');
  const text = situations.map(({ found, command }) => `${found.join('; ')} -> ${command}`).join('\n');
  process.stdout.write(`${text}\n`);
  return text;
}

const healthy = () =>
  until('every job is done', async () => {
    const report = await read<HealthReport>('health');
    expect(report.conditions.filter(({ id, state }) => JOBS.includes(id) && state !== 'ok')).toEqual([]);
    expect(failuresOf(report)).toEqual([]);
    return report;
  });

beforeAll(() => buildForSuite('jobs', CLUSTER_FILE));

it("is healthy although the user's Service, claim and route are broken", async () => {
  const service = object('v1', 'Service', 'empty', {
    type: 'LoadBalancer',
    selector: { app: 'none' },
    ports: [{ port: 80 }],
  });
  await apply(service, route('lost', 'missing'), ...claimed('shared', 'ReadWriteMany'));
  await until('both are noted', async () => {
    const { notes, healthy: isHealthy } = await healthy();
    expect(notes.map(({ text }) => text).join('\n')).toMatch(
      /default\/shared asks for ReadWriteMany.*route default\/lost is not served/s,
    );
    return isHealthy;
  });
});

it("ends a slow request as Traefik's flag says", async () => {
  const { status } = await get<V1Service>('service', 'traefik', '-n', 'traefik');
  const socket = connect(80, status?.loadBalancer?.ingress?.[0]?.ip ?? '').resume();
  socket.write('POST / HTTP/1.1\r\n');
  await once(socket, 'close');
  const logs = await run('-n traefik logs deployment/traefik');
  process.stdout.write(`${logs.split('\n').find((line) => line.includes('Traefik version'))}\n`);
  expect(await run('-n traefik get deployment traefik -o jsonpath={..args}')).toContain('readTimeout=3s');
});

it('plans what applications lose', async () => {
  const file = join(tmpdir(), 'quorate-jobs.yaml');
  const text = readFileSync(CLUSTER_FILE, 'utf8').replace('.200-10.166.0.249', '.220-10.166.0.229');
  writeFileSync(file, text.replace('gateway: true', 'gateway: false'));
  const { stdout } = await quorate(['plan', '-f', file]);
  expect(stdout).toMatch(/these Services lose their address.*default\/empty \(10\.166\.0\.20\d\)/);
  expect(stdout).toContain('lose their gateway: default/lost (lost.test)');
});

it("blames this host's clock, and issues no certificate by it", async () => {
  const shift = 'const { now } = Date; Date.now = () => now() + 7200000';
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(shift)}` };
  const report = await read<HealthReport>('health', env);
  expect(failuresOf(report)).toEqual([]);
  expect(report.notes).toContainEqual(
    expect.objectContaining({ text: expect.stringMatching(/clock is 120 min ahead of all machines/) }),
  );
  const { exitCode, stderr } = await quorate(['certs', 'renew', '--all', '--yes', '-f', CLUSTER_FILE], { env });
  expect([exitCode, stderr]).toEqual([3, expect.stringContaining('so it cannot issue certificates')]);
});

it('notices the first way to break each', async () => {
  // metallb/metallb#462
  await apply(
    object('metallb.io/v1beta1', 'IPAddressPool', 'second', { addresses: ['10.166.0.205/32'] }, 'metallb-system'),
  );
  // rancher/local-path-provisioner#283
  await run('label --overwrite namespace local-path-storage pod-security.kubernetes.io/enforce=baseline');
  await apply(...claimed('first'));
  // traefik/traefik#8974
  await patch('-n traefik gateway traefik', '/spec/listeners/0/port', 1000);
  // kubernetes-sigs/metrics-server#971: one kubelet refuses it.
  await patch('clusterrole system:metrics-server', '/rules/0/resourceNames', ['cp1', 'w1']);
  // prometheus/prometheus#3255
  const role = await get<{ rules: object[] }>('clusterrole', 'quorate:prometheus');
  await patch('clusterrole quorate:prometheus', '/rules', []);
  const found = await noticed();
  for (const cause of [/kubelet of w2/, /no target of .*403/, /overlaps/, /violates PodSecurity/, /no valid listener/])
    expect(found).toMatch(cause);
  await run(/quorate kubectl (label .*)/.exec(found)?.[1] ?? '');
  await run('-n metallb-system delete ipaddresspool second');
  await patch('-n traefik gateway traefik', '/spec/listeners/0/port', 80);
  await patch('clusterrole system:metrics-server', '/rules/0/resourceNames', []);
  await patch('clusterrole quorate:prometheus', '/rules', role.rules);
  await run('delete pod/first pvc/first');
  await until('the claim has left no volume', async () => (await run('get pv -o name')) === '');
  await healthy();
});

it('notices the second way to break each', async () => {
  // traefik/traefik#11999
  await patch('clusterrole quorate:traefik', '/rules/4/verbs', ['get']);
  await run('-n traefik delete pod --all --wait=false --grace-period=1');
  // rancher/local-path-provisioner#282: the helper cannot make the directory.
  for (const name of ['w1', 'w2']) await mustOnMachine(name, `rm -rf ${LOCAL_VOLUMES_DIR} && : > ${LOCAL_VOLUMES_DIR}`);
  await apply(...claimed('second'));
  // metallb/metallb#2274
  await run('label node w1 w2 node.kubernetes.io/exclude-from-external-load-balancers=');
  // kubernetes-sigs/metrics-server#399
  await patch('-n kube-system service metrics-server', '/spec/ports/0/targetPort', 4443);
  // The API server's open connection outlives the change.
  await run('-n kube-system rollout restart deployment metrics-server');
  // prometheus-operator/prometheus-operator#2939
  await patch('-n quorate-monitoring service alertmanager-peers', '/spec/selector', { app: 'other' });
  await until('Traefik has restarted', async () => {
    const ready = await run('-n traefik get pods -o jsonpath={..ready}{..deletionTimestamp}');
    return ready === 'true true';
  });
  await apply(route('new', 'empty'));
  const found = await noticed();
  for (const cause of [
    /metrics API does not answer/,
    /no Alertmanager/,
    /every worker has the label/,
    /default\/second: (?!running PreBind)/,
    /not read default\/new/,
  ])
    expect(found).toMatch(cause);
});
