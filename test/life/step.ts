// What a step is, and what several of them need.
import { readFile, writeFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { type Document, parseDocument } from 'yaml';
import type { StatusReport } from '../../src/cluster/status/status.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/checks/journal.ts';
import { CLUSTER_FILE, CONTROL_PLANES, json } from '../support/cli.ts';
import { kubectl } from '../support/kubectl.ts';
import type { ApiClient } from './api-client.ts';
import type { DatabaseClient } from './applications/postgres.ts';

export interface StepContext {
  readonly api: ApiClient;
  readonly database: DatabaseClient;
  /** Call it right after a command has said "healthy". Otherwise the checks follow the step, after `health --wait`. */
  readonly checkNow: () => Promise<void>;
}

/** It starts and ends with all machines of cluster.yaml running. Only in life/years do steps need earlier ones. */
export interface Step {
  readonly name: string;
  readonly title: string;
  /** Requests to the API may fail, even with their retries. */
  readonly isOutage?: boolean;
  readonly run: (context: StepContext) => Promise<void>;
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
  await expectEmptyPlan();
}

export async function expectEmptyPlan(): Promise<void> {
  const { phases } = await json<{ phases: readonly { steps: readonly { title: string }[] }[] }>('plan');
  const planned = phases.flatMap((phase) => phase.steps.map(({ title }) => title));
  if (planned.length > 0) throw new Error(`the plan is not empty:\n${planned.join('\n')}`);
}

export async function expectControlPlanesRolledInTurn(): Promise<void> {
  const rolled = stepsOf(await lastRun(), 'roll').filter(({ machine = '' }) => machine.startsWith('cp'));
  expect(rolled.map(({ machine }) => machine).sort()).toEqual(CONTROL_PLANES);
  expectOneAfterAnother(rolled);
}

export function bootId(node: string): Promise<string> {
  return kubectl(['get', 'node', node, '-o', 'jsonpath={.status.nodeInfo.bootID}']);
}

export const status = (): Promise<StatusReport> => json<StatusReport>('status');

export function print(line: string): void {
  process.stdout.write(`  ${line}\n`);
}

export const secondsSince = (startMs: number): string => `${((Date.now() - startMs) / 1000).toFixed(1)} s`;

/** In UTC, as in the hosts' logs. */
export const timeOfDay = (ms: number = Date.now()): string => new Date(ms).toISOString().slice(11, 23);
