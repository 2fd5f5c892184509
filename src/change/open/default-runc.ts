// If cluster.yaml names no runc, a new cluster gets the fixed one, and an existing cluster is not drained for it.
import { architecturesOf } from '../../artifacts/architectures.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { forArchitectures } from '../../artifacts/platform.ts';
import { hasOnlyOldRunc } from '../../artifacts/releases/fixed-runc.ts';
import { observeArtifacts } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observed.ts';
import { componentStates } from '../../cluster/view/pinnable-versions.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { readClusterRecord } from '../../machines/local/index.ts';
import { FIXED_RUNC } from '../../spec/settings/security-defaults.ts';
import { isOlder, parseVersion } from '../../spec/versions/versions.ts';
import { type FleetOptions, openFleet } from './open-fleet.ts';

interface Cluster {
  readonly fleet: Fleet;
  readonly observed: Observation;
}

export interface RuncOptions extends FleetOptions {
  /** spec.versions of the backup that is being restored. Bare hosts are then not a new cluster. */
  readonly archived?: { readonly runc: unknown };
}

/** Adds the pin to the fleet's specification. From there it reaches the control planes' copy, and so the backups. */
export async function withDefaultRunc(ctx: Context, cluster: Cluster, options: RuncOptions = {}): Promise<Cluster> {
  const { spec, leaving } = cluster.fleet;
  if (spec.versions?.runc !== undefined || !(await takesFixedRunc(ctx, cluster, options))) return cluster;
  const fleet = openFleet(ctx, { ...spec, versions: { runc: FIXED_RUNC, ...spec.versions } }, { ...options, leaving });
  // Both observations depend on the pin.
  const artifacts = await observeArtifacts(fleet, cluster.observed.machines);
  const hostPrepared = (await fleet.provider?.isHostPrepared(ctx, fleet.spec)) ?? cluster.observed.hostPrepared;
  return { fleet, observed: { ...cluster.observed, ...artifacts, hostPrepared } };
}

async function takesFixedRunc(ctx: Context, { fleet, observed }: Cluster, options: RuncOptions): Promise<boolean> {
  const { spec } = fleet;
  const runc = componentStates(spec, observed).find(({ name }) => name === 'runc');
  if (runc === undefined || isFixed(runc.wanted)) return false;
  if (runc.machines.some(({ version }) => isFixed(version))) return true;
  if (options.archived !== undefined) return isFixed(options.archived.runc);
  if (clusterView(spec, observed).life !== 'new') {
    // Local machines that are switched off cannot be asked.
    const isOff = runc.machines.length === 0 && spec.machineNetwork !== undefined;
    return isOff && isFixed((await readClusterRecord(spec.name))?.spec.versions?.runc);
  }
  const artifacts = forArchitectures(requiredArtifacts(spec), architecturesOf(observed.machines));
  if (!(await hasOnlyOldRunc(ctx, artifacts, options.bundle))) return true;
  const fix = `set versions.runc to ${FIXED_RUNC}, and make the bundle again: quorate artifacts bundle DIR`;
  ctx.emit('warning', { text: `the bundle has only runc ${runc.wanted}, which has known CVEs; ${fix}` });
  return false;
}

function isFixed(version: unknown): boolean {
  return typeof version === 'string' && parseVersion(version) !== undefined && !isOlder(version, FIXED_RUNC);
}
