// A workflow cannot run here, so it holds no commands of its own.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { page } from '../../helpers/pages.ts';
import { ROOT, sourcesBelow } from './sources.ts';

interface Job {
  readonly steps: readonly { readonly run?: string; readonly uses?: string }[];
}

const FOLDER = join(ROOT, '.github/workflows');
const JOBS = readdirSync(FOLDER).flatMap((file) =>
  Object.entries<Job>(parse(readFileSync(join(FOLDER, file), 'utf8')).jobs).map(
    ([name, job]) => [`${file}: ${name}`, job] as const,
  ),
);
const TESTS = sourcesBelow('test').filter(({ path }) => !path.startsWith('test/unit/repo/'));
/** `make test` itself does what these do. */
const PART_OF_MAKE_TEST = ['check', 'setup', 'test-slow'];
/** One command, with plain words and quoted variables as arguments. */
const CALL = /^(?:make ([\w-]+)|(?:sudo )?sh (scripts\/[\w/-]+\.sh))(?: [\w./=-]+| "\$\w+")*$/;

function isTested(run: string): boolean {
  const [, target, script] = CALL.exec(run) ?? [];
  if (script !== undefined) return existsSync(join(ROOT, script)) && TESTS.some(({ text }) => text.includes(script));
  if (target === undefined) return false;
  return (
    PART_OF_MAKE_TEST.includes(target) || TESTS.some(({ text }) => new RegExp(`'make', \\[?'${target}'`).test(text))
  );
}

describe.each(JOBS)('%s', (_, { steps }) => {
  const checkout = steps.findIndex(({ uses }) => uses?.startsWith('actions/checkout@'));
  const commands = (some: Job['steps']) => some.flatMap(({ run }) => run ?? []);

  it('runs only scripts and make targets that a test runs too', () => {
    expect(checkout).not.toBe(-1);
    expect(commands(steps.slice(checkout)).filter((run) => !isTested(run))).toEqual([]);
  });

  it('before the checkout, only installs what the README asks for', () => {
    const packages = /`apt install (.+?)`/.exec(page('README.md').text)?.[1];
    const install = `apt-get update -q && apt-get install -y -q ca-certificates ${packages}`;
    expect(commands(steps.slice(0, checkout)).filter((run) => run !== install)).toEqual([]);
  });
});

it.each(['./quorate validate', 'make check && true', 'make check\nmake lock', 'make clean', 'sh scripts/ci/none.sh'])(
  'the rule refuses %j',
  (run) => expect(isTested(run)).toBe(false),
);
