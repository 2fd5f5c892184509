// Backups on a disk that runs short. `df` plays a disk of 100 GiB, and old archives are sparse files.
import { createHash } from 'node:crypto';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { writeYaml } from '../../../../src/core/formats/yaml.ts';
import { diskThreshold } from '../../../../src/node/kubelet/disk-thresholds.ts';
import { SHARED_DISK_SETTINGS } from '../../../../src/spec/settings/kubelet-values.ts';
import { backup, dir, directory, missing, names, older, put, setUp, state, useDirectories } from './backup-machine.ts';

useDirectories();

const GIB = 1024 ** 3;
const NOW_MS = Date.now();
const hoursAgo = (hours: number) => new Date(NOW_MS - hours * 3_600_000).toISOString().replace(/\.\d+/, '');

interface Disk {
  /** GiB that other files take. A backup needs 2 GiB while it runs. */
  readonly others: number;
  /** GiB of each backup, the oldest first. */
  readonly backups?: readonly number[];
  readonly isKubelets?: boolean;
}

/** Returns the names of the backups. */
function fill({ others, backups = [], isKubelets = true }: Disk): string[] {
  setUp({ database: GIB });
  put(
    'bin/df',
    `#!/bin/sh
echo header
[ "$2" = ${directory} ] || { echo '${isKubelets ? 'sda' : 'sdb'} 104857600 0 0 0% /'; exit 1; }
find ${directory} -name '*.age' -printf '%s\\n' |
  awk '{ sum += $1 } END { printf "sda 104857600 0 %.0f 0%% /\\n", ${(100 - others) * 1024 ** 2} - sum / 1024 }'
`,
    0o755,
  );
  return backups.map((gib, index) => {
    const name = older(directory, hoursAgo(backups.length - index), 'cp1', { sizeBytes: gib * GIB });
    truncateSync(join(directory, `${name}.tar.age`), gib * GIB);
    return name;
  });
}

const left = (all: readonly string[]) => all.filter((name) => names().includes(`${name}.tar.age`));
const times = (count: number, gib: number) => Array.from({ length: count }, () => gib);

describe.skipIf(missing.length > 0)('a backup, where the kubelet evicts below 15 GiB,', () => {
  it.each<[string, Disk, number, string]>([
    ['removes nothing while 5 % more stay free', { others: 68, backups: times(10, 1) }, 0, 'ok'],
    ['removes the oldest, until 5 % more stay free', { others: 71, backups: times(10, 1) }, 3, 'ok'],
    ['keeps 5 % of the disk for backups while the kubelet has room', { others: 77, backups: times(10, 1) }, 5, 'ok'],
    ['removes more where the kubelet would evict', { others: 81, backups: times(10, 1) }, 8, 'ok'],
    ['keeps small backups on a disk that images fill', { others: 82, backups: times(4, 0.125) }, 0, 'ok'],
    ['never removes the last one', { others: 70, backups: [1, 1, 14] }, 2, 'ok'],
    ['fails rather than cause evictions', { others: 84, backups: times(4, 0.125) }, 0, 'failed'],
    ['is made on a disk that other files have brought under pressure', { others: 90, backups: [1, 1] }, 0, 'ok'],
    ['makes room for etcd on such a disk', { others: 96, backups: [1, 1, 1] }, 2, 'ok'],
    ['fails rather than fill it, and keeps the last', { others: 90, backups: [1, 1, 8] }, 2, 'failed'],
    ['uses nearly all of a disk of its own', { others: 86, backups: times(10, 1), isKubelets: false }, 0, 'ok'],
    ['removes the oldest there too', { others: 88, backups: times(10, 1), isKubelets: false }, 2, 'ok'],
  ])('%s', (_what, disk, removed, outcome) => {
    const all = fill(disk);
    const { stdout } = backup('run');
    expect([left(all), state().outcome]).toEqual([all.slice(removed), outcome]);
    expect(stdout.match(/(?<=^warning: removed )\S+/gm) ?? []).toEqual(all.slice(0, removed));
    expect(state().removedUpTo).toBe(removed === 0 ? undefined : hoursAgo(all.length - removed + 1));
  });

  it("fails rather than remove another cluster's backups", () => {
    fill({ others: 74 });
    const all = [3, 2, 1].map((hours) => {
      const name = older(directory, hoursAgo(hours), 'cp1', { sizeBytes: 3.5 * GIB, clusterId: 'another' });
      truncateSync(join(directory, `${name}.tar.age`), 3.5 * GIB);
      return name;
    });
    backup('run');
    expect([left(all), state().outcome]).toEqual([all, 'failed']);
  });

  it('keeps the last good one if a newer one is damaged', () => {
    const all = fill({ others: 70, backups: [8, 8] });
    const sha256 = createHash('sha256').update('sealed').digest('hex');
    writeFileSync(join(directory, `${older(directory, hoursAgo(0.5), 'cp1', { sha256 })}.tar.age`), 'rotten');
    put('bin/etcdutl', 'exit 1\n', 0o755);
    backup('run');
    expect(left(all)).toEqual(all.slice(1));
  });
});

describe.skipIf(missing.length > 0)("the reserve is the kubelet's highest threshold", () => {
  function reserveMiB(reserveGib: number, env: NodeJS.ProcessEnv = {}): number {
    fill({ others: 99 - reserveGib });
    backup('run', env);
    return Number(/of which (\d+) MiB stay free/.exec(String(state().error))?.[1]);
  }

  it.each([
    {},
    SHARED_DISK_SETTINGS,
    { evictionHard: { 'memory.available': '30Gi', 'nodefs.inodesFree': '40%' } },
    { evictionHard: { 'nodefs.available': '5%', 'imagefs.available': '7.5%' } },
    { evictionHard: { 'imagefs.available': '100%' } },
    { evictionHard: { 'nodefs.available': '20G' }, evictionSoft: { 'nodefs.available': '18%' } },
    { evictionSoft: { 'imagefs.available': '25%' }, evictionSoftGracePeriod: { 'imagefs.available': '99m' } },
  ])('of %j', (settings) => {
    const [percent, bytes] = diskThreshold(settings, 'fs.available');
    const gib = Math.max(percent, bytes / GIB);
    writeFileSync(join(dir, 'kubelet.yaml'), writeYaml(settings));
    expect(reserveMiB(gib)).toBe(Math.floor(gib * 1024));
  });

  it('of its flags', () => {
    expect(reserveMiB(30, { FLAGS: '--eviction-hard=memory.available<1Gi,nodefs.available<30%' })).toBe(30 * 1024);
  });
});
