// The last release builds a cluster over SSH from a file that names only its hosts. This version has other defaults.
// Each test needs the one before it.
import { rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { V1Pod } from '../../src/cluster/kube/api-types.ts';
import { FAMILIES } from '../../src/core/error-codes.ts';
import { CLUSTER_FILE_PATH } from '../../src/node/paths.ts';
import { bareFile } from '../helpers/spec/bare-file.ts';
import { podsOf } from '../life/applications/objects.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { checkOutRelease, LAST_RELEASE, runRelease } from '../support/release.ts';
import { until } from '../support/wait.ts';

const CLUSTER = 'bare-file';
const RELEASED_VERSION = 'v1.37.3';
const FILE = clusterFile(CLUSTER).replace('.yaml', '-written.yaml');
const checkedOut = checkOutRelease(LAST_RELEASE);
const hosts = useSshHosts('bare-hosts', '10.93.61', { installedFor: CLUSTER });

const BARE = stringify({
  ...bareFile('ssh'),
  metadata: { name: CLUSTER },
  spec: {
    kubernetesVersion: RELEASED_VERSION,
    controlPlaneEndpoint: '10.93.61.10',
    machines: hosts.machines.map(({ name, role, address }) => ({
      name,
      role,
      ssh: { host: address, user: 'root', keyPath: hosts.keyPath },
    })),
  },
});

async function run(...args: readonly string[]) {
  const { exitCode, stdout, stderr, durationMs } = await quorate([...args, '-f', FILE]);
  const said = `${stderr}\n${stdout}`;
  process.stdout.write(`$ quorate ${args.join(' ')}\n${said}\nexit code ${exitCode} after ${durationMs} ms\n`);
  return { exitCode, said };
}

async function kubectl(args: readonly string[], stdin?: string): Promise<string> {
  const argv = ['kubectl', '--kubeconfig', '/etc/kubernetes/admin.conf', ...args];
  return (await hosts.exec('cp1', argv, { stdin, timeoutMs: 120_000 })).stdout;
}

const read = async (host: string, path: string) => (await hosts.inside(host, 'cat', path)).stdout;

/** The ready pods of the applications, with their containers. */
async function containers(): Promise<readonly string[]> {
  const { items }: { items: V1Pod[] } = JSON.parse(await kubectl(['get', 'pods', '-o', 'json']));
  return items.flatMap(({ metadata, status }) =>
    (status?.containerStatuses ?? []).flatMap(({ ready, containerID }) =>
      ready ? `${metadata?.name} ${containerID}` : [],
    ),
  );
}

const untilPodsRun = () => until('both pods run', async () => (await containers()).length === 2);

async function expectFlannelAndPolicy(): Promise<void> {
  const daemons = await kubectl(['get', 'daemonsets', '-A', '-o', 'name']);
  expect(daemons).toContain('flannel');
  expect(daemons).not.toContain('cilium');
  expect(await kubectl(['get', 'networkpolicies', '-o', 'name'])).toContain('/web');
}

let archive = '';
let before: readonly string[] = [];
let kept: readonly string[] = [];

beforeAll(async () => {
  const checkout = await checkedOut;
  const released = (...args: readonly string[]) => runRelease(checkout, [...args, '-f', FILE]);
  await writeFile(FILE, BARE);
  await released('up', '--yes');
  const image = imageReference('pause', RELEASED_VERSION);
  const daemonSet = (name: string, more = {}) => ({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name },
    spec: podsOf(name, { image, ...more }),
  });
  const policy = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'web' },
    spec: { podSelector: { matchLabels: { app: 'web' } } },
  };
  const items = [daemonSet('web'), daemonSet('agent', { securityContext: { privileged: true } }), policy];
  await kubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await untilPodsRun();
  before = await containers();
  archive = JSON.parse(await released('backup', 'save', '--to', checkout, '-o', 'json')).path;
});

afterAll(async () => rm(await checkedOut, { recursive: true, force: true }));

it.each(['health --wait 3m', 'status', 'diagnose'])('%s finds nothing wrong before the first up', async (command) => {
  expect((await run(...command.split(' '))).exitCode).toBe(0);
});

it('up names each changed default, and stops for the privileged pod before any change', async () => {
  const copy = await read('cp1', CLUSTER_FILE_PATH);
  const { exitCode, said } = await run('up', '--yes');
  expect(exitCode).toBe(FAMILIES.precondition);
  expect(said).toMatch(/namespace default: agent-\w+: privileged/);
  for (const field of ['nodeLocal', 'applicationFailover', 'unhealthy', 'longLivedTokens', 'podPidsLimit'])
    expect(said).toContain(`${field} becomes`);
  expect(said).not.toContain('cannot be checked');
  expect(await read('cp1', CLUSTER_FILE_PATH)).toBe(copy);
  const [, lines = ''] = /to keep the old values.*\n([\s\S]*?)\n.*to accept/.exec(said) ?? [];
  kept = lines.split('\n').map((line) => `  ${line.trim()}\n`);
});

it('with the lines that it printed, up applies the other defaults, and every container keeps running', async () => {
  await writeFile(FILE, BARE + kept.join(''));
  const { exitCode, said } = await run('up', '--yes');
  expect([exitCode, said]).toEqual([0, expect.stringContaining('applicationFailover becomes fast')]);
  expect(await containers()).toEqual(before);
  await expectFlannelAndPolicy();
  expect(await read('w1', '/var/lib/kubelet/config.yaml')).toContain('podPidsLimit: 4096');
  expect((await mustRun(['plan', '--exit-code', '-f', FILE])).stdout).not.toContain('becomes');
  await kubectl(['delete', 'pods', '-l', 'app=agent']);
  await untilPodsRun();
});

it('its backup restores on empty hosts with the bare file, as it was saved', async () => {
  await writeFile(FILE, BARE);
  await hosts.rack.destroy('cp1', 'w1');
  for (const host of ['cp1', 'w1']) await hosts.install(host);
  expect((await run('restore', archive, '--confirm', CLUSTER)).exitCode).toBe(0);
  await expectFlannelAndPolicy();
  expect(await read('w1', '/var/lib/kubelet/config.yaml')).not.toContain('podPidsLimit');
  await kubectl(['delete', 'pods', '--all']);
  await untilPodsRun();
  expect((await run('plan')).said).toContain('DEFAULT_CHANGED');
});
