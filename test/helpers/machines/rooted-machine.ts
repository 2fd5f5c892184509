// A machine whose root is a temporary directory. Scripts for machines run there for real, with a systemctl that only
// remembers what is enabled and what runs.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import type { FileContent } from '../../../src/core/files/file.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import type { FileState, UnitState } from '../../../src/node/facts/facts.ts';

const SYSTEMCTL = `#!/bin/sh
cd "$ROOT/units" || exit 1
echo "$*" >> "$ROOT/systemctl.log"
while [ "\${1#-}" != "$1" ]; do shift; done
verb=$1; shift
now=
for word; do
  case $word in --now) now=yes; continue ;; -*) continue ;; *.*) unit=$word ;; *) unit=$word.service ;; esac
  case $verb in
    enable) touch "enabled-$unit"; [ -z "$now" ] || touch "active-$unit" ;;
    disable) rm -f "enabled-$unit"; [ -z "$now" ] || rm -f "active-$unit" ;;
    start | restart | reload-or-restart) touch "active-$unit" ;;
    is-active) [ -e "active-$unit" ] || exit 3 ;;
    stop) rm -f "active-$unit" ;;
  esac
done
`;

/** Refuses everything outside the temporary directory. */
const GUARDED = `#!/bin/sh
for word; do
  case $word in "$ROOT" | "$ROOT"/*) ;; /*) echo "\${0##*/}: outside: $word" >&2; exit 99 ;; esac
done
PATH=\${PATH#*:} exec "\${0##*/}" "$@"
`;

export class RootedMachine {
  readonly root = mkdtempSync(join(tmpdir(), 'quorate-root-'));
  readonly machine: Machine;

  constructor(name = 'cp1') {
    mkdirSync(join(this.root, 'units'));
    this.program('systemctl', SYSTEMCTL);
    for (const program of ['rm', 'find', 'rmdir', 'tar']) this.program(program, GUARDED);
    for (const program of ['nft', 'ip', 'umount', 'pkill']) this.program(program, '#!/bin/sh\n');
    this.program('pgrep', '#!/bin/sh\nexit 1\n');
    this.put('/proc/self/mountinfo', '1 0 8:1 / / rw - ext4 /dev/sda1 rw\n');
    const writeFiles = async (_ctx: unknown, files: readonly FileContent[]) => {
      for (const { path, content, mode } of files) this.put(path, content, mode);
    };
    const readFile = async (_ctx: unknown, path: string) =>
      existsSync(join(this.root, path)) ? readFileSync(join(this.root, path)) : undefined;
    const exec = (_ctx: unknown, argv: readonly string[], options?: { allowFailure?: boolean }) =>
      this.exec(argv, options?.allowFailure);
    this.machine = { name, address: '10.88.0.11', exec, writeFiles, readFile } as unknown as Machine;
  }

  private program(name: string, text: string): void {
    this.put(`/bin/${name}`, text, 0o755);
  }

  private exec([program = '', ...args]: readonly string[], allowFailure = false): Promise<object> {
    const env = { ROOT: this.root, PATH: `${this.root}/bin:${process.env.PATH}` };
    return new Promise((resolve, reject) => {
      execFile(
        program,
        args.map((word) => this.rebased(word)),
        { env },
        (error, stdout, stderr) => {
          if (error !== null && !allowFailure) reject(error);
          else resolve({ stdout, stderr, exitCode: Number(error?.code ?? 0) });
        },
      );
    });
  }

  /** Where a script says the root directory it means the temporary one. */
  private rebased(text: string): string {
    return text
      .replace(/(?<![\w./*}^-])\/(?=(?:etc|opt|proc|run|usr|var)\/)/g, `${this.root}/`)
      .replaceAll('\ncd /\n', `\ncd ${this.root}\n`)
      .replaceAll('tar -C / ', `tar -C ${this.root} `);
  }

  put(path: string, content: string | Uint8Array, mode = 0o600): void {
    const target = join(this.root, path);
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, content);
    chmodSync(target, mode);
  }

  get(path: string): string | undefined {
    return existsSync(join(this.root, path)) ? readFileSync(join(this.root, path), 'utf8') : undefined;
  }

  /** Every file of the machine by its path. */
  files(): Readonly<Record<string, FileState>> {
    const entries = readdirSync(this.root, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    const paths = entries.map((entry) => `/${relative(this.root, join(entry.parentPath, entry.name))}`);
    return Object.fromEntries(
      paths
        .filter((path) => !/^\/(bin|units|proc)\/|^\/systemctl\.log$/.test(path))
        .sort()
        .map((path) => {
          const { mode, mtimeMs } = statSync(join(this.root, path));
          const sha256 = createHash('sha256')
            .update(readFileSync(join(this.root, path)))
            .digest('hex');
          return [path, { sha256, mode: mode & 0o777, mtimeMs }];
        }),
    );
  }

  /** Units that are enabled or active. */
  units(): Readonly<Record<string, UnitState>> {
    const marks = new Set(readdirSync(join(this.root, 'units')));
    const names = [...marks].map((mark) => mark.replace(/^\w+-/, '')).sort();
    return Object.fromEntries(
      names.map((name) => {
        const active = marks.has(`active-${name}`);
        const state = active ? 'active' : 'inactive';
        return [name, { active, enabled: marks.has(`enabled-${name}`), activeSinceMs: Date.now(), state }];
      }),
    );
  }

  start(unit: string): void {
    for (const mark of ['enabled', 'active']) writeFileSync(join(this.root, 'units', `${mark}-${unit}`), '');
  }

  /** What systemctl was told, a line each. */
  told(): readonly string[] {
    return (this.get('/systemctl.log') ?? '').split('\n').filter(Boolean);
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}
