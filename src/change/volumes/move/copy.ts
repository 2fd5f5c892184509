// Copies a volume with rsync over TLS, in rounds. Each round verifies the files that changed since the one before.
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { bytes } from '../../../core/terminal/format.ts';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import { peerCredentials } from '../../../pki/peer-credentials.ts';
import { TRANSFER_PORT } from '../../../spec/network/ports.ts';
import script from './copy-volume.sh';
import { type Site, SLOW } from './host.ts';

const PEER_NAME = 'quorate-volume-move';
/** rsync's exit codes. Files of a volume in use shrink and vanish while they are read. */
const PARTIAL = 23;
const VANISHED = 24;
/** The first comparison may repair files, and the second then finds none. */
const COMPARISONS = 2;
const SHOWN_ERRORS = 4;
const DISK_FULL = /No space left on device|Disk quota exceeded/;

/** Of progress. */
export type Report = (detail: string, isFrequent?: true) => void;

type Pass = 'list' | 'tree' | 'compare';

interface PassResult {
  readonly exitCode: number;
  /** Files whose content differed. */
  readonly repaired: number;
  readonly errors: readonly string[];
}

const SCRIPT = renderScript(script, { PEER_NAME, TRANSFER_PORT });

const argvOf = ({ name, path }: Site, action: string, ...args: readonly string[]): readonly string[] =>
  scriptArgv(SCRIPT, [action, name, path, ...args]);

/** Trusts nothing that an earlier run has copied. Its methods throw VOLUME_NOT_MOVED, and what Machine.exec throws. */
export class VolumeCopy {
  readonly #from: Site;
  readonly #to: Site;
  #since: 'first' | 'next' | 'again' = 'first';

  constructor(from: Site, to: Site) {
    this.#from = from;
    this.#to = to;
  }

  /** While the volume is in use. If a file could not be read, the next round has the same files again. */
  async liveRound(ctx: Context, report: Report): Promise<void> {
    const hasChanges = await this.#listChanges(ctx, 'live');
    await this.#pass(ctx, 'tree', [PARTIAL, VANISHED], report);
    report('comparing checksums');
    const compared = hasChanges ? await this.#pass(ctx, 'compare', [PARTIAL, VANISHED]) : undefined;
    await this.#to.host.exec(ctx, argvOf(this.#to, 'flush'), SLOW);
    this.#since = compared?.exitCode === PARTIAL ? 'again' : 'next';
  }

  /** Once nothing uses the volume. When it returns, the target's disk has the same as the source. */
  async lastRound(ctx: Context, report: Report): Promise<void> {
    let differs = await this.#listChanges(ctx, 'last');
    await this.#pass(ctx, 'tree', [], report);
    report('comparing checksums');
    for (let attempt = 0; differs && attempt < COMPARISONS; attempt++)
      differs = (await this.#pass(ctx, 'compare', [])).repaired > 0;
    if (differs) throw new QuorateError('VOLUME_NOT_MOVED', `the copy on ${this.#to.host.name} keeps differing`);
    const [, { exitCode, stderr }] = await Promise.all([
      this.#to.host.exec(ctx, argvOf(this.#to, 'flush'), SLOW),
      this.#from.host.exec(ctx, argvOf(this.#from, 'unchanged'), { ...SLOW, allowFailure: true }),
    ]);
    if (exitCode !== 0) throw new QuorateError('VOLUME_NOT_MOVED', `on ${this.#from.host.name}, ${stderr.trim()}`);
  }

  async #listChanges(ctx: Context, when: 'live' | 'last'): Promise<boolean> {
    const { stdout } = await this.#from.host.exec(ctx, argvOf(this.#from, 'changes', this.#since, when), SLOW);
    await this.#pass(ctx, 'list', []);
    return stdout.trim() !== '0';
  }

  async #pass(ctx: Context, pass: Pass, tolerated: number[], report?: Report): Promise<PassResult> {
    const result = await connect(ctx, this.#from, this.#to, pass, report);
    const { exitCode, errors } = result;
    const isFull = errors.some((line) => DISK_FULL.test(line));
    if (exitCode === 0 || (tolerated.includes(exitCode) && !isFull)) return result;
    const [source, target] = [this.#from.host.name, this.#to.host.name];
    const cause = isFull ? `the disk of ${target} is full` : `rsync on ${target} exited with code ${exitCode}`;
    const isCutOff = errors.some((line) => / E (connect|connecting)\b/.test(line));
    throw new QuorateError('VOLUME_NOT_MOVED', escapeControlCharacters([cause, ...errors].join('\n  ')), {
      hint: isCutOff
        ? `let ${target} reach port ${TRANSFER_PORT}/tcp of ${source}, and run the command again`
        : undefined,
    });
  }
}

/** One connection, with a key of its own that both ends must have. Each end stops when the other fails. */
async function connect(ctx: Context, from: Site, to: Site, pass: Pass, report?: Report): Promise<PassResult> {
  const options = { stdin: await peerCredentials(PEER_NAME), timeoutMs: 0 };
  const stop = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  const { promise: listening, resolve: onListening } = Promise.withResolvers<void>();
  const serving = from.host.exec(own, argvOf(from, 'serve', from.host.address, to.host.address), {
    ...options,
    onOutput: byLine((line) => line.includes('listening on') && onListening()),
  });
  const errors: string[] = [];
  let repaired = 0;
  const onLine = (line: string): void => {
    const [, done, percent] = /^ *(\d+) +(\d+%) /.exec(line) ?? [];
    if (done !== undefined) report?.(`${bytes(Number(done))}, ${percent}`, true);
    else if (line.startsWith('>f')) repaired += 1;
    else if (DISK_FULL.test(line)) errors.splice(0, 1, line);
    else if (/: | E /.test(line) && errors.length < SHOWN_ERRORS) errors.push(line);
  };
  try {
    await Promise.race([listening, serving]);
    const fetching = to.host.exec(own, argvOf(to, 'fetch', to.host.address, from.host.address, pass), {
      ...options,
      onOutput: byLine(onLine),
      isEndless: true,
      allowFailure: true,
    });
    // If only the listener's program fails, rsync says why.
    const lost = serving.catch((error: unknown) =>
      error instanceof QuorateError && error.code === 'COMMAND_FAILED' ? undefined : Promise.reject(error),
    );
    const { exitCode } = await Promise.race([fetching, lost.then(() => fetching)]);
    return { exitCode, repaired, errors };
  } finally {
    stop.abort();
    await serving.catch(() => {});
  }
}

function byLine(onLine: (line: string) => unknown): (text: string) => void {
  let rest = '';
  return (text) => {
    const lines = (rest + text).split(/[\r\n]/);
    rest = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  };
}
