// A worker loses its link, and keeps its power and its storage. No command may start a second PostgreSQL on a guess.
// Each test needs the one before it.
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { podsOf } from '../life/applications/objects.ts';
import { DatabaseClient, postgresContainer } from '../life/applications/postgres.ts';
import { mustRun, quorate, start } from '../support/cli.ts';
import { clusterFile, type Machine } from '../support/clusters.ts';
import { breakLink, type Mend } from '../support/faults/link-faults.ts';
import { BMC_PASSWORD } from '../support/fencing/bmc.ts';
import { PASSWORD_FILE, type RackDevices, startRackDevices } from '../support/fencing/rack-devices.ts';
import { countServers } from '../support/fencing/servers.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { San } from '../support/san/driver.ts';
import { postgresImage } from '../support/upstream/postgres-images.ts';
import { DEADLINE_MS, until } from '../support/wait.ts';

const CLUSTER = 'e2e-cut-off';
const RACK = 'cut-hosts';
const FILE = clusterFile(CLUSTER);
const WORKERS = ['w1', 'w2'];
const PORT = 30_432;
const hosts = useSshHosts(RACK, '10.93.44', { workers: 2, installedFor: CLUSTER });
const { rack } = hosts;
const san = new San(rack, (host) => rack.machine(host).address);
let devices: RackDevices;
let client: DatabaseClient | undefined;
let mend: Mend | undefined;
let sampler: NodeJS.Timeout | undefined;
let mostServers = 0;

const attempt = (...args: readonly string[]) => quorate(['-f', FILE, ...args]);
const must = (...args: readonly string[]) => mustRun(['-f', FILE, ...args]);

async function kubectl(args: readonly string[], stdin?: string): Promise<string> {
  const argv = ['kubectl', '--kubeconfig', '/etc/kubernetes/admin.conf', ...args];
  return (await hosts.exec('cp1', argv, { stdin, timeoutMs: DEADLINE_MS })).stdout;
}

function configure(hasDevices: boolean, without?: string): void {
  const machines = ({ name }: Machine) =>
    name === without
      ? undefined
      : {
          ssh: { user: 'root', keyPath: hosts.keyPath },
          ...(hasDevices && WORKERS.includes(name) && { fencing: devices.settingsOf(name) }),
        };
  clusterFile(CLUSTER, { machines });
}

const databaseNode = () => kubectl(['get', 'pod', 'db-0', '-o', 'jsonpath={.spec.nodeName}']);

async function untilWrittenOn(node: string): Promise<void> {
  await until(`db-0 is on ${node}`, async () => (await databaseNode()) === node, { everyMs: 1_000 });
  await client?.untilWritten();
}

async function cutOff(node: string): Promise<void> {
  mend = await breakLink(rack, node, 'cut-off');
  await kubectl(['wait', `node/${node}`, '--for=condition=Ready=Unknown', '--timeout=10m']);
}

async function expectRefused(args: readonly string[], confirm: string): Promise<void> {
  const { exitCode, stderr } = await attempt(...args);
  process.stdout.write(`$ quorate ${args.join(' ')}\n${stderr.split('\n').slice(-8).join('\n')}\n`);
  expect(stderr).toContain('default/db-0 can run twice');
  expect(stderr).toMatch(new RegExp(`then run: quorate -f \\S+ ${args.join(' ')} --confirm ${confirm}\n`));
  expect([exitCode, countServers(RACK), devices.switched.at(-1)?.includes('off') ?? false]).toEqual([3, 1, false]);
}

beforeAll(async () => {
  devices = await startRackDevices(rack, WORKERS);
  await writeFile(join(dirname(FILE), PASSWORD_FILE), BMC_PASSWORD, { mode: 0o600 });
  configure(true);
  await must('up', '--yes');
  const { reference, archive } = await postgresImage();
  const stdin = await readFile(archive);
  for (const { name } of rack.machines)
    await hosts.exec(name, ['ctr', '-n', 'k8s.io', 'images', 'import', '-'], { stdin, timeoutMs: DEADLINE_MS });
  await san.start();
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'db' } }];
  const spec = podsOf('db', postgresContainer(reference), { volumes });
  const service = { type: 'NodePort', selector: { app: 'db' }, ports: [{ port: 5432, nodePort: PORT }] };
  const items = [
    ...(await san.volume('db', 'default')),
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec },
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'db' }, spec: service },
  ];
  await kubectl(['cordon', 'w2']);
  await kubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  const table = ['psql', '-h', '127.0.0.1', '-c', 'create table if not exists writes (n bigint primary key)'];
  await until('db has its table', () => kubectl(['exec', 'db-0', '--', ...table]), { everyMs: 2_000 });
  await kubectl(['uncordon', 'w2']);
  client = new DatabaseClient(rack.machine('cp1').address, PORT);
  sampler = setInterval(() => {
    mostServers = Math.max(mostServers, countServers(RACK));
  }, 250);
  // A watcher has checked the devices, and does not run any more.
  const watcher = start(['node', 'fence', '--watch', '-f', FILE]);
  const lease = ['get', 'lease', 'quorate-fence-watcher', '-n', 'kube-system', '-o', 'jsonpath={..annotations.*}'];
  await until('the watcher covers both workers', async () => JSON.parse(await kubectl(lease)).nodes.length === 2);
  watcher.kill();
  await watcher;
});

afterEach(async () => {
  await client?.expectNothingLost();
  expect([mostServers, await san.takeReports()]).toEqual([1, []]);
});

afterAll(async () => {
  clearInterval(sampler);
  await Promise.all([mend?.(), san.stop(), client?.stop(), devices.stop()]);
});

it('restore refuses while the newer pod may run, and goes on once a device has switched its worker off', async () => {
  await must('backup', 'save');
  await kubectl(['cordon', 'w1']);
  await kubectl(['delete', 'pod', 'db-0']);
  await untilWrittenOn('w2');
  await cutOff('w2');
  const restore = ['restore', 'latest', '--yes', '--confirm', CLUSTER];
  configure(false);
  await expectRefused(restore, 'w2');
  expect(await databaseNode()).toBe('w2');
  configure(true);
  const { stdout, stderr } = await attempt(...restore);
  expect(stdout, stderr).toContain('is restored');
  expect(devices.switched).toEqual(['w2 off by BMC']);
  await untilWrittenOn('w1');
  await mend?.();
  await must('machine', 'start', 'w2');
  await kubectl(['wait', 'node/w2', '--for=condition=Ready', '--timeout=10m']);
});

it('so does every command that removes the worker', async () => {
  await cutOff('w1');
  configure(false);
  await expectRefused(['machine', 'replace', 'w1', '--yes'], 'w1');
  await expectRefused(['reset', 'w1', '--yes'], 'w1');
  configure(true, 'w1');
  const { phases } = JSON.parse((await attempt('plan', '-o', 'json')).stdout);
  expect(JSON.stringify(phases)).toContain('"irreversible":[{"effect":"frees-pods","name":"w1"');
  await expectRefused(['up', '--yes'], 'w1');
  expect(await databaseNode()).toBe('w1');
  configure(true);
  const { exitCode, stderr } = await attempt('machine', 'replace', 'w1', '--yes');
  // 12: no new host has taken its place yet.
  expect([exitCode, devices.switched.at(-1)], stderr).toEqual([12, 'w1 off by BMC']);
  await untilWrittenOn('w2');
});

it('reset stops the pods of a reachable worker whose kubelet is down, and asks for no name', async () => {
  await kubectl(['patch', 'node', 'cp1', '-p', '{"spec":{"taints":null}}']);
  await hosts.inside('w2', 'systemctl', 'stop', 'kubelet');
  await kubectl(['wait', 'node/w2', '--for=condition=Ready=Unknown', '--timeout=10m']);
  const { stdout, stderr } = await attempt('reset', 'w2', '--yes');
  expect(stdout, stderr).toContain('w2 has left');
  await untilWrittenOn('cp1');
});
