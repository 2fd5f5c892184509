// Commands in a real terminal, typed as a person does: questions are answered, and programs that go on are stopped.
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';

const CTRL_C = '\u0003';

/** What people type after the end of what they see. */
const ANSWERS: readonly (readonly [seen: RegExp, typed: string])[] = [
  [/\[y\/N\] $/, 'y\n'],
  // The dashboard.
  [/Ctrl-C stops it\.\s*$/, CTRL_C],
  // quorate status --watch
  [/q quits(; \d+ more lines? in a taller window)?\s*$/, 'q'],
  // A root shell on a machine.
  [/# $/, 'exit\n'],
];

/** Characters that hold a question; programs that show their progress write megabytes. */
const TAIL = 2000;

export interface Terminal {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Default: only 0. */
  readonly exitCodes?: readonly number[];
}

/** Runs a line in a shell; fails with everything that was shown if its exit code is another. */
export async function typeLine(line: string, { cwd, env = {}, exitCodes = [0] }: Terminal): Promise<void> {
  // A terminal of `script` has no size.
  const command = `stty columns 120 rows 50; ${line}`;
  const child = execa('script', ['--quiet', '--return', '--flush', '--command', command, '/dev/null'], {
    all: true,
    cwd,
    env: { SHELL: '/bin/bash', TERM: 'xterm-256color', ...env },
    reject: false,
  });
  let unanswered = '';
  child.all.on('data', (chunk: Buffer) => {
    unanswered = `${unanswered}${chunk}`.slice(-TAIL);
    const shown = stripVTControlCharacters(unanswered);
    const answer = ANSWERS.find(([seen]) => seen.test(shown));
    if (answer === undefined) return;
    unanswered = '';
    if (child.stdin.writable) child.stdin.write(answer[1]);
  });
  const { exitCode, all } = await child;
  const shown = stripVTControlCharacters(all);
  if (!exitCodes.includes(exitCode ?? -1)) throw new Error(`${line}: exited with ${exitCode}\n${shown}`);
}
