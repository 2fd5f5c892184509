// The second copy of the backup key, on control planes, through a cluster's life.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import type { OpenBackup } from '../../../src/backup/open-backup.ts';
import { continueBackups } from '../../../src/backup/restore/continue-backups.ts';
import { uncopiedKey } from '../../../src/backup/uncopied-key.ts';
import { CIPHERS } from '../../../src/backup-archive/ciphers.ts';
import { findKeyCopies, rescueKeyCopies } from '../../../src/backup-archive/key-copies.ts';
import {
  addKey,
  ensureIdentity,
  exportKey,
  findIdentities,
  identityPath,
  recipientOf,
} from '../../../src/backup-archive/keys.ts';
import { backupKeySteps } from '../../../src/change/backups/backup-key.ts';
import type { RepairPhase } from '../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../src/change/plan/toolbox.ts';
import type { Observation } from '../../../src/cluster/observed.ts';
import { createFleet, type Fleet } from '../../../src/machines/fleet.ts';
import { BACKUP_KEYS_PATH, LOCKED_IDENTITY_PATH, RECIPIENTS_PATH } from '../../../src/node/paths.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { contents, sha256 } from '../../helpers/archive.ts';
import { recordingContext } from '../../helpers/context.ts';
import { createFakeDriver } from '../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');
const spec = makeSpec({ workers: 0 });
const PLANES = ['cp1', 'cp2', 'cp3'];
let ctx: ReturnType<typeof recordingContext>;
let driver: ReturnType<typeof createFakeDriver>;
let fleet: Fleet;

beforeEach(async () => {
  [ctx, driver] = [recordingContext(), createFakeDriver()];
  fleet = createFleet(spec, () => driver);
  for (const machine of spec.machines) {
    await driver.provider?.create(ctx, spec, machine);
    await driver.provider?.start(ctx, spec, machine);
  }
});

const filesOn = (name: string) => driver.inside(spec, name).files;
const textOn = (name: string, path: string) => Buffer.from(filesOn(name).get(path)?.content ?? '').toString();
const loseThisHost = () => rmSync(join(dir, 'keys'), { recursive: true, force: true });

function putEverywhere(path: string, text: string): void {
  for (const name of PLANES) filesOn(name).set(path, { content: Buffer.from(text), mode: 0o644 });
}

async function observed(): Promise<Observation> {
  const healthy = await healthyCluster(spec);
  const machines = PLANES.map((name) => {
    const files = [...filesOn(name)].map(([path, one]) => [
      path,
      { sha256: sha256(one.content), mode: one.mode, mtimeMs: 1 },
    ]);
    return [
      name,
      { name, state: 'running', facts: { ...healthy.machines[name]?.facts, files: Object.fromEntries(files) } },
    ];
  });
  return { ...healthy, machines: Object.fromEntries(machines) };
}

async function up(wanted: ClusterSpec = spec): Promise<void> {
  for (const step of backupKeySteps(wanted, await observed())) await step.run(ctx, { fleet } as Toolbox);
  expect(backupKeySteps(wanted, await observed())).toEqual([]);
}

/** As an earlier release leaves a cluster. */
async function withoutCopy() {
  const key = await ensureIdentity('demo', 'age');
  putEverywhere(RECIPIENTS_PATH, `${key.recipient}\n`);
  return key;
}

it('reaches an existing cluster, for root only and in no command or event, and is mentioned once', async () => {
  const { identity } = await withoutCopy();
  expect(await uncopiedKey(spec, await observed())).toBeDefined();
  await up();
  for (const name of PLANES) {
    expect([textOn(name, BACKUP_KEYS_PATH), filesOn(name).get(BACKUP_KEYS_PATH)?.mode]).toEqual([
      expect.stringContaining(identity),
      0o600,
    ]);
    expect(JSON.stringify([ctx.events, driver.inside(spec, name).commands.map(({ argv }) => argv)])).not.toContain(
      identity,
    );
  }
  expect(await uncopiedKey(spec, await observed())).toBeUndefined();
});

it('reaches a replaced control plane, and is exported, from a host without the key', async () => {
  await up();
  const original = readFileSync(identityPath('demo', 'age'), 'utf8');
  loseThisHost();
  filesOn('cp1').clear();
  await up();
  expect(textOn('cp1', BACKUP_KEYS_PATH)).toBe(original);
  driver.inside(spec, 'cp2').power = 'stopped';
  const path = await exportKey('demo', 'age', join(dir, 'copy'), await findKeyCopies(ctx, fleet));
  expect([readFileSync(path, 'utf8'), await findIdentities('demo', 'age')]).toEqual([original, []]);
});

it('is a second key if the first is lost, which still decrypts new backups', async () => {
  const { recipient } = await withoutCopy();
  loseThisHost();
  await up();
  const [copy] = await findKeyCopies(ctx, fleet);
  for (const name of PLANES) expect(textOn(name, RECIPIENTS_PATH)).toBe(`${recipient}\n${copy?.recipient}\n`);
  expect(JSON.stringify(ctx.events)).toContain('Only the first key decrypts the existing backups');
});

it("never has a user's own key that is in this host's key file", async () => {
  const { recipient } = await withoutCopy();
  const own = await CIPHERS.age.newIdentity();
  writeFileSync(identityPath('demo', 'age'), `${own}\n`, { flag: 'a' });
  putEverywhere(RECIPIENTS_PATH, `${recipient}\n${await recipientOf(own)}\n`);
  await up();
  expect(textOn('cp1', BACKUP_KEYS_PATH)).not.toContain(own);
});

it("is not made with a user's recipients or passphrase", async () => {
  const { recipient } = await withoutCopy();
  await up({ ...spec, etcd: { ...spec.etcd, snapshots: { ...spec.etcd.snapshots, recipients: [recipient] } } });
  putEverywhere(LOCKED_IDENTITY_PATH, 'locked');
  await up();
  expect(await findKeyCopies(ctx, fleet)).toEqual([]);
});

it('moves to this host before the control planes lose it', async () => {
  await up();
  const identities = await findIdentities('demo', 'age');
  loseThisHost();
  await rescueKeyCopies(ctx, spec, await findKeyCopies(ctx, fleet));
  expect(await findIdentities('demo', 'age')).toEqual(identities);
  loseThisHost();
  putEverywhere(LOCKED_IDENTITY_PATH, 'locked');
  await up();
  expect([await findIdentities('demo', 'age'), await findKeyCopies(ctx, fleet)]).toEqual([identities, []]);
});

describe('after a restore on empty hosts', () => {
  async function restore(keys: OpenBackup['keys'], label: object): Promise<void> {
    const metadata = { uid: 'restored', creationTimestamp: '2026-01-01T00:00:00Z' };
    const tools = { fleet, kube: async () => ({ get: async () => ({ metadata }) }) } as unknown as Toolbox;
    const phase = continueBackups({ meta: contents().meta, label, keys } as OpenBackup) as RepairPhase;
    for (const step of phase.plan(spec, await observed())) await step.run(ctx, tools);
    await up();
  }

  it('is the exported key', async () => {
    const key = await addKey('demo', 'age');
    loseThisHost();
    await restore({ identities: [key.identity], created: [key] }, { recipients: [key.recipient] });
    expect([textOn('cp3', RECIPIENTS_PATH), textOn('cp3', BACKUP_KEYS_PATH)]).toEqual([`${key.recipient}\n`, key.text]);
  });

  it('is not made for a passphrase, and a forged recipient in the label is dropped', async () => {
    const { identity, recipient } = await addKey('demo', 'age');
    loseThisHost();
    await restore({ identities: [identity] }, { recipients: [recipient, 'age1forged'], lockedIdentity: 'locked' });
    const paths = [RECIPIENTS_PATH, LOCKED_IDENTITY_PATH, BACKUP_KEYS_PATH];
    expect(paths.map((path) => textOn('cp3', path))).toEqual([`${recipient}\n`, 'locked', '']);
  });
});
