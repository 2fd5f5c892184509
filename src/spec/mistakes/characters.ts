// Characters in cluster.yaml that would break out of a configuration file, or that cannot be seen.
import { codePointName, invisibleCharacterIn, oddCharacterIn } from '../../core/text.ts';
import {
  formatPath,
  mayBeSecret,
  misread,
  type SpecFinding,
  type SpecPath,
  type SpecProblem,
  warning,
} from '../problem.ts';
import { formatValue } from '../shape.ts';
import { readerOf } from './readers.ts';

/** In an INI file, a unit or a list of options, each of these could begin a setting of its own. */
const CONTROL = /(?!\t)[\p{Cc}\u2028\u2029]/u;
/** Programs and expressions. They reach their readers as one argument, or inside YAML. */
const MULTILINE =
  /^spec\.(?:powerOffCommand|rollingUpdate\.waitFor|dns\.extra(?:Plugins|Servers)|networking\.cilium\.extraConfig)\b/;

/** Kubernetes' own configuration is written as YAML, which can hold any text. */
const mayHaveLines = (path: SpecPath): boolean =>
  readerOf(path)?.getsText === false || MULTILINE.test(formatPath(path));

/** Checks every key and value, so that no field and no writer of a file needs a check of its own. */
export function* checkCharacters(value: unknown, path: SpecPath = []): Iterable<SpecFinding> {
  if (mayBeSecret(path)) return;
  if (typeof value === 'string') yield* checkText(value, path, 'value');
  else if (Array.isArray(value))
    for (const [index, item] of value.entries()) yield* checkCharacters(item, [...path, index]);
  else if (typeof value === 'object' && value !== null) {
    for (const [key, child] of Object.entries(value)) {
      yield* checkText(key, [...path, key], 'key');
      yield* checkCharacters(child, [...path, key]);
    }
  }
}

function* checkText(text: string, path: SpecPath, at: 'key' | 'value'): Iterable<SpecFinding> {
  if (/^[ -~]*$/.test(text)) return;
  const [control] = CONTROL.exec(text) ?? [];
  const invisible = invisibleCharacterIn(text);
  if (control !== undefined && !mayHaveLines(path)) {
    const what = control === '\n' ? 'a line break' : `the control character ${codePointName(control)}`;
    const fix = 'write it as one line without control characters; a block needs >- for that';
    yield misread(path, `${formatPath(path)} has ${what}`, fix, { at });
  } else if (invisible !== undefined)
    yield warning(path, `${formatValue(text)} has ${invisible}`, 'delete it, unless it is intended', { at });
}

/** The excerpt of an error looks right if its line has a look-alike of a space, a quote or a dash. */
export function withOddCharacters(text: string, problems: readonly SpecProblem[]): readonly SpecProblem[] {
  const lines = text.split('\n');
  const odd = new Map(
    [...new Set(problems.map(({ line }) => line))].map((line) => [line, oddCharacterIn(lines[line - 1] ?? '')]),
  );
  return problems.map((problem) => {
    const found = problem.kind === 'warning' ? undefined : odd.get(problem.line);
    if (found === undefined) return problem;
    const fix = `retype that character; if it is intended, ${problem.fix}`;
    return { ...problem, message: `${problem.message}; ${found}`, fix };
  });
}
