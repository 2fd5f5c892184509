// Moves that do not go as planned: a worker was copied, and a member does not survive the transport.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { StatusReport } from '../../src/cluster/status/status.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';

const [HOME, AWAY] = ['10.93.31', '10.93.131'];
const PLANES = ['cp1', 'cp2', 'cp3'];
// The rack's hosts w1 and w2 take turns as the cluster's w1 and its copy.
const { rack, inside, clusterYaml } = useSshHosts('e2e-move-hosts', HOME, {
  controlPlanes: 3,
  workers: 2,
  installedFor: 'e2e-move',
});
const directory = await mkdtemp(join(tmpdir(), 'quorate-move-'));
afterAll(() => rm(directory, { recursive: true, force: true }));

const file = join(directory, 'cluster.yaml');
const UP = ['up', '--yes', '-f', file];
const shell = async (host: string, script: string) => (await inside(host, 'sh', '-c', script)).stdout;
const kubectl = async (...args: readonly string[]) => (await mustRun(['-f', file, 'kubectl', ...args])).stdout;
const status = async () => JSON.parse((await quorate(['status', '-o', 'json', '-f', file])).stdout) as StatusReport;
const files = (host: string) => shell(host, 'find /etc/kubernetes /etc/quorate -type f -exec sha256sum {} + | sort');
// kube-proxy then has the endpoint, and the kubelet of a control plane needs its own etcd member.
const atHome = clusterYaml('e2e-move', { loadBalancer: { nodeLocal: false } });
const writeCluster = (prefix: string, worker: number) =>
  writeFile(file, atHome.replaceAll(`${HOME}.21`, `${HOME}.${worker}`).replaceAll(HOME, prefix));

it('builds the cluster', async () => {
  await writeCluster(HOME, 21);
  await mustRun(UP);
});

it('a copied worker is refused before anything changes', async () => {
  await rack.bootCopy('w1', 'w2', `${HOME}.71`);
  await writeCluster(HOME, 71);
  const before = await Promise.all(['cp1', 'w2'].map(files));
  const { stderr } = await quorate(UP);
  expect(stderr).toContain(`this cluster still runs at ${HOME}.21`);
  expect(stderr).toContain('the original of w1: port 10250 serves its certificate');
  expect(await Promise.all(['cp1', 'w2'].map(files))).toEqual(before);
});

it('an original that accepts no connections is found by its Lease', async () => {
  const chain = 'add chain inet closed input { type filter hook input priority 0; policy drop; }';
  await inside(
    'w1',
    'nft',
    `add table inet closed; ${chain}; add rule inet closed input ct state established accept; add rule inet closed input iifname lo accept`,
  );
  const before = await files('cp1');
  expect((await quorate(UP)).stderr).toContain('the original of w1: another kubelet renews its Lease');
  expect(await files('cp1')).toEqual(before);
});

it('the worker moves once its original is off', async () => {
  await rack.cutPower('w1');
  await mustRun(UP);
  expect(await kubectl('get', 'node/w1', '-o', 'jsonpath={.status.addresses[0].address}')).toBe(`${HOME}.71`);
});

let memberIds: readonly string[];

it("in another subnet, the worker's original is found behind its firewall", async () => {
  memberIds = (await status()).etcd.map(({ id }) => id).sort();
  await rack.bootAt(Object.fromEntries(PLANES.map((name) => [name, rack.machine(name).address.replace(HOME, AWAY)])));
  await shell('cp1', 'dd if=/dev/zero of=/var/lib/etcd/member/snap/db bs=4096 count=2 conv=notrunc,fsync');
  await rack.bootCopy('w2', 'w1', `${AWAY}.71`);
  await writeCluster(AWAY, 71);
  const { stderr } = await quorate(['plan', '-f', file]);
  await rack.cutPower('w2');
  expect(stderr).toContain('the original of w1: a host with its SSH host key and its firewall responds');
});

it('the move finishes without the damaged member, and names it', async () => {
  const { stderr } = await quorate(UP);
  expect(stderr).toContain('code: ETCD_MEMBER_LOST');
  expect(stderr).toContain('quorate etcd member replace cp1 && quorate up');
  for (const name of PLANES) expect(await shell(name, 'nft list tables')).not.toContain('quorate_moved');
  expect(await kubectl('-n', 'kube-system', 'get', 'configmap/kube-proxy', '-o', 'yaml')).toContain(`${AWAY}.10:6443`);
  expect((await status()).etcd.map(({ id }) => id).sort()).toEqual(memberIds);
});

it('machine replace makes the cluster whole', async () => {
  await mustRun(['machine', 'replace', 'cp1', '--yes', '-f', file]);
  await mustRun(['health', '-f', file]);
  expect((await status()).etcd.filter(({ id }) => memberIds.includes(id))).toHaveLength(2);
});
