// What dc66ef3c and ee2e4749 have left on machines and on the operator's host, read with today's code and scripts.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseLabel, parseMeta, requireLabelMatchesMeta } from '../../../src/backup-archive/format.ts';
import { isIntactOn, listArchives } from '../../../src/backup-archive/store.ts';
import { parseHistory } from '../../../src/change/records/history.ts';
import { readNodeVolumes } from '../../../src/change/recovery/rewind/node-volumes.ts';
import { clusterBackups } from '../../../src/cluster/machines/backup-attempts.ts';
import { inspectMachine } from '../../../src/cluster/machines/machine-facts.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { migrateStoredFile } from '../../../src/spec/stored-file.ts';
import { recordingContext } from '../../helpers/context.ts';
import { ChrootMachine, canChroot } from '../../helpers/machines/chroot-machine.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import stored from './released/stored-dc66ef3c.json' with { type: 'json' };
import storedLater from './released/stored-ee2e4749.json' with { type: 'json' };

const stateDirectory = useDirectory('QUORATE_STATE_DIR');
const { spec } = parseSpec(migrateStoredFile(stored.clusterFile));
const ctx = recordingContext();

it('its cluster.yaml is exported with the same values, and means the same', () => {
  expect(parse(clusterFileText(spec))).toMatchObject(parse(stored.clusterFile));
  expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
});

it('the label and the meta.json of its backup are read, and agree', () => {
  const [label, meta] = [parseLabel(stored.backup.label, 'label'), parseMeta(stored.backup.meta)];
  expect([label, meta]).toEqual([JSON.parse(stored.backup.label), JSON.parse(stored.backup.meta)]);
  expect(() => requireLabelMatchesMeta(label, meta)).not.toThrow();
});

it('the history of ee2e4749 is read, also with the name of a command that is gone', () => {
  const runs = [{ who: 'alice@desk', verb: 'etcd snapshot save', outcome: 'unfinished' }];
  expect(parseHistory(storedLater.history)).toMatchObject({ version: '0.4.0', runs });
});

describe.runIf(canChroot())('on a machine', () => {
  let host: ChrootMachine;
  beforeEach(() => {
    host = new ChrootMachine();
  });
  afterEach(() => host.remove());

  function putAll(files: Readonly<Record<string, string>>): void {
    for (const [path, content] of Object.entries(files)) host.put(path, content);
  }

  it("its second copies are one backup, intact on a control plane and on the operator's host", async () => {
    putAll(stored.copies.controlPlane);
    for (const [path, content] of Object.entries(stored.copies.operatorHost)) {
      mkdirSync(dirname(join(stateDirectory, path)), { recursive: true });
      writeFileSync(join(stateDirectory, path), content);
    }
    const plane = { ...host.machine, name: 'cp2' };
    const fleet = { spec, controlPlanes: [plane], machine: () => plane } as unknown as Fleet;
    const list = await listArchives(ctx, fleet);
    const places = ['cp2', 'this-host'];
    expect(list).toMatchObject({ archives: [{ name: 'demo-20261121T114500Z-cp1', places }], problems: [] });
    for (const place of places)
      expect(await isIntactOn(ctx, fleet, list.archives[0] ?? expect.fail(), place), place).toBe(true);
  });

  it.each([
    ['a backup', 'cp1', { '/var/lib/quorate/backup/state.json': stored.backup.state }],
    ['a second copy', 'cp2', stored.copies.controlPlane],
  ])('its record of %s counts in status', async (_what, name, files) => {
    putAll(files);
    const backups = clusterBackups(spec, { [name]: await inspectMachine(ctx, host.machine) }, Date.now());
    expect(backups).toMatchObject({ newest: { machine: 'cp1' }, holders: [name], failures: [] });
  });

  it('a job that has failed under ee2e4749 keeps its count and its next attempt', async () => {
    putAll(storedLater.failedJob);
    const { facts } = await inspectMachine(ctx, host.machine);
    expect(facts?.jobs).toMatchObject({ backup: { attempts: 1, retryAt: '2027-01-05T13:52:44Z' } });
  });

  it('a volume that its unfinished restore has noted is found, to be detached', async () => {
    putAll(stored.movedVolumes);
    expect(await readNodeVolumes(ctx, host.machine)).toMatchObject({
      volumes: [{ id: 'kubernetes.io/csi/ebs.csi.aws.com^vol-1', isNoted: true, record: { specVolID: 'pvc-1' } }],
    });
  });
});
