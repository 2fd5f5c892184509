// What a step is, and what several of them need.
import { readFile, writeFile } from 'node:fs/promises';
import { type Document, parseDocument } from 'yaml';
import type { StatusReport } from '../../src/cluster/status.ts';
import { CLUSTER_FILE, json } from '../support/cli.ts';
import { expectHealthy } from '../support/health.ts';
import type { ApiClient } from './api-client.ts';
import type { DatabaseClient } from './applications.ts';

/** It starts and ends with three control planes and two workers, so that any step can follow any other. */
export interface Step {
  readonly name: string;
  readonly title: string;
  /** Requests to the API may fail, even with their retries. */
  readonly isOutage?: boolean;
  /** It runs only if ONLY names it, or is `all`. */
  readonly isByName?: boolean;
  readonly run: (clients: { readonly api: ApiClient; readonly database: DatabaseClient }) => Promise<void>;
}

export function chooseSteps(all: readonly Step[], env: NodeJS.ProcessEnv): readonly Step[] {
  const { FROM = '', QUORATE_TEST_STEPS = '' } = env;
  const names = all.map(({ name }) => name);
  const only = QUORATE_TEST_STEPS.split(/[\s,]+/).filter(Boolean);
  const unknown = [FROM, ...only].find((name) => !['', 'build', 'all', ...names].includes(name));
  if (unknown !== undefined) throw new Error(`there is no step ${unknown}. The steps: build ${names.join(' ')}`);
  const isChosen = (step: Step) =>
    only.length === 0 ? !step.isByName : only.includes('all') || only.includes(step.name);
  return all.slice(Math.max(0, names.indexOf(FROM))).filter(isChosen);
}

/** Edits cluster.yaml in place, as its owner does. */
export async function editFile(change: (document: Document) => void): Promise<void> {
  const document = parseDocument(await readFile(CLUSTER_FILE, 'utf8'));
  change(document);
  await writeFile(CLUSTER_FILE, document.toString({ lineWidth: 0 }));
}

/** The cluster is healthy, and as cluster.yaml describes it. */
export async function expectSound(): Promise<void> {
  await expectHealthy();
  const { phases } = await json<{ phases: readonly { steps: readonly { title: string }[] }[] }>('plan');
  const planned = phases.flatMap((phase) => phase.steps.map(({ title }) => title));
  if (planned.length > 0) throw new Error(`the plan is not empty:\n${planned.join('\n')}`);
}

export const status = (): Promise<StatusReport> => json<StatusReport>('status');

export function print(line: string): void {
  process.stdout.write(`  ${line}\n`);
}

export const secondsSince = (startMs: number): string => `${((Date.now() - startMs) / 1000).toFixed(1)} s`;
