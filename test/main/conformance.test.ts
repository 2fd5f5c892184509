// Kubernetes' [Conformance] tests on local machines with Cilium. A run skips what an unfinished one passed.
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Semaphore } from '../../src/core/semaphore.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { CLUSTER_FILE, ROOT } from '../support/cli.ts';
import { kubeconfigPath } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { openWorkspace } from '../support/upstream/build.ts';
import { needsStandIns } from '../support/upstream/image.ts';
import { listSpecs, runSpecs } from '../support/upstream/program.ts';
import { loadStandIns } from './conformance/images.ts';
import { NEED_UPSTREAMS_IMAGES } from './conformance/not-run.ts';

const { FOCUS = '' } = process.env;
const { kubernetesVersion: version } = (await loadSpec(CLUSTER_FILE)).spec;
const PROGRESS = join(ROOT, `coverage/conformance-${version}${FOCUS && '-focus'}.txt`);
/** With more on two cores, API servers miss HAProxy's checks, and it closes their connections. */
const lanes = new Semaphore(4);
/** The program needs seconds of CPU time to start. */
const BATCH = 8;

const workspace = await openWorkspace('e2e', undefined, { version });
const program = await workspace.compile('tests', 'k8s.io/kubernetes/test/e2e');
const all = await listSpecs(program, '[Conformance]');
const specs = all.filter((name) => new RegExp(FOCUS).test(name));
if (specs.length === 0) throw new Error(`FOCUS=${FOCUS} matches no conformance test`);
const hasStandIns = await needsStandIns();
const passed = new Set(existsSync(PROGRESS) ? readFileSync(PROGRESS, 'utf8').split('\n') : []);
const failed = new Set<string>();

const whyNotRun = (name: string) =>
  hasStandIns ? Object.entries(NEED_UPSTREAMS_IMAGES).find(([part]) => name.includes(part))?.[1] : undefined;
const isSerial = (name: string) => /\[(Serial|Disruptive)]/.test(name);
const runnable = specs.filter((name) => whyNotRun(name) === undefined);

/** Starts the tests of a part, and returns why one of them failed. */
function inBatches(names: readonly string[], queue: Semaphore): (name: string) => Promise<string | undefined> {
  const left = names.filter((name) => !passed.has(name));
  const count = Math.ceil(left.length / BATCH);
  // Neighbours take equally long, so each batch gets tests from everywhere.
  const batches = Array.from({ length: count }, (_, at) => left.filter((_name, index) => index % count === at));
  let results: readonly Promise<ReadonlyMap<string, string>>[] | undefined;
  return async (name) => {
    results ??= batches.map((batch) => queue.use({}, () => run(batch)));
    return (await results[left.indexOf(name) % count])?.get(name);
  };
}

async function run(batch: readonly string[]): Promise<ReadonlyMap<string, string>> {
  // A test that panics takes the report of its batch with it.
  const failures = await runSpecs(program, batch, await kubeconfigPath()).catch(
    (error: Error) => new Map(batch.map((name) => [name, `its batch crashed: ${error.message.slice(-3000)}`])),
  );
  mkdirSync(dirname(PROGRESS), { recursive: true });
  for (const name of batch) {
    (failures.has(name) ? failed : passed).add(name);
    if (failures.has(name)) process.stdout.write(`failed: ${name}\n  ${failures.get(name)?.slice(0, 1500)}\n`);
    else appendFileSync(PROGRESS, `${name}\n`);
  }
  process.stdout.write(`${counts()}\n`);
  return failures;
}

function counts(): string {
  const good = specs.filter((name) => passed.has(name)).length;
  return `conformance: ${good} passed, ${failed.size} failed, ${specs.length - good - failed.size} not run, of ${specs.length}`;
}

beforeAll(() => buildForSuite('conformance', CLUSTER_FILE));
beforeAll(async () => (hasStandIns ? loadStandIns(workspace, program, version) : undefined));
afterAll(() => {
  for (const name of specs) if (whyNotRun(name)) process.stdout.write(`not run: ${name}\n  ${whyNotRun(name)}\n`);
  process.stdout.write(`${counts()}\n`);
  if (runnable.every((name) => passed.has(name))) rmSync(PROGRESS, { force: true });
});

it("has every test of upstream's list", () => {
  const list = readFileSync(join(workspace.sources, 'test/conformance/testdata/conformance.yaml'), 'utf8');
  expect(all).toHaveLength((parse(list) as readonly unknown[]).length);
});

const parts = [
  ['side by side', runnable.filter((name) => !isSerial(name)), lanes],
  ['alone', runnable.filter(isSerial), new Semaphore(1)],
] as const;
describe.each(parts.filter(([, names]) => names.length > 0))('%s', (_part, names, queue) => {
  const failureOf = inBatches(names, queue);
  it.each(names)('%s', async (name) => expect(await failureOf(name)).toBeUndefined());
});

it.skip.each(specs.filter(whyNotRun))('%s', () => {});
