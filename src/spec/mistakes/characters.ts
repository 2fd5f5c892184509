// Reports invisible and lookalike characters in cluster.yaml, instead of the errors that they cause.
import { hiddenCharacter, normalizeCharacters, suspiciousCharacters } from '../../core/formats/yaml-characters.ts';
import { mayBeSecret, type SpecFinding, type SpecPath, type SpecProblem, warning } from '../problem.ts';
import { formatValue } from '../shape.ts';

/** Warns of invisible characters in values that may have them, such as paths. */
export function* checkCharacters(value: unknown, path: SpecPath = []): Iterable<SpecFinding> {
  if (mayBeSecret(path)) return;
  if (typeof value === 'string') {
    const hidden = hiddenCharacter(value);
    if (hidden) yield warning(path, `${formatValue(value)} has ${hidden.what}`, `${hidden.fix}, unless it is intended`);
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, child] of Object.entries(value)) {
      yield* checkCharacters(child, [...path, Array.isArray(value) ? Number(key) : key]);
    }
  }
}

const MAX_SHOWN = 20;

/** Undefined if no character is to blame. `check` finds the problems of another text. */
export function attributeToBadCharacters(
  text: string,
  problems: readonly SpecProblem[],
  check: (text: string) => readonly SpecProblem[],
): readonly SpecProblem[] | undefined {
  const errors = problems.filter(isError);
  if (errors.length === 0) return undefined;
  // A syntax error has no path, and any line may have caused it.
  const isBroken = errors.some(({ path }) => path === '');
  const wrong = suspiciousCharacters(text).filter(
    ({ line }) => isBroken || errors.some((error) => error.line === line),
  );
  if (wrong.length === 0) return undefined;
  const problemsAsMeant = check(normalizeCharacters(text));
  const isBetter = problemsAsMeant.filter(isError).length < errors.length;
  const blamed = isBetter ? wrong : wrong.filter(({ isUnreadable }) => isUnreadable);
  if (blamed.length === 0) return undefined;
  // Saving the file as UTF-8 fixes all undecodable characters at once.
  const shown = blamed.filter((each) => !each.isUnreadable || each === blamed.find(({ isUnreadable }) => isUnreadable));
  const others = isBetter ? problemsAsMeant : problems;
  return [
    ...shown.slice(0, MAX_SHOWN).map(({ line, column, what, fix }): SpecProblem => {
      const place = { path: '', line, column, length: 1 };
      return { kind: 'invalid', code: 'SPEC_INVALID', ...place, message: `${what} in column ${column}`, fix };
    }),
    ...others.filter(({ line }) => !blamed.some((character) => character.line === line)),
  ];
}

function isError({ kind }: SpecProblem): boolean {
  return kind !== 'warning';
}
