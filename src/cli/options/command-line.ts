// Hints that repeat the user's command line.
import { amended, type QuorateError } from '../../core/errors.ts';
import { shellJoin } from '../../core/text.ts';
import { confirmedNames } from './global-options.ts';

/** `argv`: without the program. */
export function commandLine(argv: readonly string[], env: NodeJS.ProcessEnv): string {
  return shellJoin([...(env.SUDO_USER === undefined ? [] : ['sudo']), 'quorate', ...argv]);
}

/** Ends the hint of unconfirmedError with the whole command. `argv`: undefined for a command without --confirm. */
export function withConfirmHint(
  error: QuorateError,
  argv: readonly string[] | undefined,
  env: NodeJS.ProcessEnv,
): QuorateError {
  const { confirm, unused } = error.data ?? {};
  if (error.code !== 'CONFIRMATION_NEEDED' || !Array.isArray(confirm)) return error;
  if (argv === undefined) return amended(error, { hint: 'apply that change first: quorate up' });
  const yes = argv.includes('--yes') || argv.includes('-y') ? [] : ['--yes'];
  const kept = Array.isArray(unused) ? withoutConfirmed(argv, unused) : argv;
  const line = commandLine([...kept, ...yes, '--confirm', confirm.join(',')], env);
  return amended(error, { hint: `${error.hint}, then run: ${line}` });
}

/** A name that confirms nothing must not stay in a script, where it could confirm something else one day. */
function withoutConfirmed(argv: readonly string[], unused: readonly string[]): readonly string[] {
  const words = argv.flatMap((word) => /^(--confirm)=(.*)$/.exec(word)?.slice(1) ?? word);
  return words.flatMap((word, at) => {
    if (word === '--confirm') return [];
    if (words[at - 1] !== '--confirm') return word;
    const names = confirmedNames(word).filter((name) => !unused.includes(name));
    return names.length === 0 ? [] : ['--confirm', names.join(',')];
  });
}

const OF_THIS_CALL = /^(-y|--yes|--debug|--no-color|-[fo].+|--(file|cluster|output|timeout|confirm)=.*)$/;
const WITH_A_VALUE = /^(-[fo]|--(file|cluster|output|timeout|confirm))$/;

/** What the command does. The operator who continues it names their own cluster file, and confirms again. */
export function resumingArguments(argv: readonly string[]): readonly string[] {
  return argv.filter(
    (word, at) => !OF_THIS_CALL.test(word) && !WITH_A_VALUE.test(word) && !WITH_A_VALUE.test(argv[at - 1] ?? ''),
  );
}
