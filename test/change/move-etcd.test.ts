// The steps of a move against real etcd members. The test starts etcd in place of systemd, and there is no API.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { createToolbox } from '../../src/change/engine/toolbox.ts';
import { issueCredentials, startComponents } from '../../src/change/move/host.ts';
import { COPY_PREFIX } from '../../src/change/move/members.ts';
import { refuseRunningOriginals } from '../../src/change/move/originals.ts';
import { MOVE_PHASES } from '../../src/change/move/phases.ts';
import type { Toolbox } from '../../src/change/plan/toolbox.ts';
import { etcdctl } from '../../src/cluster/etcd/etcdctl.ts';
import { readSurvivor } from '../../src/cluster/etcd/survivors.ts';
import { findMove } from '../../src/cluster/view/moved-hosts.ts';
import { silentContext } from '../../src/core/context.ts';
import { createFleet } from '../../src/machines/fleet.ts';
import type { Machine } from '../../src/machines/machine.ts';
import { etcdFlags, initialCluster, peerURL } from '../../src/node/control-plane/etcd.ts';
import { flagArguments } from '../../src/node/control-plane/static-pod.ts';
import { CLUSTER_PATH } from '../../src/node/paths.ts';
import { generateSharedMaterial, sharedFiles } from '../../src/pki/shared.ts';
import type { ClusterSpec, MachineSpec } from '../../src/spec/types.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { VERSION } from '../support/versions.ts';
import { until } from '../support/wait.ts';
import { Hosts } from './move-etcd/hosts.ts';

vi.mock('../../src/change/move/host.ts', async (original) => ({ ...(await original()), startComponents: vi.fn() }));

const ctx = silentContext();
const material = await generateSharedMaterial(ctx, Date.now());
const directory = await mkdtemp(join(tmpdir(), 'quorate-move-'));
const wanted = requiredArtifacts({ ...makeSpec({ etcdMachines: 3 }), kubernetesVersion: VERSION }).filter(
  ({ kind, name }) => kind === 'binary' && name.startsWith('etcd'),
);
const programs = (await pullArtifacts(ctx, wanted, {})).map(({ path }) => path);
const hosts = new Hosts(directory, programs);
const acknowledged: string[] = [];
const KILLED = new Error('the run is killed');
let subnets = 0;
let spec = inNewSubnet();
let ids: readonly string[];

function inNewSubnet(): ClusterSpec {
  return makeSpec({ prefix: `10.99.${subnets++}`, controlPlanes: 0, workers: 0, etcdMachines: 3 });
}

const hostOf = ({ name, address }: MachineSpec): Machine => hosts.machine(name, address);
const member = (index: number): MachineSpec => spec.machines[index] ?? expect.fail();
const shell = async (machine: MachineSpec, script: string): Promise<string> =>
  (await hostOf(machine).exec(ctx, ['sh', '-c', script])).stdout;

function toolbox(machine: (machine: MachineSpec) => Machine = hostOf): Toolbox {
  const fleet = createFleet(spec, (kind) => ({ kind, machine: (_spec, one) => machine(one) }));
  const tools = createToolbox(fleet);
  // This host is not on the switch.
  const observe: Toolbox['observe'] = (own) => tools.observe(own, []);
  return { ...tools, observe, shared: async () => material, probe: async () => ({ ready: false }) };
}

const START = '/etc/start-etcd';

async function startEtcd(machine: MachineSpec, more: Readonly<Record<string, string>> = {}): Promise<void> {
  const flags = flagArguments({ ...etcdFlags(spec, machine), ...more }).join(' ');
  const content = `setsid -f etcd ${flags} </dev/null >>/var/lib/etcd.log 2>&1`;
  await hostOf(machine).writeFiles(ctx, [{ path: START, content, mode: 0o600 }]);
  await shell(machine, `. ${START}`);
}

/** As at a real boot, etcd starts with the flags that it last had. */
async function boot(machines: readonly MachineSpec[] = spec.machines): Promise<void> {
  for (const machine of machines) {
    await hosts.boot(machine.name, machine.address);
    await shell(machine, `. ${START}`);
  }
}

async function write(machine: MachineSpec): Promise<void> {
  const key = `key-${acknowledged.length}`;
  await until('etcd acknowledges a write', () => hostOf(machine).exec(ctx, etcdctl('put', key, 'kept')));
  acknowledged.push(key);
}

/** `last`: the ID of the step after which the run is killed, or `update N` for the Nth new peer URL. */
async function move(last?: string): Promise<void> {
  const run = new AbortController();
  const own = { ...ctx, signal: run.signal };
  let updates = 0;
  const tools = toolbox((machine) => ({
    ...hostOf(machine),
    exec: async (inner, argv, options) => {
      const result = await hostOf(machine).exec(inner, argv, options);
      if (argv.includes('update') && last === `update ${++updates}`) run.abort(KILLED);
      return result;
    },
  }));
  for (const phase of MOVE_PHASES.filter(({ id }) => id !== 'admit-moved')) {
    for (const step of phase.plan(spec, await tools.observe(ctx, [])).filter(({ id }) => id !== 'record')) {
      await step.run(own, tools).catch((error: unknown) => Promise.reject(run.signal.reason ?? error));
      if (step.id === last) throw KILLED;
    }
  }
}

async function precheck(): Promise<void> {
  const observed = await toolbox().observe(ctx, []);
  await refuseRunningOriginals(ctx, toolbox(), observed, findMove(spec, observed) ?? expect.fail());
}

async function expectMoved(): Promise<void> {
  expect(findMove(spec, await toolbox().observe(ctx, []))).toBeUndefined();
  for (const machine of spec.machines) {
    await write(machine);
    const read = () => hostOf(machine).exec(ctx, etcdctl('get', 'key-', '--prefix', '--keys-only'));
    expect((await until('etcd lists the keys', read)).stdout.match(/\S+/g)).toEqual(acknowledged.toSorted());
    const { members } = await readSurvivor(ctx, hostOf(machine));
    expect(members.map(({ id }) => id)).toEqual(ids);
    expect(members.flatMap(({ peerURLs }) => peerURLs).sort()).toEqual(spec.machines.map(peerURL).sort());
    expect(await shell(machine, 'nft list tables; ip route | grep -v "proto kernel"; true')).toBe('');
    const sans = await shell(machine, 'openssl x509 -noout -ext subjectAltName -in /etc/kubernetes/pki/etcd/peer.crt');
    expect(sans.match(/10\.99\.[\d.]+/g)).toEqual([machine.address]);
  }
}

async function bootInNewSubnet(): Promise<void> {
  await hosts.kill();
  spec = inNewSubnet();
  await boot();
}

function withAddress(index: number, host: number): ClusterSpec {
  const address = member(index).address.replace(/\d+$/, String(host));
  return { ...spec, machines: spec.machines.with(index, { ...member(index), address }) };
}

beforeAll(async () => {
  vi.mocked(startComponents).mockImplementation((_ctx, _tools, { machine }) => startEtcd(machine));
  const files = [...sharedFiles(material), { path: CLUSTER_PATH, content: `${spec.name}\n`, mode: 0o644 }];
  for (const machine of spec.machines) {
    await hosts.boot(machine.name, machine.address);
    await hostOf(machine).writeFiles(ctx, files);
    await issueCredentials(ctx, toolbox(), machine);
    await startEtcd(machine, { 'initial-cluster': initialCluster(spec.machines), 'initial-cluster-state': 'new' });
  }
  await write(member(0));
  ids = (await readSurvivor(ctx, hostOf(member(0)))).members.map(({ id }) => id);
});

afterAll(async () => {
  await hosts.remove();
  await rm(directory, { recursive: true, force: true });
});

it.each(['etcd2/stop', 'etcd1/start', 'etcd3/start', 'update 1', 'update 2', 'peer-urls', 'etcd1/moved'])(
  'all members move, although the run and all hosts are killed after %s',
  async (last) => {
    // The member that starts first lacks the last write.
    await hosts.kill(['etcd1']);
    await write(member(1));
    await bootInNewSubnet();
    await expect(move(last)).rejects.toBe(KILLED);
    await hosts.kill();
    await boot();
    await move();
    const copies = await shell(member(1), `grep -l ${acknowledged.at(-1)} ${COPY_PREFIX}*/member/wal/*.wal`);
    expect(copies.trim().split('\n')).toHaveLength(1);
    await expectMoved();
    for (const machine of spec.machines) await shell(machine, `rm -r ${COPY_PREFIX}*`);
  },
);

it('members return to their old addresses in the middle of a move', async () => {
  const home = spec;
  await bootInNewSubnet();
  await expect(move('update 2')).rejects.toBe(KILLED);
  await write(member(0));
  await hosts.kill();
  spec = home;
  await boot();
  await move();
  await expectMoved();
});

it('two members move, and the third follows later', async () => {
  await bootInNewSubnet();
  await hosts.kill(['etcd3']);
  await move();
  await write(member(0));
  await boot([member(2)]);
  await move();
  await expectMoved();
});

it('a copy of a member is refused until its original is off', async () => {
  const original = { ...member(2), name: 'original' };
  await hosts.kill(['etcd3']);
  await execa('cp', ['-a', join(directory, 'etcd3'), join(directory, 'original')]);
  spec = withAddress(2, 77);
  await boot([original, member(2)]);
  await write(original);
  await expect(precheck()).rejects.toThrow(`still runs at ${original.address}`);
  await hosts.kill(['original', 'etcd3']);
  await rm(join(directory, 'etcd3'), { recursive: true });
  await execa('mv', [join(directory, 'original'), join(directory, 'etcd3')]);
  await boot([member(2)]);
  await precheck();
});

it('one member moves while the others keep running', async () => {
  const pids = () => Promise.all([member(0), member(1)].map((machine) => shell(machine, 'pgrep -x etcd')));
  const before = await pids();
  await move();
  await expectMoved();
  expect(await pids()).toEqual(before);
});

it('the members find each other after a reboot', async () => {
  await hosts.kill();
  await boot();
  await expectMoved();
});

it('copies that have their old addresses too are refused until the originals are off', async () => {
  const originals = spec.machines.map((machine) => ({ ...machine, name: `original-${machine.name}` }));
  await hosts.kill();
  for (const { name } of spec.machines)
    await execa('cp', ['-a', join(directory, name), join(directory, `original-${name}`)]);
  await boot(originals);
  for (const index of originals.keys()) spec = withAddress(index, 90 + index);
  for (const [index, { name, address }] of spec.machines.entries()) {
    await hosts.boot(name, address);
    // Only the original responds to ARP for the old address.
    const second = `echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore; ip address add ${originals[index]?.address}/32 dev lo`;
    await shell(member(index), `${second}; . ${START}`);
  }
  await until('the originals serve', () => hostOf(originals[0] ?? expect.fail()).exec(ctx, etcdctl('get', 'key-0')));
  await expect(move()).rejects.toThrow('the original of etcd1: port 2379 serves its certificate');
  for (const machine of spec.machines) expect(await shell(machine, 'pgrep -x etcd; true')).toBe('');
  await hosts.kill(originals.map(({ name }) => name));
  await move();
  await expectMoved();
});

it('a majority finishes the move, and needs no redirect after a reboot', async () => {
  const database = '/var/lib/etcd/member/snap/db';
  await bootInNewSubnet();
  await shell(member(0), `cp ${database} /var/lib/db; dd if=/dev/zero of=${database} bs=4096 count=2 conv=notrunc`);
  await move();
  expect(findMove(spec, await toolbox().observe(ctx, []))).toBeUndefined();
  await hosts.kill();
  await boot();
  await write(member(1));
  expect(await readSurvivor(ctx, hostOf(member(0)))).toMatchObject({ answers: false });
  // A member that was only late still has the old URLs, and catches up by itself.
  await shell(member(0), `cp /var/lib/db ${database}; . ${START}`);
  await expectMoved();
});
