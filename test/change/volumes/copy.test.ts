// The scripts of a volume's move with real rsync and socat, between two directories of this host.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { listCopies } from '../../../src/change/volumes/copies.ts';
import { locateVolumes } from '../../../src/change/volumes/locate.ts';
import { VolumeCopy } from '../../../src/change/volumes/move/copy.ts';
import { measure, onSite, readRoom, type Site } from '../../../src/change/volumes/move/host.ts';
import { putInPlace } from '../../../src/change/volumes/put-in-place.ts';
import { silentContext } from '../../../src/core/context.ts';
import { type ExecOptions, runCommand } from '../../../src/core/processes/command.ts';
import { inProcessGroup } from '../../../src/machines/commands.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { createCa } from '../../../src/pki/certificate.ts';
import { TRANSFER_PORT } from '../../../src/spec/network/ports.ts';
import { SimulatedApi } from '../../helpers/simulated-cluster/api.ts';
import { FINGERPRINT, ODD_ATTRIBUTES, ODD_FILES } from '../../support/applications/odd-files.ts';

const ctx = silentContext();
const quietly = () => {};
let root: string;
let from: Site;
let to: Site;
/** Runs before each command, and may change its options. */
let meddle: (argv: readonly string[], options: ExecOptions) => Promise<ExecOptions | undefined>;

function site(name: string): Site {
  const withOwnPaths = (script: string) =>
    script
      .replace(/^LOCAL_VOLUMES_DIR=.*/m, `LOCAL_VOLUMES_DIR='${join(root, name, 'a %b')}'`)
      .replace(/^KEPT_INDEX_DIR=.*/m, `KEPT_INDEX_DIR='${join(root, name, 'index')}'`);
  const exec: Machine['exec'] = async (own, argv, options = {}) =>
    runCommand(own, [...inProcessGroup(), ...argv.map(withOwnPaths)], (await meddle(argv, options)) ?? options);
  return {
    host: { name, address: '127.0.0.1', exec } as Machine,
    name: 'pvc-1',
    path: join(root, name, 'a %b', 'pvc-1_shop_db'),
  };
}

const sh = async (cwd: string, script: string) => (await execa('bash', ['-ec', script], { cwd })).stdout;
const copiesOn = ({ host }: Site) => listCopies(ctx, host);
const staged = () => join(to.path, '../.quorate-deleted/arriving_pvc-1/copy');
const hidden = () => join(from.path, '../.quorate-deleted/leaving_pvc-1/pvc-1_shop_db');

async function finish(copy: VolumeCopy): Promise<void> {
  await onSite(ctx, from, 'hide', 'block');
  await copy.lastRound(ctx, quietly);
  await onSite(ctx, to, 'place');
  expect(await sh(to.path, FINGERPRINT)).toBe(await sh(hidden(), FINGERPRINT));
}

async function afterFirstRound(script: string): Promise<VolumeCopy> {
  await sh(from.path, script);
  const copy = new VolumeCopy(from, to);
  await copy.liveRound(ctx, quietly);
  return copy;
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'volume-copy-'));
  [from, to] = [site('w1'), site('w2')];
  meddle = async () => undefined;
  await execa('mkdir', ['-p', from.path]);
});

afterEach(async () => {
  rmSync(root, { recursive: true });
  expect(await sh('/', `ss -Hltn 'sport = :${TRANSFER_PORT}'`)).toBe('');
});

it('keeps owners, modes, links, holes and attributes, and leaves the source as a kept volume', async () => {
  const copy = await afterFirstRound(`${ODD_FILES}\n${ODD_ATTRIBUTES}`);
  expect((await readRoom(ctx, to)).copied.inodes).toBeGreaterThan((await measure(ctx, from)).inodes);
  expect(await copiesOn(to)).toMatchObject([{ state: 'partial' }]);
  await finish(copy);
  expect(Number(await sh(to.path, 'stat -c %b sparse'))).toBeLessThan(1000);
  expect(readFileSync(from.path, 'utf8')).toContain('moves to another');
  for (const _ of [1, 2]) await onSite(ctx, to, 'place');
  for (const _ of [1, 2]) await onSite(ctx, from, 'keep', 'w2');
  expect(await copiesOn(from)).toMatchObject([{ state: 'kept', claim: 'shop/db', movedTo: 'w2' }]);
});

it('completes the copy of a volume whose move was killed after it had placed another', async () => {
  await afterFirstRound('echo old > rows');
  await sh(from.path, 'echo new > rows');
  await onSite(ctx, from, 'hide', 'plain');
  await sh(join(from.path, '..'), 'mkdir -p .quorate-deleted/leaving_pvc-2/pvc-2_shop_wal');
  await sh(join(to.path, '..'), 'mkdir pvc-2_shop_wal');
  const spec = { machines: ['w1', 'w2'].map((name) => ({ name, role: 'worker' })) };
  const fleet = { spec, machine: (name: string) => (name === 'w1' ? from : to).host } as unknown as Fleet;
  // Both machines see all of this host, so each lists only its own directory.
  meddle = async (argv, options) => (argv.includes('list-copies') ? { ...options, stdin: '' } : undefined);
  const about = { name: 'pvc-1', claim: 'shop/db', size: '', pins: ['w1'], isCreatedIfMissing: false, createdMs: 0 };
  const volumes = [{ ...about, path: from.path }];
  const [located] = (await locateVolumes(ctx, fleet, new SimulatedApi().client(ctx), volumes)).volumes;
  await putInPlace(ctx, fleet, located ?? expect.fail());
  expect(await sh(to.path, 'cat rows')).toBe('new');
});

it('copies changes that size and mtime hide', async () => {
  const copy =
    await afterFirstRound(`mkdir now next; echo old > now/f; echo new > next/f; echo old > same; echo one > a; ln a b
    touch -d @1000 now/f next/f same a`);
  await copy.liveRound(ctx, quietly);
  await sh(from.path, `mv now was; mv next now; echo new > same; rm b; echo two > b; touch -d @1000 same b`);
  await finish(copy);
  expect(await sh(to.path, 'cat now/f same a b')).toBe('new\nnew\none\ntwo');
});

it('copies a write to a mapped page that was dirty already', async () => {
  const program = `import mmap, sys
f = open('mapped', 'r+b'); m = mmap.mmap(f.fileno(), 0)
for line in sys.stdin: m[0:3] = line.encode()[0:3]; print(flush=True)`;
  await sh(from.path, 'echo xxx > mapped');
  const writer = execa('python3', ['-c', program], { cwd: from.path });
  const write = (text: string) =>
    new Promise((done) => writer.stdout.once('data', done) && writer.stdin.write(`${text}\n`));
  await write('old');
  const copy = await afterFirstRound('true');
  await write('new');
  writer.stdin.end();
  await writer;
  await finish(copy);
  expect(await sh(to.path, 'cat mapped')).toBe('new');
});

it('reads only what has changed in the last round, and trusts no copy of an earlier run', async () => {
  const copy = await afterFirstRound('echo one > cold; echo one > hot');
  await sh(from.path, 'echo two > hot');
  await onSite(ctx, from, 'hide', 'plain');
  await copy.lastRound(ctx, quietly);
  expect(await sh(staged(), 'tr "\\0" " " < ../files.changed')).toBe('./hot ');
  await sh(staged(), `echo bad > cold; touch -r '${hidden()}/cold' cold`);
  await finish(new VolumeCopy(from, to));
});

it('fails if something writes to the source during the last round, and gives the source back', async () => {
  const copy = await afterFirstRound('echo one > hot');
  await onSite(ctx, from, 'hide', 'block');
  meddle = async (argv) => void (argv.includes('unchanged') && (await sh(hidden(), 'echo two > hot')));
  await expect(copy.lastRound(ctx, quietly)).rejects.toThrow('something has written to');
  for (const _ of [1, 2]) await onSite(ctx, from, 'unhide');
  await onSite(ctx, to, 'discard');
  expect(await sh(root, 'find . -type f | xargs -d "\\n" cat')).toBe('two');
});

it('replaces nothing at the path of the target', async () => {
  await afterFirstRound('echo ours > file');
  await execa('mkdir', [to.path]);
  await expect(readRoom(ctx, to)).rejects.toThrow('exists');
  await expect(onSite(ctx, to, 'place')).rejects.toThrow('exists');
});

it('gives nothing to a peer with another key, and has no key in a command line', async () => {
  const other = await createCa('quorate-volume-move', Date.now());
  meddle = async (argv, options) => {
    expect(argv.join(' ')).not.toContain('PRIVATE KEY');
    // This peer trusts the source, but the source does not know it.
    const trusted = String(options.stdin).replace(/-----BEGIN EC PRIVATE[^$]*/, '');
    return argv.includes('fetch') ? { ...options, stdin: other.certificate + other.privateKey + trusted } : undefined;
  };
  await expect(afterFirstRound('echo secret > file')).rejects.toThrow('rsync on w2 exited');
  expect(await sh(root, 'find w2 -type f -not -name lock')).toBe('');
});
