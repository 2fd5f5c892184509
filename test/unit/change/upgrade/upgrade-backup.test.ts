// The backup before an upgrade, and what may be deleted because there is a backup.

import { writeFile } from 'node:fs/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { expiredArchives } from '../../../../src/backup/backups.ts';
import { LIST_SCRIPT, type OwnedArchive, type StoredArchive } from '../../../../src/backup-archive/store.ts';
import { plainSnapshotSteps } from '../../../../src/change/backups/plain-snapshots.ts';
import type { Step } from '../../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { upgradeBackupSteps } from '../../../../src/change/upgrade/upgrade-backup.ts';
import { type Context, silentContext } from '../../../../src/core/context.ts';
import type { ExecOptions } from '../../../../src/core/processes/command.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { contents, labelOf } from '../../../helpers/archive.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();
useDirectory('QUORATE_STATE_DIR');

const spec = makeSpec({ workers: 0 });
const OLD = 'v1.30.1';
const day = (number: number) => `2026-11-${number}T00:00:00Z`;
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

function archive(machine: string, number: number, places = [machine]): OwnedArchive {
  const name = `demo-202611${number}T000000Z-${machine}`;
  const { meta } = contents({ cluster: spec.name, machine, takenAt: day(number) });
  return {
    name,
    places,
    clusterId: 'ours',
    label: { ...labelOf(meta, name, Buffer.from(name), 'age1'), archive: `${name}.tar.age` },
  };
}

/** Control planes with backups. `fails`: where the unit fails, before or after it has written the archive. */
function world(stored: StoredArchive[], fails: Record<string, 'early' | 'late'> = {}, damaged: readonly string[] = []) {
  const started: string[] = [];
  const removed: string[] = [];
  const said: string[] = [];
  const machine = (name: string) => {
    const own = () => stored.filter(({ places }) => places.includes(name));
    const answer = ([program, ...args]: readonly string[]): string => {
      if (program === 'systemctl') started.push(name);
      if (program === 'systemctl' && fails[name] !== 'early') stored.push(archive(name, 25));
      if (program === 'rm') removed.push(...args.slice(2));
      const isWhole = (one: StoredArchive) => args[1]?.includes(one.name) && !damaged.includes(one.name);
      if (program === 'sha256sum') return own().find(isWhole)?.label.sha256 ?? 'other';
      if (args[1] === LIST_SCRIPT)
        return own()
          .map((one) => `${one.label.sizeBytes} ${one.name} ${JSON.stringify(one.label)}\n`)
          .join('');
      const end = fails[name] ? { outcome: 'failed', error: 'no room' } : { outcome: 'ok' };
      const state = { lastAttempt: day(25), archive: archive(name, 25).label.archive, ...end };
      return `inactive\n${started.includes(name) ? JSON.stringify(state) : ''}`;
    };
    const at = (path = '') => stored.find((one) => path.includes(one.name)) ?? expect.fail(`no ${path}`);
    return {
      name,
      exec: async (_ctx: unknown, argv: readonly string[], options?: ExecOptions) => {
        if (options?.stdoutFile) await writeFile(options.stdoutFile, at(argv[1]).name);
        return { exitCode: 0, stdout: answer(argv) };
      },
      readFile: async (_ctx: unknown, path: string) => Buffer.from(JSON.stringify(at(path).label)),
      upload: async (_ctx: unknown, _from: string, path: string) =>
        Object.assign(at(path), { places: [...at(path).places, name] }),
      writeFiles: async () => {},
    };
  };
  const fleet = { spec, machine, controlPlanes: spec.machines.map(({ name }) => machine(name)) } as unknown as Fleet;
  const emit = (_code: string, { text }: { text?: string }) => text !== undefined && said.push(text);
  const ctx = { ...silentContext(), emit } as Context;
  const run = (steps: readonly Step[]) => (steps[0] ?? expect.fail('no step')).run(ctx, { fleet } as Toolbox);
  return { ctx, fleet, run, started, removed, said };
}

function withFacts(change: (name: string) => object, record: object = {}): Seen {
  const machines = Object.entries(healthy.machines).map(([name, seen]) => [
    name,
    { ...seen, facts: { ...seen.facts, ...change(name) } },
  ]);
  const kube = { ...healthy.kube, record: { ...healthy.kube?.record, ...record } };
  return { ...healthy, kube, machines: Object.fromEntries(machines) } as Seen;
}

describe('the backup before an upgrade', () => {
  const steps = (upgraded: readonly string[] = [], record: object = {}) => {
    const binaries = (name: string) => {
      const installed = healthy.machines[name]?.facts?.binaries ?? {};
      const older = Object.keys(installed).map((path) => [path, { version: OLD }]);
      return upgraded.includes(name) ? installed : Object.fromEntries(older);
    };
    const upgrade = { kubernetesVersion: OLD, upgradingSince: day(20), ...record };
    const observed = withFacts((name) => ({ binaries: binaries(name) }), upgrade);
    return upgradeBackupSteps(spec, observed);
  };
  const EVERYWHERE = { cp1: 'early', cp2: 'early', cp3: 'early' } as const;

  it('is not planned without another version', () => {
    expect(upgradeBackupSteps(spec, healthy)).toEqual([]);
  });

  it('is new as long as no control plane has changed, is copied, and is named', async () => {
    const stored = [archive('cp2', 21)];
    const { run, started, said } = world(stored);
    await run(steps());
    expect(stored.at(-1)?.places).toEqual(['cp1', 'cp2']);
    expect(started).toEqual(['cp1']);
    expect(said).toEqual([expect.stringMatching(/ is demo-20261125T000000Z-cp1$/)]);
  });

  it('is that of the first run when an upgrade is resumed, and gets the copy that it lacks', async () => {
    const stored = [archive('cp1', 19), archive('cp1', 21), archive('cp3', 22)];
    const { run, started, said } = world(stored);
    await run(steps(['cp1']));
    expect(stored[1]?.places).toEqual(['cp1', 'cp2']);
    expect(started).toEqual([]);
    expect(said).toEqual([expect.stringContaining('demo-20261121T000000Z-cp1')]);
  });

  it('is made by a machine of the old version when the first run has left none', async () => {
    const { run, started } = world([archive('cp1', 19)]);
    await run(steps(['cp1']));
    expect(started).toEqual(['cp2']);
  });

  it('is made by the next control plane when one fails, whatever old backups that one has', async () => {
    const { run, started } = world([archive('cp1', 19)], { cp1: 'early' });
    await run(steps());
    expect(started).toEqual(['cp1', 'cp2']);
  });

  it('counts, with a warning, when only its upload fails', async () => {
    const { run, said } = world([], { cp1: 'late' });
    await run(steps());
    expect(said[0]).toContain('demo-20261125T000000Z-cp1 was saved, but the backup on cp1 failed: no room');
  });

  it('stops an upgrade when it cannot be made, but not a rollback', async () => {
    await expect(world([], EVERYWHERE).run(steps())).rejects.toMatchObject({
      code: 'BACKUP_FAILED',
      message: expect.stringContaining('the backup on cp3 failed: no room'),
    });
    const { run, said } = world([], EVERYWHERE);
    await run(steps([], { rollingBackTo: spec.kubernetesVersion }));
    expect(said[0]).toContain('rolling back without a new backup');
  });
});

describe('unencrypted snapshots', () => {
  const [FIRST, LATER] = ['/var/lib/quorate/snapshots/before-v1-to-v2-1.db', '/var/lib/quorate/restore/snapshot.db'];
  const written = (number: number) => ({ mtimeMs: Date.parse(day(number)) });
  const files = { [FIRST]: written(20), [LATER]: written(23), '/var/lib/quorate/snapshots/mine.db': written(20) };
  const steps = (lastSuccess?: string) =>
    plainSnapshotSteps(
      spec,
      withFacts((name) => (name === 'cp1' ? { files, backup: undefined } : { backup: { lastSuccess } })),
    );

  it('stay while no backup is newer', () => {
    expect([...steps(), ...steps(day(19))]).toEqual([]);
  });

  it('are named in the plan and deleted when a backup is newer', async () => {
    expect(steps(day(21))).toMatchObject([{ machine: 'cp1', details: [FIRST] }]);
    const { run, removed } = world([archive('cp2', 21)]);
    await run(steps(day(21)));
    expect(removed).toEqual([FIRST]);
  });

  it.each([
    ['gone', []],
    ['damaged', [archive('cp2', 21)]],
  ])('stay when that backup is %s', async (_what, newer) => {
    const { run, removed, said } = world([archive('cp2', 19), ...newer], {}, [archive('cp2', 21).name]);
    await run(steps(day(21)));
    expect(removed).toEqual([]);
    expect(said[0]).toContain('no newer backup is intact');
  });
});

describe('pruning', () => {
  const prunable = async (all: OwnedArchive[], damaged: readonly string[] = []) => {
    const { ctx, fleet } = world(all, {}, damaged);
    return expiredArchives(ctx, fleet, all, 'ours', { keep: 1 });
  };
  const [newest, middle, oldest] = [archive('cp1', 23), archive('cp2', 22), archive('cp1', 21)];

  it('keeps the newest intact backup, and all of them when none is intact', async () => {
    const all = [newest, middle, oldest];
    expect(await prunable(all)).toEqual([middle, oldest]);
    expect(await prunable(all, [newest.name])).toEqual([oldest]);
    expect(await prunable(all, [newest.name, middle.name, oldest.name])).toEqual([]);
  });

  it('keeps the newest backup in the bucket', async () => {
    expect(await prunable([newest, archive('cp2', 22, ['cp2', 's3']), oldest])).toEqual([oldest]);
  });
});
