import { expect } from 'vitest';
import type { UpgradeReport } from '../../../src/cli/commands/upgrade.ts';
import { CLUSTER_FILE, mustRun } from '../cli.ts';
import { interrupt, type Place } from '../faults/interrupt.ts';

/** What `quorate upgrade` shows without options. */
export async function upgradeState(file: string = CLUSTER_FILE): Promise<UpgradeReport> {
  return JSON.parse((await mustRun(['upgrade', '-o', 'json', '-f', file])).stdout) as UpgradeReport;
}

/** The versions that run, each once. */
export async function runningVersions(file: string = CLUSTER_FILE): Promise<readonly string[]> {
  return [...new Set((await upgradeState(file)).nodes.map(({ version }) => version))];
}

/** The control planes that `quorate up` would change, in this order. */
export async function rollOrder(file: string = CLUSTER_FILE): Promise<readonly string[]> {
  const { phases } = JSON.parse((await mustRun(['plan', '-o', 'json', '-f', file])).stdout) as {
    phases: readonly { id: string; steps: readonly { id: string; machine?: string }[] }[];
  };
  const steps = phases.find(({ id }) => id === 'roll-control-planes')?.steps ?? [];
  return steps.flatMap(({ id, machine }) => (id.endsWith('/roll') && machine !== undefined ? [machine] : []));
}

/** The control plane that `quorate up` would change first. */
export async function firstToRoll(file: string = CLUSTER_FILE): Promise<string> {
  const [first] = await rollOrder(file);
  if (first === undefined) throw new Error('no control plane would change');
  return first;
}

/** Starts `quorate up`, and kills it there. */
export async function killUpAt(file: string, place: Place): Promise<void> {
  const { signal, output } = await interrupt(['up', '--yes', '-f', file], place);
  expect(signal, output.slice(-4_000)).toBe('SIGKILL');
}

/** The machine then has its new binaries, and no manifest of the API server. */
export function whileApiServerStops(machine: string): Place {
  return { phase: 'roll-control-planes', text: `kube-apiserver on ${machine} has stopped` };
}
