import { createInterface } from 'node:readline/promises';
import { QuorateError } from '../core/errors.ts';
import type { Theme } from '../core/terminal/theme.ts';
import type { Io } from './io.ts';

export interface ConfirmOptions {
  /** true: `--yes` was given. */
  readonly yes: boolean;
  /** True with -o json, where nobody can answer a prompt. */
  readonly isUnattended: boolean;
  readonly signal: AbortSignal;
}

/** What a person should know before they agree. */
export interface ConfirmationPrompt {
  /** Shown before the question, with the warnings. Not shown if there is no prompt. */
  readonly details?: (theme: Theme) => string;
  /** What is lost or put at risk. Always shown: --yes skips only the question. */
  readonly warnings?: readonly string[];
}

export interface PromptContext {
  /** Whether a prompt follows: false with --yes or -o json. */
  readonly isAsked: boolean;
  show(text: (theme: Theme) => string): void;
  warn(text: string): void;
}

/** Shows the briefing, and returns the question to ask after it. */
export function showPrompt(
  audience: PromptContext,
  question: string,
  { details, warnings = [] }: ConfirmationPrompt = {},
): string {
  if (!audience.isAsked) for (const text of warnings) audience.warn(text);
  else if (details !== undefined) audience.show((theme) => withWarnings(details(theme), warnings, theme));
  return details === undefined ? [...warnings, question].join('. ') : question;
}

/** A person must see every warning that a script gets. */
function withWarnings(details: string, warnings: readonly string[], { style, glyphs }: Theme): string {
  const missing = [...new Set(warnings)].filter((text) => !details.includes(text));
  return [details, ...missing.map((text) => `${style.yellow(glyphs.warning)} ${text}`)].filter(Boolean).join('\n');
}

/** Asks y/N on standard error. Throws ABORTED for no, and CONFIRMATION_NEEDED without a terminal. */
export async function confirm(io: Io, question: string, options: ConfirmOptions): Promise<void> {
  if (options.yes) return;
  if (options.isUnattended || !io.stdin.isTTY) {
    throw new QuorateError(
      'CONFIRMATION_NEEDED',
      `"${question}" needs an answer, and standard input is not a terminal`,
    );
  }
  io.stderr.write(`${question} [y/N] `);
  const answer = await readLine(io, options.signal);
  if (!/^y(es)?$/i.test(answer.trim())) {
    throw new QuorateError('ABORTED', 'nothing was changed', { hint: 'to continue, run the same command again' });
  }
}

/** Asks for a name, before something that cannot be undone; --yes is not enough. `given`: from --confirm. */
export async function confirmName(
  io: Io,
  question: string,
  name: string,
  options: Omit<ConfirmOptions, 'yes'> & { readonly given?: string },
): Promise<void> {
  if (options.given === undefined && (options.isUnattended || !io.stdin.isTTY)) {
    throw new QuorateError(
      'CONFIRMATION_NEEDED',
      `"${question}" needs the name of the cluster, and standard input is not a terminal`,
      { hint: `to confirm in advance, pass --confirm ${name}` },
    );
  }
  if (options.given === undefined) io.stderr.write(`${question} `);
  const answer = options.given ?? (await readLine(io, options.signal));
  if (sorted(answer) === sorted(name)) return;
  throw new QuorateError('ABORTED', `"${answer.trim()}" is not ${name}: nothing was changed`, {
    hint: 'to continue, run the same command again',
  });
}

/** Several names may be typed in any order. */
const sorted = (names: string): string =>
  names
    .split(/[\s,]+/)
    .filter(Boolean)
    .sort()
    .join();

async function readLine(io: Io, signal: AbortSignal): Promise<string> {
  // Without `output` the terminal echoes what is typed, and Ctrl-C stays a signal.
  const lines = createInterface({ input: io.stdin });
  try {
    return await new Promise<string>((resolve, reject) => {
      lines.once('line', resolve);
      lines.once('close', () => resolve(''));
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
  } finally {
    lines.close();
  }
}
