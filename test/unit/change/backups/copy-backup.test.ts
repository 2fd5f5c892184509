// The second copy of a backup: where it goes, and what counts as one.
import { createHash } from 'node:crypto';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { copiesDirectory } from '../../../../src/backup-archive/on-this-host.ts';
import {
  chooseArchive,
  fetchArchive,
  firstIntactArchive,
  listArchives,
  removeArchives,
} from '../../../../src/backup-archive/store.ts';
import { copyBackup, PREPARE_COPY_SCRIPT } from '../../../../src/change/backups/copy-backup.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { contents, labelOf } from '../../../helpers/archive.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const directory = useDirectory('QUORATE_STATE_DIR');
const DIRECTORY = '/var/lib/quorate/backups';
const nameOf = (day: number) => `demo-202611${day}T114500Z-cp1`;
const NAME = nameOf(21);
const ARCHIVE = `${DIRECTORY}/${NAME}.tar.age`;
const LABEL = `${DIRECTORY}/${NAME}.json`;

/** `facts`: what a machine says of its cluster; undefined if it is unreachable. */
function site(spec: ClusterSpec, facts: (name: string) => object | undefined = () => ({ cluster: 'demo' })) {
  const driver = createFakeDriver({ power: 'running' });
  const fleet = createFleet(spec, () => driver);
  const inside = (name: string) => driver.inside(spec, name);
  const ctx = recordingContext();
  for (const { name } of spec.machines) {
    const { files, rules } = inside(name);
    const sumOf = (path = '') =>
      createHash('sha256')
        .update(files.get(path)?.content ?? '')
        .digest('hex');
    rules.push(
      {
        when: ({ argv }) => argv[3] === 'prepare-backup-copy',
        answer: ({ argv }) => ({ stdout: files.has(`${argv[4]}/${argv[5]}`) ? 'present\n' : '' }),
      },
      { when: ({ argv }) => argv[3] === 'is-operator-host', answer: {} },
      { when: ['sha256sum'], answer: ({ argv }) => ({ stdout: sumOf(argv[2]) }) },
    );
  }
  const machines = Object.fromEntries(spec.machines.map(({ name }) => [name, { name, facts: facts(name) }]));
  const copy = (day = 21) => {
    const name = nameOf(day);
    const { meta } = contents({ machine: 'cp1', takenAt: `2026-11-${day}T11:45:00Z` });
    const label = JSON.stringify({ ...labelOf(meta, name, Buffer.from('sealed'), 'age1x'), ofLaterRelease: 1 });
    inside('cp1').files.set(`${DIRECTORY}/${name}.tar.age`, { content: Buffer.from('sealed'), mode: 0o600 });
    inside('cp1').files.set(`${DIRECTORY}/${name}.json`, { content: Buffer.from(label), mode: 0o600 });
    return copyBackup(ctx, fleet, { machines } as Observation, { name: `${name}.tar.age`, machine: 'cp1' });
  };
  const text = (name: string, path: string) => inside(name).files.get(path)?.content.toString();
  const warnings = () => ctx.events.flatMap(({ code, data }) => (code === 'warning' ? [data] : []));
  return { ctx, fleet, inside, copy, text, warnings };
}

describe('with several control planes, a backup', () => {
  const spec = makeSpec({ workers: 0 });

  it('is copied to one more, with its label and a record for status', async () => {
    const { copy, text, inside, warnings } = site(spec);
    expect(await copy()).toEqual(['cp1', 'cp2']);
    for (const path of [ARCHIVE, LABEL]) expect(text('cp2', path)).toBe(text('cp1', path));
    expect(JSON.parse(text('cp2', '/var/lib/quorate/backup/copy.json') ?? '')).toMatchObject({
      machine: 'cp1',
      archive: `${NAME}.tar.age`,
    });
    expect([inside('cp3').files.size, warnings(), await readdir(join(directory, 'work'))]).toEqual([0, [], []]);
    expect(await copy()).toEqual(['cp1', 'cp2']);
  });

  it('goes to another zone first', async () => {
    const machines = spec.machines.map((one) => ({ ...one, zone: one.name === 'cp3' ? 'b' : 'a' }));
    expect(await site({ ...spec, machines }).copy()).toEqual(['cp1', 'cp3']);
  });

  it.each([
    ['is unreachable', undefined],
    ['has not joined', {}],
    ['belongs to another cluster', { cluster: 'prod' }],
  ])('passes over a machine that %s, and goes to an adopted one', async (_what, facts) => {
    expect(await site(spec, (name) => (name === 'cp2' ? facts : { adopted: { name: 'demo' } })).copy()).toEqual([
      'cp1',
      'cp3',
    ]);
  });

  it('does not count, and is removed, if it arrives damaged', async () => {
    const { copy, inside } = site(spec);
    inside('cp2').rules.unshift({ when: ['sha256sum'], answer: { stdout: 'other' } });
    expect(await copy()).toEqual(['cp1', 'cp3']);
    expect([...inside('cp2').files.keys()]).toEqual([]);
  });

  it('neither replaces nor removes another file of its name', async () => {
    const { copy, inside, text } = site(spec);
    inside('cp2').files.set(ARCHIVE, { content: Buffer.from('other'), mode: 0o600 });
    expect(await copy()).toEqual(['cp1', 'cp3']);
    expect([text('cp2', ARCHIVE), text('cp2', LABEL)]).toEqual(['other', undefined]);
  });

  it('goes to this host if no other control plane has room', async () => {
    const { copy, inside } = site(spec);
    for (const name of ['cp2', 'cp3']) inside(name).rules.unshift({ when: ['sh'], answer: { exitCode: 1 } });
    expect(await copy()).toEqual(['cp1', 'this-host']);
  });
});

describe('with one control plane, a backup', () => {
  const spec = makeSpec({ controlPlanes: 1, workers: 0 });

  it('is listed, checked, fetched and removed on this host when the machine is gone', async () => {
    const { ctx, fleet, copy, inside } = site(spec);
    expect(await copy()).toEqual(['cp1', 'this-host']);
    inside('cp1').power = 'absent';
    const list = await listArchives(ctx, fleet);
    expect(list).toMatchObject({ archives: [{ name: NAME, places: ['this-host'] }], problems: [{ place: 'cp1' }] });
    expect(await readFile(await fetchArchive(ctx, fleet, chooseArchive(list, 'latest'), directory), 'utf8')).toBe(
      'sealed',
    );
    expect(await firstIntactArchive(ctx, fleet, list.archives)).toBe(list.archives[0]);
    await writeFile(join(copiesDirectory('demo'), `${NAME}.tar.age`), 'SEALED');
    expect(await firstIntactArchive(ctx, fleet, list.archives)).toBeUndefined();
    await removeArchives(ctx, fleet, 'this-host', [NAME]);
    expect(await readdir(copiesDirectory('demo'))).toEqual([]);
  });

  it('removes the copies that are older than the retention', async () => {
    const { copy } = site(spec);
    for (const day of [10, 15, 21]) await copy(day);
    const kept = [15, 21].flatMap((day) => [`${nameOf(day)}.json`, `${nameOf(day)}.tar.age`]);
    expect((await readdir(copiesDirectory('demo'))).sort()).toEqual(kept);
  });

  it('has no second copy if quorate runs on that machine, and the command ends by saying so', async () => {
    const { copy, inside, warnings } = site(spec);
    inside('cp1').rules.unshift({ when: ({ argv }) => argv[3] === 'is-operator-host', answer: { stdout: 'yes' } });
    expect(await copy()).toEqual(['cp1']);
    const text = expect.stringMatching(
      /has no second copy, .*runs on cp1 itself.*: quorate backup fetch demo-\w+-cp1$/,
    );
    expect(warnings()).toEqual([{ text, isLeftUndone: true }]);
  });
});

describe('the script that prepares a copy', () => {
  const backups = join(directory, 'new', 'backups');
  const prepare = (bytes: number) => execa('sh', ['-c', PREPARE_COPY_SCRIPT, 'sh', backups, 'a.tar.age', `${bytes}`]);

  it('makes a private directory, and reports an archive that is there', async () => {
    expect((await prepare(1)).stdout).toBe('');
    expect((await stat(backups)).mode & 0o777).toBe(0o700);
    await writeFile(join(backups, 'a.tar.age'), '');
    expect((await prepare(2 ** 52)).stdout).toBe('present');
  });

  it('refuses a copy that would bring the kubelet near its threshold', async () => {
    await writeFile(join(directory, 'df'), '#!/bin/sh\nprintf "header\\nsda 104857600 0 17825792 0%% /\\n"\n', {
      mode: 0o755,
    });
    await writeFile(join(directory, 'pgrep'), `#!/bin/sh\necho 1 kubelet --config=/dev/null\n`, { mode: 0o755 });
    const argv = ['-c', PREPARE_COPY_SCRIPT, 'sh', backups, 'b.tar.age', `${2 ** 30}`];
    await expect(execa('sh', argv, { env: { PATH: `${directory}:${process.env.PATH}` } })).rejects.toMatchObject({
      stderr: expect.stringContaining('17408 MiB free, 18432 MiB needed, of which 15360 MiB stay free'),
    });
  });

  it('refuses to fill the disk', async () => {
    await expect(prepare(2 ** 52)).rejects.toMatchObject({ stderr: expect.stringMatching(/^not enough space in /) });
  });
});
