// Runs what faults run on machines on this host: below a directory, and with no program that could do harm.
import { fail } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Toolbox } from '../../../src/change/plan/toolbox.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { recordingTools } from '../recording-tools.ts';
import { findProgram } from './programs.ts';

const HARMLESS =
  'awk cat cmp cp cut flock grep head ln mkdir mv paste realpath rm sed seq sleep sort tail tr touch'.split(' ');
/** Signals are noted, and so is what systemd is asked for. */
const IMITATED = `kill() { echo "kill $*" >>"$did"; }
systemctl() { echo "systemctl $*" >>"$did"; }
`;

export interface FaultsHere {
  readonly tools: Toolbox;
  /** Where a file of the machine is here. */
  readonly at: (path: string) => string;
  /** What the imitated programs have noted since the last call, one a line. */
  readonly did: () => readonly string[];
  /** Runs the script that the watchdog of a fault runs. */
  readonly watchdog: (id: string) => void;
  readonly remove: () => void;
}

/** `imitated`: more shell functions in place of programs. They add what they do to the file $did. */
export function faultsHere(spec: ClusterSpec, imitated = ''): FaultsHere {
  const root = mkdtempSync(join(tmpdir(), 'faults-'));
  const moved = (text: string) => text.replace(/(?<![\w/])\/(var|etc|run|usr\/local|proc\/uptime)\b/g, `${root}/$1`);
  const bin = join(root, 'bin');
  for (const directory of [bin, join(root, 'run/lock')]) mkdirSync(directory, { recursive: true });
  for (const name of HARMLESS) symlinkSync(findProgram(name) ?? fail(`${name} is not installed`), join(bin, name));
  const notes = join(root, 'did');
  writeFileSync(notes, '');
  const run = (script: string, args: readonly string[]) =>
    execFileSync('/bin/sh', ['-c', `${IMITATED}${imitated}${moved(script)}`, ...args], {
      encoding: 'utf8',
      env: { PATH: bin, did: notes, root },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  const { tools, files } = recordingTools(spec, ([, , script = '', ...args]) => {
    for (const [path, content] of files) {
      mkdirSync(dirname(moved(path)), { recursive: true });
      writeFileSync(moved(path), content);
    }
    files.clear();
    return run(script, args);
  });
  return {
    tools,
    at: moved,
    did: () => {
      const lines = readFileSync(notes, 'utf8').split('\n').slice(0, -1);
      writeFileSync(notes, '');
      return lines;
    },
    watchdog: (id) => {
      const unit = readFileSync(moved(`/etc/systemd/system/quorate-drill-${id}.service`), 'utf8');
      const [script = '', ...args] = /ExecStart=\/bin\/sh (.*)/.exec(unit)?.[1]?.split(' ') ?? [];
      run(readFileSync(moved(script), 'utf8'), ['sh', ...args]);
    },
    remove: () => rmSync(root, { recursive: true }),
  };
}
