// Builds a cluster on hosts over SSH and takes it through steps, while clients write to the API and to PostgreSQL.
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeEach, expect, it } from 'vitest';
import type { Document } from 'yaml';
import { formatTime } from '../../scripts/test/results.ts';
import { BUILD, chooseSteps, STEPS } from '../../scripts/test/steps.ts';
import { messageOf } from '../../src/core/errors.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { BUILT_MARK, CLUSTER_FILE, IS_BUILT, onCluster } from '../support/cli.ts';
import { bootIfOff, closeSite, openSite } from '../support/hosts/site.ts';
import { until } from '../support/wait.ts';
import { ApiClient } from './api-client.ts';
import { DatabaseClient, serviceAddress } from './applications/postgres.ts';
import { printPods } from './evidence.ts';
import { editFile, expectEmptyPlan, print, type Step, secondsSince, timeOfDay } from './step.ts';

const ROWS = 'PostgreSQL has every acknowledged row';

/** By what each shows. A check fails by throwing. */
export type Checks = Readonly<Record<string, () => Promise<void>>>;

/** What differs between the clusters. */
export interface Fixture {
  /** Hosts that get all artifacts over SSH. */
  readonly bare: readonly string[];
  /** Edits cluster.yaml before the cluster is built. */
  readonly describe?: (document: Document) => void;
  /** Runs once the hosts are installed. */
  readonly beforeBuild?: () => Promise<void>;
  /** For what runs in this process while the cluster exists. */
  readonly start?: () => Promise<void>;
  readonly stop?: () => Promise<void>;
  /** Idempotent. The applications include PostgreSQL, behind the LoadBalancer Service db. */
  readonly deploy: () => Promise<void>;
  /** These get one attempt, at the moment that quorate says "healthy". */
  readonly whenHealthy: Checks;
  readonly afterStep: (position: { readonly isFirst: boolean; readonly isLast: boolean }) => Checks;
}

export function runSteps(test: keyof typeof STEPS, fixture: Fixture, all: readonly Step[]): void {
  const listed = all.map(({ name }) => name);
  expect(listed, 'the list in scripts/test/steps.ts').toEqual(STEPS[test]);
  const choice = chooseSteps(process.env);
  const names = choice === undefined ? [BUILD, ...listed] : choice.get(test);
  if (names === undefined) {
    it.skip('has none of the chosen steps');
    return;
  }
  const run = new Run(fixture);
  beforeEach(async ({ skip }) => skip(!(await run.mayGoOn()), 'the cluster has not recovered from an earlier step'));
  afterAll(() => run.close());
  if (IS_BUILT && !names.includes(BUILD)) it('the kept cluster gets this quorate', () => run.resume());
  else it(`${BUILD}: up creates the cluster, which runs a database and other applications`, () => run.build());
  const steps = all.filter(({ name }) => names.includes(name));
  for (const step of steps) it(`${step.name}: ${step.title}`, () => run.take(step, step === steps.at(-1)));
}

class Run {
  /** The latest step has thrown, so the cluster may be in any state. */
  #isUnfinished = false;
  /** cluster.yaml before the latest step, until a recovery has been tried. */
  #fileBefore: string | undefined;
  readonly #fixture: Fixture;
  readonly #api = new ApiClient();
  readonly #startMs = Date.now();
  /** Checks that keep failing, so that later steps would prove nothing. */
  readonly #lasting: string[] = [];
  #database: DatabaseClient | undefined;

  constructor(fixture: Fixture) {
    this.#fixture = fixture;
  }

  build(): Promise<void> {
    return this.#timed(BUILD, async () => {
      if (!IS_BUILT && this.#fixture.describe) await editFile(this.#fixture.describe);
      await this.#openSite();
      print(`${timeOfDay()} the hosts are installed`);
      if (!IS_BUILT) {
        await this.#fixture.beforeBuild?.();
        await onCluster('doctor');
      }
      await onCluster('up', '--yes');
      print(`${timeOfDay()} up has ended`);
      await this.#fixture.start?.();
      await this.#fixture.deploy();
      await writeFile(BUILT_MARK, '');
      const database = await this.#connect();
      await expectHealthy();
      await this.#checkNow();
      await this.#checkAfterStep(database, {}, { isFirst: true, isLast: false });
    });
  }

  resume(): Promise<void> {
    return this.#timed('the preparation', async () => {
      await this.#openSite();
      await this.#fixture.start?.();
      await this.#connect();
    });
  }

  take({ name, run, isOutage = false }: Step, isLast: boolean): Promise<void> {
    return this.#timed(name, async () => {
      const api = this.#api;
      const database = this.#database ?? expect.fail('the cluster is not built');
      let isChecked = false;
      const checkNow = (): Promise<void> => {
        isChecked = true;
        return this.#checkNow();
      };
      this.#fileBefore = await readFile(CLUSTER_FILE, 'utf8');
      await api.start(name);
      await run({ api, database, checkNow });
      if (!isChecked) await expectHealthy().then(checkNow);
      const ofApi = { "the API's client has lost nothing": () => api.expectNothingLost({ mayFail: isOutage }) };
      await this.#checkAfterStep(database, ofApi, { isFirst: false, isLast });
    });
  }

  /** After a step that threw, the later ones still get their results if `up` brings the cluster back. */
  async mayGoOn(): Promise<boolean> {
    const file = this.#fileBefore;
    if (!this.#isUnfinished || file === undefined || this.#lasting.length > 0) return !this.#isUnfinished;
    this.#fileBefore = undefined;
    const recover = async (): Promise<void> => {
      await this.#api.stop();
      await bootHosts();
      const edited = await readFile(CLUSTER_FILE, 'utf8');
      const upWith = (text: string) => writeFile(CLUSTER_FILE, text).then(() => onCluster('up', '--yes'));
      // Some changes cannot be taken back.
      await upWith(file).catch(() => upWith(edited));
      await expectHealthy();
    };
    return this.#timed('the recovery', recover).then(
      () => true,
      () => false,
    );
  }

  async close(): Promise<void> {
    print(`total time: ${formatTime(Date.now() - this.#startMs)}`);
    await this.#api.stop();
    await this.#database?.stop();
    await this.#fixture.stop?.();
    await closeSite();
  }

  async #openSite(): Promise<void> {
    await openSite({ bare: this.#fixture.bare });
    await bootHosts();
  }

  async #connect(): Promise<DatabaseClient> {
    this.#database = new DatabaseClient(await serviceAddress('db'));
    await this.#database.untilWritten();
    return this.#database;
  }

  async #timed(name: string, work: () => Promise<void>): Promise<void> {
    const startMs = Date.now();
    print(`${timeOfDay()} ${name} begins`);
    this.#isUnfinished = true;
    try {
      await work();
      this.#isUnfinished = false;
    } catch (error) {
      // The reporter shows only the first lines of a command's output.
      print(messageOf(error));
      await printPods();
      throw error;
    } finally {
      print(`${timeOfDay()} ${name} took ${formatTime(Date.now() - startMs)}`);
    }
  }

  /** A repeated check only tells how early "healthy" was. The step has failed by then. */
  async #checkNow(): Promise<void> {
    const healthyMs = Date.now();
    print(`${timeOfDay()} quorate says healthy`);
    const failed = Object.entries(await evaluate(this.#fixture.whenHealthy));
    if (failed.length > 0) await printPods();
    await Promise.all(
      failed.map(async ([what, check]) => {
        try {
          await until(what, () => check().then(() => true), { everyMs: 10_000, deadlineMs: 180_000 });
          print(`only ${secondsSince(healthyMs)} after "healthy": ${what}`);
        } catch (error) {
          print(messageOf(error));
          this.#lasting.push(what);
        }
      }),
    );
  }

  async #checkAfterStep(
    database: DatabaseClient,
    more: Checks,
    position: Parameters<Fixture['afterStep']>[0],
  ): Promise<void> {
    const failed = await evaluate({
      'the plan is empty': expectEmptyPlan,
      [ROWS]: () => database.expectNothingLost(),
      ...more,
    });
    await evaluate(this.#fixture.afterStep(position));
    if (ROWS in failed) this.#lasting.push(ROWS);
    if (this.#lasting.length > 0) throw new Error(`these checks keep failing: ${this.#lasting.join('; ')}`);
  }
}

/** A failed step may have left a host without power. */
async function bootHosts(): Promise<void> {
  const { spec } = await loadSpec(CLUSTER_FILE);
  await Promise.all(spec.machines.map(({ name }) => bootIfOff(name)));
}

/** Runs the checks side by side, and returns those that failed. They fail the test when it ends. */
async function evaluate(checks: Checks): Promise<Checks> {
  const failed: Record<string, Checks[string]> = {};
  await Promise.all(
    Object.entries(checks).map(async ([what, check]) => {
      try {
        await check();
        print(`✓ ${what}`);
      } catch (error) {
        failed[what] = check;
        const details = detailsOf(error);
        print(`✗ ${what}: ${details}`);
        expect.soft(details, what).toBeUndefined();
      }
    }),
  );
  return failed;
}

/** The message of an assertion abbreviates the value. */
function detailsOf(error: unknown): string {
  const actual = error instanceof Error && 'actual' in error ? `\n${JSON.stringify(error.actual)}` : '';
  return `${messageOf(error)}${actual}`;
}
