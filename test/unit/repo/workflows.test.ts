// A workflow cannot run here, so it holds no commands of its own.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { readRecord } from '../../../scripts/test/record.ts';
import { allTests, isNightly } from '../../../scripts/test/suites.ts';
import { page } from '../../helpers/manual/pages.ts';
import { ROOT, sourcesBelow } from './sources.ts';

interface Job {
  readonly needs?: string;
  readonly 'timeout-minutes': number;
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

const jobNamed = (wanted: string): Job => JOBS.find(([name]) => name === wanted)?.[1] ?? expect.fail(wanted);

describe('the limits', () => {
  const { tests } = readRecord(ROOT);
  const nightly = allTests(ROOT)
    .filter(isNightly)
    .map(({ name }) => name);

  it("are within GitHub's: six hours for a job, and 256 jobs in a matrix", () => {
    for (const [name, job] of JOBS) expect(job['timeout-minutes'], name).toBeLessThanOrEqual(360);
    expect(nightly.length).toBeLessThan(256);
  });

  it.each([
    { job: 'nightly.yml: test', names: nightly, setupMinutes: 60 },
    { job: 'release.yml: build', names: ['install/release'], setupMinutes: 20 },
  ])('give $job half as much again as the recorded time', ({ job, names, setupMinutes }) => {
    const seconds = (jobNamed(job)['timeout-minutes'] - setupMinutes) * 60;
    expect(names.filter((name) => (tests[name]?.seconds ?? 0) * 1.5 > seconds)).toEqual([]);
  });
});

it('publishes nothing without the proof', () => {
  expect(jobNamed('release.yml: build').steps).toContainEqual({ run: 'make require-proof' });
  expect(jobNamed('release.yml: start').needs).toBe('build');
  expect(jobNamed('release.yml: publish').needs).toBe('start');
});
