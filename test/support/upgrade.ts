import type { UpgradeReport } from '../../src/cli/commands/upgrade.ts';
import { CLUSTER_FILE, mustRun } from './cli.ts';

/** Two unlisted releases of the oldest minor version that quorate builds. conda-forge has their programs. */
export const PATCH_RELEASES = ['v1.34.0', 'v1.34.3'] as const;
/** Their spec.versions. Other tests use these too, which saves builds. */
export const PATCH_PINS = { containerd: 'v2.4.2', etcd: 'v3.6.16' } as const;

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
