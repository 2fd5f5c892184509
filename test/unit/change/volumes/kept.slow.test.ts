// The scripts for deleted volumes, on real file systems in a mount namespace.
import { existsSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type Copy, listCopies } from '../../../../src/change/volumes/copies.ts';
import { type KeptVolume, keptOf as keptAmong, purgeKept, restoreKept } from '../../../../src/change/volumes/kept.ts';
import { explainWipe } from '../../../../src/change/volumes/removal.ts';
import { purgeAll, selectKept } from '../../../../src/cli/operations/kept-volumes.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import type { ClaimedVolume } from '../../../../src/cluster/volumes/volumes.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { HELPER_SCRIPTS } from '../../../../src/node/addons/local-path/local-path.ts';
import { expiryScript, reserveOf } from '../../../../src/node/addons/local-path/volume-expiry.ts';
import { KEPT_ENABLED_PATH, KEPT_INDEX_DIR, LOCAL_VOLUMES_DIR as ROOT } from '../../../../src/node/paths.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { SHARED_DISK_SETTINGS } from '../../../../src/spec/settings/kubelet-values.ts';
import { ChrootMachine, canChroot } from '../../../helpers/machines/chroot-machine.ts';

const ctx = silentContext();
const STORE = `${ROOT}/.quorate-deleted`;
const SHELL = existsSync('/usr/bin/busybox') ? 'busybox sh' : 'sh';
const NO_RESERVE = {
  evictionHard: { 'nodefs.available': '0%', 'imagefs.available': '0%', 'nodefs.inodesFree': '0%' },
  imageGCHighThresholdPercent: 100,
};
let node: ChrootMachine;

function exec(argv: readonly string[], stdin = ''): string {
  node.put('/stdin', stdin);
  const { exitCode, stdout, stderr } = node.run(['sh', '-c', '"$@" < /stdin', 'exec', ...argv]);
  if (exitCode !== 0) throw new Error(stderr);
  return stdout;
}
const sh = (script: string): string => exec(['sh', '-ec', script]).trim();
const host = {
  name: 'worker1',
  exec: async (_ctx: unknown, argv: string[], options: { stdin?: string }) => ({ stdout: exec(argv, options.stdin) }),
} as unknown as Machine;
const down = { exec: () => Promise.reject(new Error('it is off')) };
const fleet = { spec: demoSpec(), machine: (name: string) => (name === host.name ? host : down) } as Fleet;

/** Writes a volume with one file, and deletes it as the provisioner does. */
function deleted(name: string, path = `${ROOT}/${name}_shop_db`): ClaimedVolume {
  node.put(`${path}/rows`, name);
  exec(['teardown', name, path]);
  return { name, claim: 'shop/db', size: '1Gi', pins: [], path, isCreatedIfMissing: false, createdMs: 0 };
}
const listKept = async () => keptAmong(await listCopies(ctx, host));
const keptOf = async ({ name }: ClaimedVolume) =>
  (await listKept()).find(({ volume }) => volume === name) as KeptVolume;
const copyOf = async ({ name }: ClaimedVolume) =>
  (await listCopies(ctx, host)).find(({ volume }) => volume === name) as Copy;
const names = async () => (await listKept()).map(({ volume }) => volume);

describe.runIf(canChroot())('deleted volumes', () => {
  beforeEach(() => {
    node = new ChrootMachine();
    node.put(KEPT_ENABLED_PATH);
    node.put('/user-scripts/teardown', 'rm -rf "$VOL_DIR"');
    node.put('/teardown', HELPER_SCRIPTS.teardown);
    node.put('/fakes/expire', expiryScript('1d', NO_RESERVE));
    node.put('/fakes/expire-or-give-way', expiryScript('1d', {}));
    node.fake('teardown', `POD_NAME=helper-pod-delete-$1 VOL_DIR=$2 exec ${SHELL} /teardown`);
    node.fake('age', `cd "\${3:-${STORE}}"; mv ./*_$1 $(($(date +%s) - $2 * 3600))_$1`);
  });
  afterEach(() => node.remove());

  it.each([ROOT, "/mnt/a b/$(x) 'c*"])('come back in %s, and each step can be repeated', async (root) => {
    const volume = deleted('pvc-1', `${root}/pvc-1_shop_db`);
    exec(['teardown', 'pvc-1', `${volume.path}`]);
    expect(exec(['ls', root])).toBe('');
    expect(exec(['stat', '-c', '%a', `${root}/.quorate-deleted`])).toBe('700\n');
    expect(await listKept()).toMatchObject([{ volume: 'pvc-1', claim: 'shop/db', path: volume.path }]);
    const copy = await copyOf(volume);
    for (const _ of [1, 2]) await restoreKept(ctx, host, copy);
    expect(node.get(`${volume.path}/rows`)).toBe('pvc-1');
  });

  it('never reach another claim with the same path', async () => {
    const path = `${ROOT}/shop/db`;
    const first = deleted('pvc-1', path);
    deleted('pvc-2', path);
    sh(`mkdir ${path}`);
    await expect(restoreKept(ctx, host, await copyOf(first))).rejects.toThrow(`${path} exists on worker1`);
    sh(`rmdir ${path}; echo 'quorate: this volume is lost.' > ${path}`);
    await restoreKept(ctx, host, await copyOf(first));
    expect(node.get(`${path}/rows`)).toBe('pvc-1');
    expect(await listKept()).toMatchObject([{ volume: 'pvc-2', claim: 'shop/db' }]);
  });

  it('are not kept on a node without the timer', () => {
    sh(`rm ${KEPT_ENABLED_PATH}`);
    deleted('pvc-1');
    expect(sh(`ls -A ${ROOT}`)).toBe('');
  });

  it('expire by the time of their deletion, also after a reset has removed the index', async () => {
    const old = deleted('pvc-1');
    deleted('pvc-2');
    node.put(`${STORE}/2020_notes/rows`);
    expect(sh(`age pvc-1 25; age pvc-2 23; rm -r ${KEPT_INDEX_DIR}; expire`)).toMatch(/^purged \S+-1: it has expired$/);
    expect(await names()).toEqual(['pvc-2']);
    expect(await copyOf(old)).toBeUndefined();
    expect(node.get(`${STORE}/2020_notes/rows`)).toBe('x');
  });

  it.each([
    ['bytes', 'yes | head -c $(($2 * 102400)) > $1/rows'],
    ['inodes', 'cd $1; touch $(seq $(($2 * 10)))'],
  ])('give way, oldest first, only on the disk that is short of %s', (_what, fill) => {
    node.fake('fill-percent', `mkdir -p $1; ${fill}`);
    const output = sh(`for disk in /a /b; do mkdir $disk; mount -t tmpfs -o size=10000k,nr_inodes=1000 disk $disk; done
      keep() { fill-percent $1/$2 15; teardown $2 $1/$2; age $2 $3 $1/.quorate-deleted; } > /dev/null
      keep /b other 9; keep /a new 1; keep /a old 3; keep /a middle 2
      for live in 30 47 62; do fill-percent /a/live $live; echo $live; expire-or-give-way; done
      ls -d /a/live /?/.quorate-deleted/*`);
    expect(output.replace(/\.quorate-deleted\/\d+_/g, '').split('\n')).toEqual([
      ...['30', '47', 'purged /a/old: its disk is short of space'],
      ...['62', 'purged /a/middle: its disk is short of space'],
      ...['/a/new', '/a/live', '/b/other'],
    ]);
  });

  it('are deleted at once on a disk that is full', () => {
    const fill = 'mkdir /a; mount -t tmpfs -o nr_inodes=9 disk /a; mkdir /a/v; (cd /a/v; touch $(seq 9)) || :';
    expect(sh(`${fill}; teardown v /a/v; ls -A /a`)).toBe('');
  });

  it('are purged without following links', async () => {
    const outside = ['/srv/rows', '/srv/1000000000_pvc-9/v/rows'];
    for (const path of outside) node.put(path);
    const { keptPath } = await keptOf(deleted('pvc-1'));
    sh(`mkdir -p /b/v
      for link in ${keptPath}/link ${STORE}/1000000000_pvc-2 ${STORE}/purging_3 /b/.quorate-deleted ${ROOT}/link; do
        ln -s /srv $link
      done
      ln -s /b/.quorate-deleted /srv ${KEPT_INDEX_DIR}; teardown pvc-4 ${ROOT}/link; age pvc-1 25; expire`);
    expect(() => sh('teardown pvc-5 /b/v')).toThrow('is a symbolic link');
    expect(await names()).toEqual([]);
    expect(node.existing(outside)).toEqual(outside);
  });

  it('stay whole while something is mounted in them, and others still go', async () => {
    const volume = deleted('pvc-1');
    deleted('pvc-2');
    sh('age pvc-1 26; age pvc-2 25');
    const { keptPath } = await keptOf(volume);
    node.put('/srv/rows');
    node.boot = `mkdir -p ${keptPath}/mount; mount --bind /srv ${keptPath}/mount`;
    expect(() => sh('expire')).toThrow('is still mounted');
    deleted('pvc-3');
    expect(await purgeAll(ctx, fleet, await selectKept(ctx, fleet, { machine: 'worker1' }))).toMatchObject({
      purged: [{ volume: 'pvc-3' }],
      problems: [{ problem: expect.stringContaining('is still mounted') }],
    });
    expect(await names()).toEqual(['pvc-1']);
    expect(node.existing(['/srv/rows', `${keptPath}/rows`])).toHaveLength(2);
  });

  it('are not restored after an interrupted purge, which the timer finishes', async () => {
    const volume = deleted('pvc-1');
    node.fake('rm', 'kill -9 $PPID');
    await expect(purgeKept(ctx, host, await keptOf(volume))).rejects.toThrow();
    expect(await copyOf(volume)).toBeUndefined();
    expect(sh(`/bin/rm /fakes/rm; expire; ls ${STORE}`)).toBe('');
  });

  it('survive a purge that listed them before they were restored', async () => {
    const volume = deleted('pvc-1');
    const kept = await keptOf(volume);
    await restoreKept(ctx, host, await copyOf(volume));
    expect(await purgeKept(ctx, host, kept)).toBe(false);
    expect(node.get(`${volume.path}/rows`)).toBe('pvc-1');
  });

  it('are selected by whole names, and unreachable nodes are reported', async () => {
    deleted('pvc-1');
    deleted('pvc-2', `${ROOT}/pvc-2_shop2_db`);
    deleted('pvc-3', `${ROOT}/shop/db/pvc-3`);
    const { volumes, problems } = await selectKept(ctx, fleet, { namespace: 'shop' }, ['db']);
    expect(volumes.map(({ volume }) => volume)).toEqual(['pvc-1', 'pvc-3']);
    expect(problems).toContainEqual({ machine: 'worker2', problem: 'it is off' });
    await expect(selectKept(ctx, fleet, { machine: 'worker1' }, ['db'])).rejects.toThrow('no data of "db"');
  });

  it('are named before their machine is removed', async () => {
    deleted('pvc-1');
    const kube = async () => ({ list: async () => ({ items: [] }) }) as unknown as KubeClient;
    const plan = (name: string) =>
      explainWipe(ctx, { fleet, kube }, { name, node: undefined, state: 'running', isReplaced: false, deletes: ['/'] });
    expect(await plan('worker1')).toMatchObject([{ volume: { claim: 'shop/db', data: 'deleted' } }]);
    expect(await plan('worker2')).toEqual(['deleted volumes that are kept on worker2 cannot be listed']);
  });
});

it.each([
  [{}, [20, 0, 10, 0]],
  [SHARED_DISK_SETTINGS, [0, 2 * 1024 ** 3, 2, 0]],
  [{ evictionSoft: { 'nodefs.available': '30%', 'memory.available': '50%' } }, [35, 0, 10, 0]],
  [{ evictionHard: { 'nodefs.available': '100%', 'imagefs.inodesFree': '5k' } }, [20, 0, 10, 10_000]],
  [{ imageGCHighThresholdPercent: 60 }, [45, 0, 10, 0]],
])('keeps more free than a kubelet with %j needs', (settings, reserve) => {
  expect(Object.values(reserveOf(settings))).toEqual(reserve);
});
