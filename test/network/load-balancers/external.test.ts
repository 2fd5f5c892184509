// Planned stops of API servers behind a load balancer that quorate cannot tell anything. HAProxy is set up as a Network
// Load Balancer of AWS: slow health checks, no second try at another target, all targets if none is healthy.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { mustRun } from '../../support/cli.ts';
import { type Connections, connect, startConnecting } from '../../support/clients/connection-client.ts';
import type { Differences } from '../../support/clusters.ts';
import { useSshHosts } from '../../support/hosts/ssh-hosts.ts';
import { until } from '../../support/wait.ts';

const HOSTS = { controlPlanes: 3, workers: 0, loadBalancers: 1 };
const { inside, machines, clusterYaml } = useSshHosts('e2e-nlb', '10.84.0', HOSTS);
const planes = machines.filter(({ role }) => role === 'control-plane');
const balancer = machines.find(({ role }) => role === 'loadbalancer')?.address ?? expect.fail('no load balancer');
/** Seconds between health checks: of the module for AWS, and of its first release. Both need two results in a row. */
const LISTENERS = [
  { interval: 5, endpoint: `${balancer}:6443` },
  { interval: 10, endpoint: `${balancer}:7443` },
] as const;
/** The delay behind quorate's own load balancers, which c5ed887 also used behind external ones. */
const SHORT_DELAY = { apiServer: { extraArgs: { 'shutdown-delay-duration': '5s' } } };
let directory = '';
let file = '';

function listener({ interval, endpoint }: (typeof LISTENERS)[number]): string {
  const servers = (check: string) => planes.map(({ name, address }) => `  server ${name} ${address}:6443 ${check}`);
  return `frontend every-${interval}s
  bind ${endpoint}
  use_backend all if { nbsrv(healthy-${interval}s) eq 0 }
  default_backend healthy-${interval}s
backend healthy-${interval}s
  option httpchk GET /readyz
  default-server inter ${interval}s fall 2 rise 2
${servers('check check-ssl verify none').join('\n')}
${interval === LISTENERS[0].interval ? `backend all\n${servers('').join('\n')}\n` : ''}`;
}

const HAPROXY = `defaults
  mode tcp
  balance roundrobin
  retries 0
  timeout connect 10s
  timeout check 4s
  timeout client 1h
  timeout server 1h
${LISTENERS.map(listener).join('')}`;

const writeCluster = (settings: Differences) => writeFile(file, clusterYaml('e2e-external-balancer', settings));

/** Runs quorate under a client for each listener. Returns what it printed, and their failed connections. */
async function underClients(title: string, ...args: readonly string[]) {
  const clients = LISTENERS.map(({ endpoint }) => startConnecting(endpoint));
  const stop = () => Promise.all(clients.map((client) => client.stop()));
  const { stdout, stderr, durationMs } = await mustRun([...args, '--yes', '-f', file]).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const results: readonly Connections[] = await stop();
  const lines = results.map(
    ({ opened, failed }, index) =>
      `  checks every ${LISTENERS[index]?.interval} s: ${opened} connections, failed: ${JSON.stringify(failed)}`,
  );
  process.stdout.write(`${title}, ${Math.round(durationMs / 1000)} s\n${lines.join('\n')}\n`);
  for (const { opened } of results) expect(opened).toBeGreaterThan(0);
  return { printed: (stdout + stderr).replaceAll(/\s+/g, ' '), failed: results.map(({ failed }) => failed) };
}

const processIds = (program: string): Promise<readonly string[]> =>
  Promise.all(planes.map(async ({ name }) => (await inside(name, 'pgrep', '-x', program)).stdout));

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-balancer-'));
  file = join(directory, 'cluster.yaml');
  const script = 'printf %s "$1" > /etc/haproxy/haproxy.cfg && systemctl restart haproxy';
  await inside('lb1', 'sh', '-c', script, 'sh', HAPROXY);
  // The client notices a closed port behind the load balancer.
  expect(await connect(LISTENERS[0].endpoint)).toBeDefined();
  await writeCluster(SHORT_DELAY);
  // QUORATE_TEST_BUILDER names the launcher of a release that knows the settings of `init`, to roll its cluster.
  const launcher = process.env.QUORATE_TEST_BUILDER;
  await mustRun(['up', '--yes', '-f', file], launcher === undefined ? {} : { launcher });
  for (const { endpoint } of LISTENERS) {
    await until(`${endpoint} serves`, async () => (await connect(endpoint)) === undefined);
  }
});
afterAll(() => rm(directory, { recursive: true, force: true }));

describe('behind a load balancer with the health checks of AWS', () => {
  it('the roll that brings the longer delay warns that connections can fail, and they do', async () => {
    await writeCluster({});
    const { printed, failed } = await underClients('API servers with a delay of 5 s', 'up');
    expect(printed).toContain('stops 5 s after it reports not ready');
    // Two checks, 10 s apart, cannot both fall into 5 s.
    expect(failed[1]).not.toEqual({});
  });

  it('a rolling change of API servers and kubelets refuses no connection', async () => {
    const programs = async () => [...(await processIds('kube-apiserver')), ...(await processIds('kubelet'))];
    const before = await programs();
    // As in an upgrade, the kubelet restarts too.
    await writeCluster({
      apiServer: { extraArgs: { 'event-ttl': '2h' } },
      kubelet: { containerLogMaxFiles: 4 },
    });
    const { printed, failed } = await underClients('API servers with the default delay', 'up');
    expect(failed).toEqual([{}, {}]);
    expect(printed).not.toContain('new connections can fail');
    expect((await programs()).filter((id, index) => id === before[index])).toEqual([]);
  });

  it('the removal of a control plane refuses no connection', async () => {
    const { failed } = await underClients('removal of cp3', 'reset', 'cp3');
    expect(failed).toEqual([{}, {}]);
    await expect(inside('cp3', 'pgrep', '-x', 'kube-apiserver')).rejects.toThrow();
  });
});
