// The files of one machine in the backup of a kubeadm cluster, as scripts/lib/machine-files.sh packs them.
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { extract } from 'tar-stream';
import { messageOf, QuorateError } from '../core/errors.ts';
import { recordsOf } from '../core/processes/script.ts';
import { type InstalledProgram, type Layout, parseLayoutText } from '../node/facts/layout.ts';
import { HOST_ENTRY, LAYOUT_ENTRY } from '../node/jobs/machine-files.ts';
import { isPlainName } from './read-tar.ts';

export interface SavedFile {
  /** Absolute, and without links in its directories. */
  readonly path: string;
  readonly type: 'file' | 'directory' | 'symlink';
  readonly mode: number;
  readonly owner: { readonly uid: number; readonly gid: number; readonly uname: string; readonly gname: string };
  /** A link's target. */
  readonly target?: string;
  readonly content: Buffer;
}

export interface HostProgram extends InstalledProgram {
  readonly name: string;
  /** Without v. Only for Kubernetes and etcd. */
  readonly version?: string;
}

/** What a host has besides its files. */
export interface HostDescription {
  readonly programs: readonly HostProgram[];
  /** Users that its services run as. */
  readonly users: readonly string[];
}

export interface SavedMachine extends HostDescription {
  readonly name: string;
  /** ISO 8601. Earlier than the backup for other machines than the one that made it. */
  readonly savedAt: string;
  readonly address: string;
  /** The interface that had `address`. Older backups lack it. */
  readonly interface?: string;
  readonly layout: Layout;
  /** By path. Each directory comes before its content. */
  readonly files: ReadonlyMap<string, SavedFile>;
  /** The systemd units of its load balancer, in starting order. */
  readonly balancers: readonly string[];
  /** Entries of /etc/hosts that its components need. */
  readonly hostEntries: readonly { readonly name: string; readonly address: string }[];
  /** Paths that were too large to save. */
  readonly skipped: readonly string[];
}

const MAX_UNPACKED_BYTES = 128 * 1024 * 1024;

/** Throws ARCHIVE_DAMAGED. */
export async function parseSavedMachine(name: string, compressed: Uint8Array): Promise<SavedMachine> {
  const files = await readEntries(compressed).catch((error: unknown) => {
    throw new QuorateError('ARCHIVE_DAMAGED', `the files of ${name} in the archive are damaged: ${messageOf(error)}`);
  });
  const take = (entry: string): string => {
    const text = files.get(`/${entry}`)?.content.toString();
    if (text === undefined) throw new QuorateError('ARCHIVE_DAMAGED', `the files of ${name} lack ${entry}`);
    files.delete(`/${entry}`);
    return text;
  };
  const [layout, host] = [take(LAYOUT_ENTRY), take(HOST_ENTRY)];
  return {
    name,
    savedAt: valuesOf(host, 'time')[0] ?? '',
    address: valuesOf(host, 'address')[0] ?? '',
    interface: valuesOf(host, 'interface')[0],
    layout: parseLayoutText(layout),
    files,
    ...parseHostDescription(host),
    balancers: valuesOf(host, 'balancer'),
    hostEntries: recordsOf(host)('name').map(([entry = '', address = '']) => ({ name: entry, address })),
    skipped: valuesOf(host, 'skipped'),
  };
}

export function valuesOf(text: string, kind: string): readonly string[] {
  return recordsOf(text)(kind).map(([value = '']) => value);
}

export function parseHostDescription(text: string): HostDescription {
  const programs = recordsOf(text)('program').map(
    ([name = '', path = '', version, manager, packageName = '', packageVersion = '', hold]): HostProgram => ({
      name,
      path,
      ...(version ? { version } : {}),
      ...(manager === 'dpkg' || manager === 'rpm'
        ? { package: { manager, name: packageName, version: packageVersion, isHeld: hold === 'hold' } }
        : {}),
    }),
  );
  return { programs, users: valuesOf(text, 'user') };
}

async function readEntries(compressed: Uint8Array): Promise<Map<string, SavedFile>> {
  const tar = extract();
  tar.end(gunzipSync(compressed, { maxOutputLength: MAX_UNPACKED_BYTES }));
  const files = new Map<string, SavedFile>();
  for await (const entry of tar) {
    const { name, type, mode = 0o600, uid = 0, gid = 0, uname = '', gname = '', linkname } = entry.header;
    const path = `/${name.replace(/\/$/, '')}`;
    if ((type !== 'file' && type !== 'directory' && type !== 'symlink') || !isPlainName(path.slice(1))) {
      throw new Error(`unexpected ${type} ${JSON.stringify(name.slice(0, 80))}`);
    }
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (parent !== '' && files.get(parent)?.type !== 'directory') throw new Error(`${path} has no directory`);
    const content = await buffer(entry as AsyncIterable<Uint8Array>);
    const link = type === 'symlink' ? { target: linkname ?? '' } : {};
    files.set(path, { path, type, mode: mode & 0o7777, owner: { uid, gid, uname, gname }, ...link, content });
  }
  return files;
}

const MAX_LINKS = 40;

/** The file or directory at a path, as the machine would have followed its links. */
export function savedFile({ files }: Pick<SavedMachine, 'files'>, path: string | undefined): SavedFile | undefined {
  let at: string[] = [];
  const rest = (path ?? '').split('/');
  for (let links = 0; rest.length > 0 && links < MAX_LINKS;) {
    const part = rest.shift() ?? '';
    if (part === '..') at.pop();
    if (part === '' || part === '.' || part === '..') continue;
    const target = files.get(`/${[...at, part].join('/')}`)?.target;
    if (target === undefined) {
      at.push(part);
      continue;
    }
    links += 1;
    if (target.startsWith('/')) at = [];
    rest.unshift(...target.split('/'));
  }
  return rest.length === 0 ? files.get(`/${at.join('/')}`) : undefined;
}
