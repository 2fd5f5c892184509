// Binaries, images and snapshots on their way to hosts over SSH. nftables counts what each host gets from this one.

import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { imageArchive, storeArchive, textEntry } from '../../src/artifacts/oci.ts';
import type { CachedArtifact } from '../../src/artifacts/types.ts';
import { snapshotSupply } from '../../src/backup/restore/snapshot.ts';
import type { ArchiveMeta } from '../../src/backup-archive/format.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { SNAPSHOT_PATH } from '../../src/change/recovery/rewind/member-data.ts';
import { stageBinaries, withLeftCopies } from '../../src/change/software/staging.ts';
import { courierOf } from '../../src/change/software/transfer/courier.ts';
import { copyProgram, putProgram } from '../../src/change/software/transfer/programs.ts';
import { pass } from '../../src/change/software/transfer/spool.ts';
import { readMachineFacts } from '../../src/cluster/machines/machine-facts.ts';
import { observe } from '../../src/cluster/observe/observe.ts';
import { silentContext } from '../../src/core/context.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { BINARIES_STAMP } from '../../src/node/facts/facts.ts';
import { TRANSFER_DIR } from '../../src/node/paths.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { TRANSFER_PORT } from '../../src/spec/network/ports.ts';
import { recordingContext } from '../helpers/context.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const HOSTS = ['cp1', 'w1', 'w2'];
const PATH = '/usr/local/bin/program';
const BLOBS = '/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256';
/** The program has twice as many, and half of them are zeros. */
const RANDOM_BYTES = 8_000_000;
const ctx = silentContext();
const hosts = useSshHosts('ct-transfers', '10.88.30', { workers: 2 });
const directory = mkdtempSync(join(tmpdir(), 'quorate-transfers-'));
const inside = async (host: string, script: string) => (await hosts.inside(host, 'sh', '-ec', script)).stdout;

const content = Buffer.concat([randomBytes(RANDOM_BYTES), Buffer.alloc(RANDOM_BYTES)]);
const program: CachedArtifact = {
  artifact: { kind: 'binary', name: 'test-program', version: 'v1.0.0', installPath: PATH },
  path: join(directory, 'program'),
  sha256: createHash('sha256').update(content).digest('hex'),
  sizeBytes: content.length,
};
writeFileSync(program.path, content);

const cacheBefore = process.env.QUORATE_CACHE_DIR;
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
  if (cacheBefore === undefined) delete process.env.QUORATE_CACHE_DIR;
  else process.env.QUORATE_CACHE_DIR = cacheBefore;
});

beforeEach(async () => {
  process.env.QUORATE_CACHE_DIR = join(directory, 'cache');
  await Promise.all(
    HOSTS.map((host) =>
      inside(host, `rm -rf ${PATH} ${TRANSFER_DIR} ${BINARIES_STAMP} ${BLOBS} ${dirname(SNAPSHOT_PATH)}`),
    ),
  );
  await setRules();
});

/** Also resets the counters. */
async function setRules(rulesOf: (host: string) => string = () => ''): Promise<void> {
  const table = (host: string) =>
    `table inet test { chain in { type filter hook input priority 0; tcp dport 22 counter; ${rulesOf(host)}\n}\n}`;
  await Promise.all(HOSTS.map((host) => inside(host, `nft flush ruleset; echo '${table(host)}' | nft -f -`)));
}

/** How many compressed copies have come over SSH, to a tenth. */
async function copiesSent(): Promise<number> {
  const listings = await Promise.all(HOSTS.map((host) => inside(host, 'nft list table inet test')));
  const bytes = listings.reduce((sum, text) => sum + Number(/bytes (\d+)/.exec(text)?.[1]), 0);
  return Math.floor((10 * bytes) / RANDOM_BYTES) / 10;
}

/** A new run. `reserve`: what kubelets keep free. */
function newFleet(reserve = '1Mi'): Fleet {
  const kubelet = { evictionHard: { 'nodefs.available': reserve, 'imagefs.available': reserve } };
  return openFleet(ctx, parseSpec(hosts.clusterYaml('ct-transfers', { kubelet }), 'cluster.yaml').spec);
}

async function install(fleet = newFleet(), names = HOSTS, own = ctx): Promise<void> {
  await Promise.all(names.map((host) => putProgram(own, fleet, fleet.machine(host), program, PATH)));
  for (const host of names)
    expect(await inside(host, `stat -c %a ${PATH}; sha256sum < ${PATH}`)).toBe(`755\n${program.sha256}  -\n`);
}

const isListening = async (host: string) => (await inside(host, `ss -Hltn 'sport = :${TRANSFER_PORT}'`)) !== '';

it('sends one compressed copy for three hosts, and leaves no file and no port', async () => {
  const fleet = newFleet();
  await install(fleet);
  expect(await copiesSent()).toBeCloseTo(1, 0);
  await courierOf(fleet).clear(ctx);
  for (const host of HOSTS) {
    expect(await inside(host, `ls -d ${TRANSFER_DIR} 2>/dev/null || true`)).toBe('');
    expect(await isListening(host)).toBe(false);
  }
});

it.each(['drop', 'reject'])('sends each host a copy if their firewalls %s the port', async (verdict) => {
  await setRules(() => `tcp dport ${TRANSFER_PORT} ${verdict};`);
  await install();
  expect(await copiesSent()).toBeCloseTo(3, 0);
});

it('continues after an interruption, also if another host asks first', async () => {
  // The link is cut when about half has arrived.
  await setRules(() => `tcp dport 22 quota over ${RANDOM_BYTES / 2} bytes reject with tcp reset;`);
  await expect(install(newFleet(), ['w1'])).rejects.toMatchObject({ code: 'MACHINE_UNREACHABLE' });
  await setRules();
  await until('the first writer has ended', async () => (await inside('w1', 'pgrep -x dd || true')) === '');
  const arrived = Number(await inside('w1', `stat -c %s ${TRANSFER_DIR}/*.part`)) / RANDOM_BYTES;
  expect(arrived).toBeGreaterThan(0.2);
  await install(newFleet(), ['w2']);
  expect(await copiesSent()).toBeLessThan(1.1 - arrived);
});

it.each([
  ['a finished copy', 'dd if=/dev/zero of=$(echo *) bs=1k count=1 seek=9 conv=notrunc'],
  ['an unfinished copy', 'name=$(echo *); rm $name; head -c 9999 /dev/zero > $name.part'],
])('replaces %s that is damaged', async (_what, damage) => {
  await install(newFleet(), ['cp1']);
  await inside('cp1', `rm ${PATH}; cd ${TRANSFER_DIR}; ${damage}`);
  await install();
});

it('stores no copy on a disk that has no room for one', async () => {
  await install(newFleet('1Pi'), ['w1']);
  expect(await inside('w1', `ls -d ${TRANSFER_DIR} 2>/dev/null || true`)).toBe('');
});

it('the port admits only the sender, and closes with the run', async () => {
  const fleet = newFleet();
  const [from, to] = [fleet.machine('cp1'), fleet.machine('w1')];
  const stop = new AbortController();
  const stuck = {
    ...from,
    exec: () => new Promise<never>((_, reject) => stop.signal.addEventListener('abort', reject)),
  };
  const passing = pass({ ...ctx, signal: stop.signal }, stuck, to, { ...program, isCompressed: false });
  await until('the port is open', () => isListening('w1'));
  expect(await inside('w2', `echo stranger | socat - TCP:${to.address}:${TRANSFER_PORT} 2>/dev/null || true`)).toBe('');
  expect(await inside('w1', `cat ${TRANSFER_DIR}/* 2>/dev/null || true`)).toBe('');
  stop.abort();
  await expect(passing).rejects.toBeDefined();
  await until('the port is closed', async () => !(await isListening('w1')));
});

const sha256Of = (data: Uint8Array): string => createHash('sha256').update(data).digest('hex');

/** As an earlier run has left it. `sha256`: what its stamp says. */
async function haveInstalled(host: string, sha256 = program.sha256): Promise<void> {
  await hosts.upload(host, program.path, PATH);
  const stamp = JSON.stringify({ [PATH]: { version: 'v1.0.0', sha256 } });
  await inside(host, `mkdir -p ${dirname(BINARIES_STAMP)}; echo '${stamp}' > ${BINARIES_STAMP}`);
}

/** Installs the program on w2 in a new run. Returns the run's notes. */
async function joinW2(): Promise<string> {
  const own = recordingContext();
  await install(newFleet(), ['w2'], own);
  return own.events.flatMap((event) => (event.code === 'note' ? event.data.text : [])).join('\n');
}

describe('a new host', () => {
  const DAMAGE = `echo damage | dd of=${PATH} conv=notrunc`;

  it.each([
    ['an intact copy', 'true', 0, /^$/],
    ['a damaged copy', DAMAGE, 1, /^the copy of test-program on cp1 is damaged or gone, so w2 gets another one$/],
    ['a deleted copy', `rm ${PATH}`, 1, /on cp1 is damaged or gone/],
    ['a damaged stamp', `echo '{' > ${BINARIES_STAMP}`, 1, /^$/],
  ])('beside %s', async (_what, script, copies, notes) => {
    await haveInstalled('cp1');
    await inside('cp1', script);
    expect(await joinW2()).toMatch(notes);
    expect(await copiesSent()).toBeCloseTo(copies, 0);
  });

  it('passes over the binary of another architecture, and tries the next host after a damaged one', async () => {
    await Promise.all([haveInstalled('cp1'), haveInstalled('w1', sha256Of(Buffer.from('arm64')))]);
    await inside('w1', DAMAGE);
    expect(await joinW2()).toBe('');
    await haveInstalled('w1');
    await inside('w1', DAMAGE);
    await inside('w2', `rm ${PATH}`);
    // A worker is asked before an etcd member.
    expect(await joinW2()).toMatch(/on w1 is damaged/);
    expect(await copiesSent()).toBeCloseTo(0, 0);
  });

  it('gets its copy from this host if its firewall drops the port', async () => {
    await Promise.all([haveInstalled('cp1'), haveInstalled('w1')]);
    await setRules(() => `tcp dport ${TRANSFER_PORT} drop;`);
    expect(await joinW2()).toMatch(/cp1 cannot copy files to w2 on port 10290/);
    expect(await copiesSent()).toBeCloseTo(1, 0);
  });

  it('gets its copy from this host if the sender loses power half-way', async () => {
    await haveInstalled('cp1');
    await setRules(() => `tcp dport ${TRANSFER_PORT} quota over ${RANDOM_BYTES} bytes drop;`);
    const joining = joinW2();
    await until('a part has arrived', () => inside('w2', `test -s ${TRANSFER_DIR}/*.part && echo yes`));
    await hosts.cutPower('cp1');
    onTestFinished(() => hosts.install('cp1'));
    expect(await joining).toMatch(/cp1 cannot copy files to w2/);
  });

  it("gets an image's archive from containerd's blobs, unless one was collected", async () => {
    const artifact = { kind: 'image', name: 'test-image', version: 'v1', reference: 'example.test/image:v1' } as const;
    const config = { reference: artifact.reference, architecture: 'amd64', entrypoint: ['/program'] };
    const { entries } = await imageArchive(config, [textEntry('program', content)]);
    const image = { artifact, ...(await storeArchive(ctx, artifact, entries, { source: 'pack', tookMs: 0 })) };
    await hosts.upload('cp1', image.path, '/root/image.tar');
    await inside('cp1', `mkdir -p ${BLOBS}; tar -xf /root/image.tar -C ${BLOBS}/../.. blobs`);
    for (const copies of [0, 1]) {
      const fleet = newFleet();
      await courierOf(fleet).deliver(ctx, fleet.machine('w1'), image, ['dd', `of=${PATH}`]);
      expect(await inside('w1', `sha256sum < ${PATH}`)).toBe(`${sha256Of(readFileSync(image.path))}  -\n`);
      expect(await copiesSent()).toBeCloseTo(copies, 0);
      await inside('cp1', `find ${BLOBS} -size +1M -delete`);
    }
  });

  it.each([
    ['accept', 0],
    ['reject', 2],
  ])("gets a kubeadm host's program if firewalls %s the port", async (verdict, copies) => {
    await hosts.upload('cp1', program.path, PATH);
    await setRules(() => `tcp dport ${TRANSFER_PORT} ${verdict};`);
    const fleet = newFleet();
    await copyProgram(ctx, fleet, fleet.machine('cp1'), fleet.machine('w1'), PATH);
    expect(await inside('w1', `stat -c %a ${PATH}; sha256sum < ${PATH}`)).toBe(`755\n${program.sha256}  -\n`);
    expect(await copiesSent()).toBeCloseTo(copies, 0);
  });
});

describe('staging', () => {
  async function stage(fleet: Fleet): Promise<void> {
    const facts = await readMachineFacts(ctx, fleet.machine('w1'));
    const binaries = program.artifact.kind === 'binary' ? [program.artifact] : [];
    await stageBinaries(ctx, { fleet, artifacts: async () => [program] }, 'w1', facts, binaries);
  }

  it('installs nothing, replaces a copy that a power cut has damaged, and leaves nothing to send', async () => {
    await stage(newFleet());
    expect(await inside('w1', `test ! -e ${PATH}; stat -c %a ${TRANSFER_DIR} ${TRANSFER_DIR}/*`)).toBe('700\n600\n');
    await inside('w1', `echo damage | dd of=$(echo ${TRANSFER_DIR}/*) conv=notrunc`);
    const fleet = newFleet();
    await stage(fleet);
    await setRules();
    await install(fleet, ['w1']);
    expect(await copiesSent()).toBe(0);
  });

  it('leaves copies that any later run finds and removes', async () => {
    await stage(newFleet());
    const fleet = newFleet();
    await courierOf(fleet).clear(ctx, withLeftCopies(await observe(ctx, fleet, { parts: [] })));
    await inside('w1', `test ! -e ${TRANSFER_DIR}`);
  });

  it("refuses if the binary's own disk is full, and sends nothing", async () => {
    await inside('w1', `mount -t tmpfs -o size=8m small ${dirname(PATH)}`);
    onTestFinished(async () => void (await inside('w1', `umount ${dirname(PATH)}`)));
    const message = expect.stringMatching(/^w1 has no room for the change: it needs .* in \/usr\/local\/bin, /);
    await expect(stage(newFleet())).rejects.toMatchObject({ code: 'DISK_FULL', message });
    expect(await copiesSent()).toBe(0);
  });
});

describe("a restore's snapshot", () => {
  const secret = Buffer.alloc(RANDOM_BYTES, 'S');
  const file = { sha256: sha256Of(secret), sizeBytes: secret.length, isCompressed: false };
  const snapshotPath = join(directory, 'snapshot.db');
  const meta = { files: { 'snapshot.db': file.sha256 } } as unknown as ArchiveMeta;
  const IN_CLEAR = 'tcp dport != 22 @th,512,64 0x5353535353535353 counter;';
  const isSeenInClear = async (): Promise<boolean> =>
    /53 counter packets [1-9]/.test((await Promise.all(HOSTS.map((host) => inside(host, 'nft list ruleset')))).join());

  it.each([
    ['accept', 1],
    ['reject', 3],
  ])('is never in clear between hosts whose firewalls %s the port', async (verdict, copies) => {
    writeFileSync(snapshotPath, secret);
    await setRules(() => `${IN_CLEAR} tcp dport ${TRANSFER_PORT} ${verdict};`);
    const [fleet, supply] = [newFleet(), snapshotSupply({ meta, snapshotPath }, HOSTS)];
    await Promise.all(HOSTS.map((host) => supply(ctx, fleet, host)));
    const look = `stat -c %a ${dirname(SNAPSHOT_PATH)} ${SNAPSHOT_PATH}; sha256sum < ${SNAPSHOT_PATH}`;
    for (const host of HOSTS) expect(await inside(host, look)).toBe(`700\n600\n${file.sha256}  -\n`);
    expect(await copiesSent()).toBeCloseTo(copies, 0);
    expect(await isSeenInClear()).toBe(false);
    if (verdict !== 'accept') return;
    // The rule does see a copy in clear.
    await pass(ctx, fleet.machine('cp1'), fleet.machine('w1'), file, [{ ...file, path: SNAPSHOT_PATH }]);
    expect(await isSeenInClear()).toBe(true);
  });
});
