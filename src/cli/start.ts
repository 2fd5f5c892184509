// Starts program.js, which is beside this file in the bundle. Compiling it costs more than a short command does, so
// V8's compiled code is kept between runs. module.enableCompileCache keeps only what is compiled at load.
import {
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { cacheDir } from '../core/files/paths.ts';

/** Several versions of quorate and Node.js may take turns. */
const KEPT = 24;
/** QUORATE_CACHE_DIR may name a directory in which the user has a folder `code`. */
const OWN_FILE = /^\d+-\d+-[\d.]+-v\d.*-\d+-[a-z]+(\.\d+)?$/;
/** These get the functions that they run compiled in advance. Other commands share one file. */
const DAILY = ['kubectl', 'status', 'health', 'diagnose', 'plan', 'up'];

const program = join(__dirname, 'program.js');
// V8 compares only its own version and flags, and the length of the source.
const { ino, size, ctimeMs } = statSync(program);
const command = process.argv.find((word) => DAILY.includes(word)) ?? 'other';
const file = join(
  cacheDir(),
  'code',
  [ino, size, ctimeMs, process.version, process.execArgv.length, command].join('-'),
);

/** It is executed, so only this user's own file counts. */
function readCode(): Buffer | undefined {
  try {
    const descriptor = openSync(file, 'r');
    const { uid, mode } = fstatSync(descriptor);
    const code = uid === process.getuid?.() && (mode & 0o077) === 0 ? readFileSync(descriptor) : undefined;
    closeSync(descriptor);
    return code;
  } catch {
    return undefined;
  }
}

/** A cache that is full or read-only only makes the next start slower. */
function writeCode(script: Script): void {
  const [directory, temporary] = [dirname(file), `${file}.${process.pid}`];
  try {
    mkdirSync(directory, { recursive: true });
    writeFileSync(temporary, script.createCachedData(), { mode: 0o600, flag: 'wx', flush: true });
    renameSync(temporary, file);
    const paths = readdirSync(directory)
      .filter((name) => OWN_FILE.test(name))
      .map((name) => join(directory, name));
    for (const path of paths.sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs).slice(KEPT)) rmSync(path);
  } catch {
    try {
      rmSync(temporary, { force: true });
    } catch {}
  }
}

function runCached(): void {
  const cachedData = readCode();
  const source = `(function (require, __filename) {${readFileSync(program, 'latin1')}\n})`;
  const script = new Script(source, { filename: program, cachedData });
  // At the exit, the code has every function that this command has called.
  if (cachedData === undefined || script.cachedDataRejected)
    process.once('exit', (code) => code === 0 && writeCode(script));
  script.runInThisContext()(require, program);
}

// Node.js applies source maps only to what it loads itself.
if (process.sourceMapsEnabled) require(program);
else runCached();
