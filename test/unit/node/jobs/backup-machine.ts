// A control plane for the backup script: directories of its own, and stand-ins for etcd's programs and rclone.

import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach } from 'vitest';
import { backup as component } from '../../../../src/node/jobs/backup.ts';
import { BACKUP_PATH } from '../../../../src/node/jobs/backup-units.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { fileOf, filesOn, machineOf } from '../helpers.ts';

export const tools = ['age', 'openssl', 'jq', 'flock', 'tar', 'awk'];
export const missing = tools.filter((name) => !hasProgram(name));

export let dir: string;
export let directory: string;

/** Gives each test of a file its own `dir`. */
export function useDirectories(): void {
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'quorate-backup-'));
    directory = join(dir, 'backups');
  });
  afterEach(() => {
    spawnSync('umount', ['-q', directory]);
    rmSync(dir, { recursive: true, force: true });
  });
}

/** As etcdctl -w fields prints two keys of the API, one with a lease, and one of no resource. */
export const KEYS = [
  { key: '/registry/apiregistration.k8s.io/apiservices/v1.', mod: 7, version: 1, lease: 0 },
  { key: '/registry/events/default/a', mod: 9, version: 1, lease: 77 },
  { key: '/registry/pods/default/a \\"b\\"\\t', mod: 8, version: 3, lease: 0 },
  { key: '/registry/pods/default/b', mod: 10, version: 1, lease: 0 },
  { key: 'compact_rev_key', mod: 3, version: 2, lease: 0 },
];
export const FIELDS = [
  '"ClusterID" : 1\n"Revision" : 12',
  ...KEYS.map(
    ({ key, mod, version, lease }) =>
      `"Key" : "${key}"\n"CreateRevision" : 2\n"ModRevision" : ${mod}\n"Version" : ${version}\n"Value" : ""\n"Lease" : ${lease}`,
  ),
  `"More" : false\n"Count" : ${KEYS.length}\n`,
].join('\n');

export const OWNER = { clusterId: 'this-one', clusterCreatedAt: '2019-01-01T00:00:00Z' };

export function put(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(join(dir, path)), { recursive: true });
  writeFileSync(join(dir, path), text);
  chmodSync(join(dir, path), mode);
}

/** `save` replaces what etcdctl snapshot save does; `database` is its size in bytes. */
export interface World {
  readonly save?: string;
  readonly database?: number;
  readonly bucket?: boolean;
  readonly fips?: boolean;
  readonly pki?: ClusterSpec['pki'];
}

export function setUp({
  save = 'printf snapshot > "$3"',
  database = 1000,
  bucket = false,
  fips = false,
  pki,
}: World = {}): void {
  const base = makeSpec({ driver: 'local', workers: 0 });
  const s3 = { endpoint: 'https://s3.example.com', bucket: 'b', prefix: 'p', region: 'r', credentialsFile: 'c' };
  const snapshots = { ...base.etcd.snapshots, directory, ...(bucket ? { s3 } : {}) };
  const spec = { ...base, fips, pki, etcd: { ...base.etcd, snapshots } };
  const files = filesOn(spec, machineOf(spec, 'cp1'), component);
  put('etc/quorate/cluster.yaml', fileOf(files, '/etc/quorate/cluster.yaml'));
  put('etc/quorate/backup/config', fileOf(files, '/etc/quorate/backup/config'));
  const identity = execFileSync('age-keygen', { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
  put('etc/quorate/backup/owner.json', JSON.stringify(OWNER));
  put('identity', identity, 0o600);
  put('etc/quorate/backup/recipients', `${/age1\w+/.exec(identity)?.[0]}\n`);
  const shared = /^shared_files='(.*)'$/m.exec(fileOf(files, '/etc/quorate/backup/config'))?.[1]?.split(' ') ?? [];
  for (const name of shared) put(name, `content of ${name}\n`, 0o600);
  put('etc/kubernetes/manifests/etcd.yaml', 'etcd\n');
  put('etc/kubernetes/kube-apiserver/audit-policy.yaml', 'audit\n');
  put('fields', FIELDS);
  const status = `[{"Status":{"version":"3.6.16","dbSize":${database},"isLearner":false}}]`;
  put(
    'bin/etcdctl',
    `#!/bin/sh\ncase "$1 $2" in\n'endpoint status') echo '${status}' ;;\n'snapshot save') ${save} ;;\n'endpoint hashkv') echo '[{"HashKV":{"hash":4294967295,"compact_revision":5}}]' ;;\nget*) cat ${dir}/fields ;;\nesac\n`,
    0o755,
  );
  put('bin/etcdutl', '#!/bin/sh\necho \'{"revision":12,"totalKey":5}\'\n', 0o755);
  put('bin/systemctl', '#!/bin/sh\n[ "$5" = quorate-backup.timer ] && echo "$TIMER_STATE"\n', 0o755);
  put(
    'bin/pgrep',
    `#!/bin/sh\necho "1 kubelet --config=${dir}/kubelet.yaml --root-dir=${dir}/kubelet $FLAGS"\n`,
    0o755,
  );
  // Remote s3:b/p is a directory; copyto, copy, lsf, cat and deletefile are all that is used.
  put(
    'bin/rclone',
    `#!/bin/sh
here() { printf '%s\\n' "$1" | sed 's,^s3:,${dir}/s3/,'; }
[ -n "$AWS_SHARED_CREDENTIALS_FILE" ] || exit 9
shift 8
case $1 in
  copyto) mkdir -p "$(dirname "$(here "$3")")"; cp "$(here "$2")" "$(here "$3")" ;;
  copy) cp "$(here "$2")"/*.json "$3" 2>/dev/null || true ;;
  lsf) cd "$(here "$2")" && find . -type f -printf '%s %f\\n' ;;
  cat) cat "$(here "$2")" ;;
  deletefile) rm "$(here "$2")" ;;
  *) echo "unknown: $*" >&2; exit 9 ;;
esac
`,
    0o755,
  );
  const text = fileOf(files, BACKUP_PATH)
    .replaceAll('/etc/quorate', `${dir}/etc/quorate`)
    .replace('/var/lib/quorate/backup\n', `${dir}/state\n`)
    .replaceAll('/run/quorate-backup', `${dir}/stage`)
    .replaceAll('/var/lib/prometheus/node-exporter', `${dir}/metrics`)
    .replace('\nroot=/\n', `\nroot=${dir}/\n`);
  put('backup', text, 0o755);
}

export const env = (extra: NodeJS.ProcessEnv = {}) => ({
  PATH: `${dir}/bin:${process.env.PATH}`,
  TIMER_STATE: 'waiting',
  ...extra,
});

export function backup(verb: string, extra: NodeJS.ProcessEnv = {}) {
  return spawnSync('sh', [join(dir, 'backup'), verb], { encoding: 'utf8', env: env(extra) });
}

export function state(): Record<string, unknown> {
  return JSON.parse(readFileSync(join(dir, 'state/state.json'), 'utf8')) as Record<string, unknown>;
}

export const names = (path = directory) => readdirSync(path).sort();
export const metrics = () => readFileSync(join(dir, 'metrics/quorate_backup.prom'), 'utf8');

/** An archive of another moment, with or without its label. */
export function older(path: string, takenAt: string, machine = 'cp1', label: object | false = {}): string {
  const name = `demo-${takenAt.replace(/[-:]/g, '')}-${machine}`;
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, `${name}.tar.age`), 'sealed');
  if (label) {
    const text = JSON.stringify({ cluster: 'demo', clusterId: OWNER.clusterId, takenAt, sizeBytes: 6, ...label });
    writeFileSync(join(path, `${name}.json`), text);
  }
  return name;
}
