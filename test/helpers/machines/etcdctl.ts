// A stand-in for `etcdctl get -w fields` that answers in pages, as etcd does.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** `key` and `value` as etcdctl prints them: quoted, without the quotes. */
export interface StoredKey {
  readonly key: string;
  readonly revision?: number;
  readonly version?: number;
  readonly lease?: number;
  readonly value?: string;
}

/** Arguments behind the flags: the first key, and the end of the range. */
const PROGRAM = `#!/usr/bin/env node
const { appendFileSync, readFileSync } = require('node:fs');
const args = process.argv.slice(2);
appendFileSync(__dirname + '/asked', JSON.stringify(args) + '\\n');
const { keys, breaksAt } = JSON.parse(readFileSync(__dirname + '/keys.json', 'utf8'));
const flag = (name) => args.find((word) => word.startsWith('--' + name + '='))?.slice(name.length + 3);
const [from, to] = args.slice(args.indexOf('--') + 1);
const raw = (key) => JSON.parse('"' + key + '"');
const rest = keys.filter(({ key }) => raw(key) >= from && (to === undefined || raw(key) < to));
const page = rest.slice(0, Number(flag('limit')));
const lines = page.flatMap(({ key, revision = 5, version = 1, lease = 0, value = '' }) => [
  '"Key" : "' + key + '"', '"CreateRevision" : 3', '"ModRevision" : ' + revision, '"Version" : ' + version,
  '"Value" : "' + (args.includes('--keys-only') ? '' : value) + '"', '"Lease" : ' + lease,
]);
console.log(['"ClusterID" : 1', '"MemberID" : 1', '"Revision" : 99', '"RaftTerm" : 1', ...lines].join('\\n'));
if (page.some(({ key }) => key === breaksAt)) { console.error('Error: context deadline exceeded'); process.exit(1); }
console.log('"More" : ' + (page.length < rest.length) + '\\n"Count" : ' + rest.length);
`;

/**
 * Writes it into a directory and returns its path. Its arguments are appended to the file `asked`; the page with the
 * key `breaksAt` fails.
 */
export function writeEtcdctl(directory: string, keys: readonly StoredKey[], breaksAt?: string): string {
  const path = join(directory, 'etcdctl');
  writeFileSync(join(directory, 'keys.json'), JSON.stringify({ keys, breaksAt }));
  writeFileSync(path, PROGRAM, { mode: 0o755 });
  return path;
}
