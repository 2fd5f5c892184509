// Which directories of local volumes are closed to the host's users, on real file systems in a mount namespace.
import { existsSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { closeDirectorySteps } from '../../../../src/change/volumes/close-directories.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import {
  configuredPaths,
  openDirectoriesOn,
  openVolumeNotes,
} from '../../../../src/cluster/volumes/open-directories.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { HELPER_SCRIPTS } from '../../../../src/node/addons/local-path/local-path.ts';
import { LOCAL_VOLUMES_DIR as ROOT } from '../../../../src/node/paths.ts';
import { ChrootMachine, canChroot } from '../../../helpers/machines/chroot-machine.ts';
import { makeMachine } from '../../../helpers/spec/spec.ts';

const ctx = silentContext();
const SHELL = existsSync('/usr/bin/busybox') ? ['busybox', 'sh'] : ['sh'];
const VOLUME = 'pvc-1_shop_db';
let node: ChrootMachine;

const modeOf = (path: string): string => node.run(['stat', '-L', '-c', '%a', path]).stdout.trim();

/** As the provisioner's helper pod does. */
function create(path: string): void {
  node.run(['mkdir', '-p', path.replace(/\/[^/]+$/, '')]);
  expect(node.run(['env', `VOL_DIR=${path}`, ...SHELL, '/setup'])).toMatchObject({ exitCode: 0, stderr: '' });
}

/** What `up` does with the volumes of an earlier version. Returns the warnings that remain. */
async function up(custom: readonly string[], volumes: readonly string[]): Promise<readonly string[]> {
  const observe = async () => ({
    ...EMPTY_OBSERVATION,
    openVolumeDirectories: await openDirectoriesOn(ctx, node.machine, custom, volumes),
  });
  for (const step of closeDirectorySteps(await observe(), makeMachine({ name: 'w1' })))
    await step.run(ctx, { fleet: { machine: () => node.machine } } as never);
  return openVolumeNotes(await observe())
    .map(noteOf)
    .map(({ text }) => text);
}

describe.runIf(canChroot())('the directory of local volumes', () => {
  beforeEach(() => {
    node = new ChrootMachine();
    node.boot = 'umask 022';
    node.put('/setup', HELPER_SCRIPTS.setup);
    node.put('/user-scripts/setup', 'mkdir -m 0777 -p "$VOL_DIR"');
  });
  afterEach(() => node.remove());

  it.each([ROOT, '/data', "/mnt/a b/$(x) 'c*"])('%s is closed with its first volume, which stays open', (root) => {
    create(`${root}/${VOLUME}`);
    expect([root, `${root}/${VOLUME}`].map(modeOf)).toEqual(['700', '777']);
  });

  it('is closed by up, with kept volumes, a path pattern, and a path that is no longer configured', async () => {
    const volumes = [`${ROOT}/shop/db/0`, '/mnt/disk/shop/db/0', `/srv/old/${VOLUME}`];
    for (const path of [...volumes, '/mnt/disk/lost+found', '/mnt/disk/.quorate-deleted']) node.put(`${path}/rows`);
    node.put(`${ROOT}/notes.txt`);
    expect(await up(['/mnt/disk', '/mnt/unused'], volumes)).toEqual([]);
    expect([ROOT, '/mnt/disk', '/srv/old'].map(modeOf)).toEqual(['700', '700', '700']);
    expect(['/opt', '/mnt', '/srv'].map(modeOf)).not.toContain('700');
  });

  it.each([
    ['of the system', '/mnt', 'mkdir -p /mnt'],
    ['with other files', '/data', 'mkdir -p /data/photos'],
    ['that links to one of the system', ROOT, `mkdir -p /opt /srv; [ -L ${ROOT} ] || ln -s /srv ${ROOT}`],
  ])('stays open in a directory %s, and status says so', async (_, root, prepare) => {
    node.boot += `\n${prepare}`;
    create(`${root}/${VOLUME}`);
    expect(await up([root], [`${root}/${VOLUME}`])).toEqual([expect.stringContaining(`${root}, which has other uses`)]);
    expect(modeOf(root)).toBe('755');
  });
});

it("the provisioner's paths are read from any part of its configuration", () => {
  const config = {
    nodePathMap: [{ node: 'w1', paths: ['/data/'] }],
    storageClassConfigs: { a: { sharedFileSystemPath: '/nfs' } },
  };
  const metadata = { namespace: 'local-path-storage', name: 'local-path-config' };
  const object = { kind: 'ConfigMap', metadata, data: { 'config.json': JSON.stringify(config) } };
  expect(configuredPaths([object])).toEqual(['/data', '/nfs']);
});
