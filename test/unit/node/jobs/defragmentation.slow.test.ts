// The weekly defragmentation, run for real with an etcdctl that plays a cluster from files.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { defragSkipReason } from '../../../../src/cluster/etcd/space.ts';
import { defragmentation } from '../../../../src/node/jobs/defragmentation.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { fileOf, filesOn, machineOf } from '../helpers.ts';

const MIB = 1024 ** 2;
const POSTPONED = 75;
const spec = makeSpec();
const SCRIPT = fileOf(filesOn(spec, machineOf(spec, 'cp1'), defragmentation), '/usr/local/lib/quorate/defragment-etcd');

/** Members are called a1, a2 …, as in hexadecimal ids. The script runs on the machine of a1. */
const ETCDCTL = `#!/bin/sh
cd "$ROOT" || exit 1
name=\${1#--endpoints=https://} name=\${name%:2379}; shift 6
[ "$name" != 127.0.0.1 ] || name=a1
[ ! -e "$name/down" ] || exit 1
case $1 in
  member) for id in a?; do echo "$id, started, cp-$id, https://$id:2380, https://$id:2379, false"; done ;;
  endpoint) printf '[{"Status":{"header":{"member_id":%d},"leader":%d,"dbSize":%s,"dbSizeInUse":%s,"raftAppliedIndex":7}}]' \\
    "0x$name" "0x$(cat leader)" "$(cat $name/size)" "$(cat $name/used)" ;;
  alarm) cat alarms ;;
  defrag) [ -e operator.lock ] && echo "defrag $name" >> log; cp "$name/used" "$name/size" ;;
  move-leader) echo "move-leader $2" >> log; echo "$2" > leader ;;
esac
`;

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'quorate-defragment-'));
  mkdirSync(join(dir, 'bin'));
  writeFileSync(join(dir, 'bin/etcdctl'), ETCDCTL, { mode: 0o755 });
  for (const name of ['a1', 'a2', 'a3']) member(name);
  writeFileSync(join(dir, 'leader'), 'a1');
  writeFileSync(join(dir, 'alarms'), '');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function member(name: string, size = 400 * MIB, used = 100 * MIB): void {
  mkdirSync(join(dir, name), { recursive: true });
  writeFileSync(join(dir, name, 'size'), String(size));
  writeFileSync(join(dir, name, 'used'), String(used));
}
const stop = (name: string) => writeFileSync(join(dir, name, 'down'), '');

/** What was done, in order, and what it said. */
function run(
  env: NodeJS.ProcessEnv = {},
  args: readonly string[] = [],
): {
  readonly done: readonly string[];
  readonly said: string;
  readonly status: number | null;
} {
  const text = SCRIPT.replace('PATH=/usr/local/sbin:/usr/local/bin', `PATH=${dir}/bin`).replaceAll('/run/quorate', dir);
  const { stdout, stderr, status } = spawnSync('sh', ['-c', text, 'defragment-etcd', ...args], {
    encoding: 'utf8',
    env: { ...process.env, ROOT: dir, ...env },
  });
  const log = join(dir, 'log');
  const done = existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : [];
  return { done, said: `${stdout}${stderr}`, status };
}

describe('the weekly defragmentation', () => {
  it('takes one member after the other, and the leader last, when it leads no longer', () => {
    expect(run()).toEqual({
      done: ['defrag a2', 'defrag a3', 'move-leader a3', 'defrag a1'],
      said: ['a2', 'a3', 'a1'].map((id) => `cp-${id}: 400 MiB before, 100 MiB now\n`).join(''),
      status: 0,
    });
    expect(existsSync(join(dir, 'operator.lock'))).toBe(false);
  });

  it('is left to the machine of the leader', () => {
    writeFileSync(join(dir, 'leader'), 'a2');
    expect(run()).toMatchObject({ done: [], status: 0 });
  });

  it('is retried on the machine where it failed, wherever the leader is by then', () => {
    writeFileSync(join(dir, 'leader'), 'a2');
    expect(run({ QUORATE_JOB_IS_RETRY: 'yes' })).toMatchObject({
      done: ['defrag a1', 'defrag a3', 'move-leader a3', 'defrag a2'],
      status: 0,
    });
  });

  it('is postponed while the own member is down, as after a boot', () => {
    stop('a1');
    expect(run()).toMatchObject({ done: [], status: POSTPONED });
  });

  it('is not retried in a cluster that can never spare a member', () => {
    rmSync(join(dir, 'a3'), { recursive: true });
    expect(run()).toMatchObject({ done: [], status: 0 });
  });

  it('takes the members that `quorate etcd defrag` would take', () => {
    const sizes = [
      [100 * MIB - 1, 0],
      [100 * MIB, 55 * MIB],
      [100 * MIB, 55 * MIB - 1],
      [400 * MIB, 300 * MIB],
      [8192 * MIB, 100 * MIB],
    ] as const;
    for (const [index, [size, used]] of sizes.entries()) member(`a${index + 2}`, size, used);
    member('a1', 0, 0);
    const worthIt = sizes.flatMap(([dbSizeBytes, dbInUseBytes], index) =>
      defragSkipReason({ dbSizeBytes, dbInUseBytes }) === undefined ? [`defrag a${index + 2}`] : [],
    );
    expect(worthIt).toHaveLength(2);
    expect(run().done).toEqual(worthIt);
  });

  it('needs a quorum of the others', () => {
    stop('a3');
    expect(run()).toMatchObject({
      done: [],
      said: expect.stringContaining('etcd would have no quorum'),
      status: POSTPONED,
    });
    for (const name of ['a4', 'a5']) member(name);
    expect(run().done).toEqual(['defrag a2', 'defrag a4', 'defrag a5', 'move-leader a5', 'defrag a1']);
  });

  it('waits while an operator changes the cluster, and not for one that is gone', () => {
    const lock = join(dir, 'operator.lock');
    writeFileSync(lock, 'somebody\n{}\n');
    expect(run()).toMatchObject({ done: [], status: POSTPONED });
    expect(readFileSync(lock, 'utf8')).toContain('somebody');
    utimesSync(lock, new Date(0), new Date(0));
    expect(run().done).toHaveLength(4);
  });

  it('does not touch a cluster with an alarm', () => {
    writeFileSync(join(dir, 'alarms'), 'memberID:161 alarm:CORRUPT\n');
    expect(run()).toMatchObject({ done: [], status: 1 });
  });
});

describe('the defragmentation of one member by the command', () => {
  const runOwn = () => {
    writeFileSync(join(dir, 'operator.lock'), 'the command\n{}\n');
    return run({}, ['cp1']);
  };

  it('hands leadership over first, ignores the size and a NOSPACE alarm, and prints the length of the pause', () => {
    member('a1', MIB, MIB);
    writeFileSync(join(dir, 'alarms'), 'memberID:161 alarm:NOSPACE\n');
    const said = expect.stringMatching(/^\d+\ncp1: 1 MiB before, 1 MiB now\n$/);
    expect(runOwn()).toEqual({ done: ['move-leader a3', 'defrag a1'], said, status: 0 });
    expect(readFileSync(join(dir, 'operator.lock'), 'utf8')).toContain('the command');
  });

  it('also takes the only member', () => {
    for (const name of ['a2', 'a3']) rmSync(join(dir, name), { recursive: true });
    expect(runOwn()).toMatchObject({ done: ['defrag a1'], status: 0 });
  });

  it('fails if the member is down', () => {
    stop('a1');
    expect(runOwn()).toMatchObject({ done: [], said: 'cp1 could not be defragmented\n', status: 1 });
  });
});
