// The script that makes backups, with the real age and jq.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { parseLabel, parseMeta } from '../../../../src/backup-archive/format.ts';
import {
  backup,
  dir,
  directory,
  env,
  FIELDS,
  KEYS,
  metrics,
  missing,
  names,
  OWNER,
  older,
  put,
  setUp,
  state,
  tools,
  useDirectories,
} from './backup-machine.ts';

useDirectories();

const BY_TIMER = { TIMER_STATE: 'running' };
const AS_RETRY = { QUORATE_JOB_IS_RETRY: 'yes' };

describe.skipIf(missing.length > 0)(`a backup (needs ${tools.join(', ')})`, () => {
  it('holds everything in order, encrypted, with a label that is readable without decrypting', () => {
    setUp();
    put('etc/quorate/backup/identity.age', 'locked\n', 0o600);
    expect(backup('run')).toMatchObject({ status: 0 });
    const [labelName = '', archiveName = ''] = names();
    expect(names()).toHaveLength(2);
    expect(archiveName).toMatch(/^demo-\d{8}T\d{6}Z-cp1\.tar\.age$/);
    expect(statSync(join(directory, archiveName)).mode & 0o777).toBe(0o600);
    const label = parseLabel(readFileSync(join(directory, labelName), 'utf8'), labelName);
    const encrypted = readFileSync(join(directory, archiveName));
    const lines = KEYS.filter(({ lease }) => lease === 0).map(
      ({ key, mod, version }) => `${key}\t${mod}\t${version}\n`,
    );
    expect(label).toMatchObject({
      cluster: 'demo',
      ...OWNER,
      machine: 'cp1',
      archive: archiveName,
      sizeBytes: encrypted.length,
      sha256: createHash('sha256').update(encrypted).digest('hex'),
      revision: 12,
      snapshotBytes: 8,
      etcdVersion: '3.6.16',
      kubernetesVersion: 'v1.36.3',
      contentHash: createHash('sha256').update(lines.join('')).digest('hex'),
      keys: 4,
      objects: { 'apiregistration.k8s.io/apiservices': 1, pods: 2 },
      hashKV: { hash: '4294967295', compactRevision: '5' },
      recipients: [readFileSync(join(dir, 'etc/quorate/backup/recipients'), 'utf8').trim()],
      lockedIdentity: 'locked\n',
    });
    const tar = execFileSync('age', ['-d', '-i', join(dir, 'identity'), join(directory, archiveName)]);
    const entries = execFileSync('tar', ['tf', '-'], { input: tar, encoding: 'utf8' }).trim().split('\n');
    expect([entries.slice(0, 3), entries.slice(-4)]).toEqual([
      ['meta.json', 'cluster.yaml', 'etc/kubernetes/pki/ca.crt'],
      [
        'etc/kubernetes/enc/enc.yaml',
        'etc/kubernetes/manifests/etcd.yaml',
        'etc/kubernetes/kube-apiserver/audit-policy.yaml',
        'snapshot.db',
      ],
    ]);
    const contentOf = (name: string) => execFileSync('tar', ['xOf', '-', name], { input: tar });
    const { files, ...facts } = parseMeta(contentOf('meta.json').toString());
    expect(label).toMatchObject(facts);
    expect(Object.keys(files).sort()).toEqual(entries.slice(1).sort());
    for (const name of entries.slice(1))
      expect(files[name]).toBe(createHash('sha256').update(contentOf(name)).digest('hex'));
  });

  it("holds the chains of a company's CAs", () => {
    setUp({ pki: { ca: { certFile: 'ca.crt', keyFile: 'ca.key' } } });
    put('etc/kubernetes/pki/ca-chain.crt', 'chain\n');
    expect(backup('run')).toMatchObject({ status: 0 });
    const input = execFileSync('age', ['-d', '-i', join(dir, 'identity'), join(directory, names()[1] ?? '')]);
    expect(String(execFileSync('tar', ['xOf', '-', 'etc/kubernetes/pki/ca-chain.crt'], { input }))).toBe('chain\n');
  });

  it('reads the keys from the snapshot when etcd has compacted their revision meanwhile', () => {
    setUp();
    const etcdctl = readFileSync(join(dir, 'bin/etcdctl'), 'utf8');
    const compacted = `get*) [ "$ETCDCTL_ENDPOINTS" = unix://${dir}/stage/client ] || { echo 'Error: mvcc: required revision has been compacted' >&2; exit 1; }; cat`;
    put('bin/etcdctl', etcdctl.replace('get*) cat', compacted), 0o755);
    put('bin/etcdutl', '#!/bin/sh\nif [ "$2" = restore ]; then mkdir "$5"; else echo \'{"revision":12}\'; fi\n', 0o755);
    const container = `#!/bin/sh
echo "$*" >> ${dir}/asked
case "$3 $4" in
  run*) echo $$ > ${dir}/etcd.pid; exec sleep 600 ;;
  'tasks kill') kill "$(cat ${dir}/etcd.pid)" ;;
esac
`;
    put('bin/ctr', container, 0o755);
    expect(backup('run')).toMatchObject({ status: 0 });
    const label = parseLabel(readFileSync(join(directory, names()[0] ?? ''), 'utf8'), '');
    expect(label).toMatchObject({ keys: 4, objects: { 'apiregistration.k8s.io/apiservices': 1, pods: 2 } });
    expect(readFileSync(join(dir, 'asked'), 'utf8')).toContain('registry.k8s.io/etcd:3.6.16-0 quorate-backup ');
    expect(() => process.kill(Number(readFileSync(join(dir, 'etcd.pid'), 'utf8')), 0)).toThrow();
  });

  it('does not have a member hash a large database, which would stop its writes', () => {
    setUp({ database: 257 * 1024 ** 2 });
    put('bin/df', '#!/bin/sh\nprintf "header\\ntmpfs 1 1 99999999 1%% /\\n"\n', 0o755);
    expect(backup('run')).toMatchObject({ status: 0 });
    const label = parseLabel(readFileSync(join(directory, names()[0] ?? ''), 'utf8'), '');
    expect(label.hashKV).toBeUndefined();
  });

  it('leaves its state and metrics, and nothing else', () => {
    setUp();
    backup('run');
    expect(state()).toMatchObject({ outcome: 'ok', archive: names()[1], sizeBytes: expect.any(Number) });
    expect(state().error).toBeUndefined();
    expect(metrics()).toMatch(
      /^# TYPE quorate_backup_last_success_timestamp_seconds gauge\nquorate_backup_\w+ \d{10}$/m,
    );
    expect(metrics()).toContain('quorate_backup_last_attempt_success 1\n');
    expect(statSync(join(dir, 'metrics/quorate_backup.prom')).mode & 0o777).toBe(0o644);
    expect(existsSync(join(dir, 'stage'))).toBe(false);
  });

  it.each<[string, RegExp, () => void]>([
    ['without recipients', /names no recipient/, () => put('etc/quorate/backup/recipients', '')],
    [
      'without a key of the cluster',
      /\/etc\/kubernetes\/pki\/sa.key is missing/,
      () => rmSync(join(dir, 'etc/kubernetes/pki/sa.key')),
    ],
    ['where a file is in the place of its directory', /backups/, () => writeFileSync(directory, '')],
    ['with half a list of keys', /not complete/, () => put('fields', FIELDS.replace('"Count" : 5', '"Count" : 6'))],
    [
      'without etcd',
      /no etcd member responds .*: refused$/,
      () => put('bin/etcdctl', '#!/bin/sh\necho refused >&2; exit 1\n', 0o755),
    ],
    [
      'when etcd breaks off',
      /^the keys of revision 12 cannot be read: Error: broke off$/,
      () =>
        put(
          'bin/etcdctl',
          readFileSync(join(dir, 'bin/etcdctl'), 'utf8').replace(
            'get*) cat',
            "get*) echo 'Error: broke off' >&2; false; exit 1; cat",
          ),
          0o755,
        ),
    ],
  ])('%s fails, says why, and leaves no piece', (_what, why, spoil) => {
    setUp();
    spoil();
    expect(backup('run').status).not.toBe(0);
    expect(state()).toMatchObject({ outcome: 'failed', error: expect.stringMatching(why) });
    expect(metrics()).toContain('quorate_backup_last_attempt_success 0\n');
    if (statSync(directory, { throwIfNoEntry: false })?.isDirectory()) expect(names()).toEqual([]);
  });

  it.each([
    ['its key, on a new machine', 'etc/quorate/backup/recipients', '', false],
    ['etcd, on a new machine', 'bin/etcdctl', 'exit 1\n', false],
    ['the cluster record in an empty etcd', 'fields', '', false],
    ['etcd, after a reboot', 'bin/etcdctl', 'exit 1\n', true],
  ])('that the timer starts waits for %s', (_what, path, meanwhile, hasRun) => {
    setUp();
    if (hasRun) put('state/state.json', '{"outcome":"ok"}');
    renameSync(join(dir, path), join(dir, 'late'));
    put(path, meanwhile, 0o755);
    put('bin/sleep', `mv ${dir}/late ${dir}/${path}\n`, 0o755);
    expect(backup('await', BY_TIMER)).toMatchObject({ status: 0 });
    expect(backup('run')).toMatchObject({ status: 0 });
    expect([state().outcome, names().length]).toEqual(['ok', 2]);
  });

  it.each([
    ['the timer starts fails after the wait', BY_TIMER, true],
    ['an operator starts fails at once', {}, false],
  ])('that %s if it has no key', (_how, variables, hasWaited) => {
    setUp();
    put('etc/quorate/backup/recipients', '');
    put('bin/sleep', `touch ${dir}/waited\n`, 0o755);
    expect(backup('await', variables)).toMatchObject({ status: 0 });
    backup('run');
    expect(state()).toMatchObject({ outcome: 'failed', error: expect.stringContaining('names no recipient') });
    expect(existsSync(join(dir, 'waited'))).toBe(hasWaited);
  });

  it('keeps the record of its last success when the next attempt fails', () => {
    setUp();
    backup('run');
    const { lastSuccess, archive } = state();
    put('etc/quorate/backup/recipients', '');
    backup('run');
    expect(state()).toMatchObject({ outcome: 'failed', lastSuccess, archive });
  });

  it('is recorded as failed when killed, and the next backup removes its leftovers', async () => {
    setUp({ save: `printf half > "$3"; touch ${dir}/begun; sleep 60` });
    const child = spawn('sh', [join(dir, 'backup'), 'run'], { env: env(), detached: true, stdio: 'ignore' });
    while (!existsSync(join(dir, 'begun'))) await delay(50);
    expect(state().outcome).toBe('running');
    // As systemd does it: every process of the unit.
    process.kill(-(child.pid ?? 0), 'SIGKILL');
    await once(child, 'exit');
    expect(names()).toEqual(['.quorate-backup-cp1']);
    backup('record', { SERVICE_RESULT: 'signal', EXIT_STATUS: 'KILL' });
    expect(state()).toMatchObject({ outcome: 'failed', error: 'was killed (KILL)' });
    expect(names()).toEqual([]);
    setUp();
    mkdirSync(join(directory, '.quorate-backup-cp1'));
    const orphan = older(directory, '2026-11-20T00:00:00Z', 'cp1', false);
    expect(backup('run')).toMatchObject({ status: 0 });
    expect(names()).not.toContain(`${orphan}.tar.age`);
    expect(names()).toHaveLength(2);
  });

  it('is recorded even when killed before it recorded its start', () => {
    setUp();
    backup('record', { SERVICE_RESULT: 'signal', EXIT_STATUS: 'KILL' });
    expect(state()).toMatchObject({ outcome: 'failed', lastAttempt: expect.any(String), error: 'was killed (KILL)' });
  });

  it('stays recorded as successful after ExecStopPost', () => {
    setUp();
    backup('run');
    backup('record', { SERVICE_RESULT: 'success' });
    expect(state().outcome).toBe('ok');
    backup('record', { SERVICE_RESULT: 'exit-code', EXIT_STATUS: '1' });
    expect(state().outcome).toBe('ok');
  });

  const isRoot = process.geteuid?.() === 0;
  it.skipIf(!isRoot)('on a full disk fails cleanly, before or while it writes (needs root)', () => {
    setUp({ save: 'head -c 20000000 /dev/zero > "$3" || { echo "Error: no space left on device" >&2; exit 1; }' });
    mkdirSync(directory);
    const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=80m', 'tmpfs', directory]);
    expect(mounted.status).toBe(0);
    const old = older(directory, new Date().toISOString().replace(/\.\d+/, ''), 'cp2');
    writeFileSync(join(directory, 'ballast'), Buffer.alloc(10_000_000));
    put('bin/df', '#!/bin/sh\nprintf "header\\ntmpfs 1 1 99999999 1%% /\\n"\n', 0o755);
    execFileSync('sh', ['-c', `head -c 60000000 /dev/zero > ${directory}/more`]);
    backup('run');
    expect(state()).toMatchObject({ outcome: 'failed', error: expect.stringContaining('no space left on device') });
    rmSync(join(dir, 'bin/df'));
    backup('run');
    expect(state().error).toMatch(/not enough space in .*: \d+ MiB free, 256 MiB needed/);
    expect(names()).toEqual([`${old}.json`, `${old}.tar.age`, 'ballast', 'more'].sort());
  });
});

describe.skipIf(missing.length > 0)('the retry of a failed upload', () => {
  /** Returns the name of the archive that is only on the machine. */
  function failUpload(): string {
    setUp({ bucket: true, save: `echo >> ${dir}/snapshots; printf snapshot > "$3"` });
    renameSync(join(dir, 'bin/rclone'), join(dir, 'rclone'));
    put('bin/rclone', `#!/bin/sh\ncp ${dir}/state/state.json ${dir}/meanwhile\necho refused >&2\nexit 1\n`, 0o755);
    backup('run');
    return names()[1] ?? expect.fail('no archive');
  }
  const repairBucket = () => renameSync(join(dir, 'rclone'), join(dir, 'bin/rclone'));
  const snapshots = () => readFileSync(join(dir, 'snapshots'), 'utf8').length;

  it('sends the same archive, and keeps the error until it has', () => {
    const archive = failUpload();
    backup('run', AS_RETRY);
    const meanwhile = JSON.parse(readFileSync(join(dir, 'meanwhile'), 'utf8'));
    expect(meanwhile).toMatchObject({ outcome: 'running', isRetry: true, error: 'refused' });
    repairBucket();
    expect(backup('run', AS_RETRY)).toMatchObject({ status: 0 });
    expect([snapshots(), names(join(dir, 's3/b/p'))]).toEqual([1, names()]);
    expect([state().outcome, state().archive, state().error]).toEqual(['ok', archive, undefined]);
  });

  it('takes a new snapshot if that archive is damaged', () => {
    writeFileSync(join(directory, failUpload()), 'rotten');
    repairBucket();
    expect(backup('run', AS_RETRY)).toMatchObject({ status: 0 });
    expect(snapshots()).toBe(2);
  });

  it('is replaced by the next regular backup', () => {
    failUpload();
    repairBucket();
    backup('run');
    expect([snapshots(), state().isRetry]).toEqual([2, undefined]);
  });
});
