// Older offline bundles lack the CNI plugins for secondary networks. A step for them would stay in every plan.
import { type BundleOpener, bundleContains } from '../../artifacts/bundle/open.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { listArtifacts } from '../../artifacts/list.ts';
import { forArch } from '../../artifacts/platform.ts';
import type { Finding } from '../../cluster/findings/finding.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { abbreviateNames } from '../../core/text.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import type { Phase } from '../plan/step.ts';
import { cniPluginStepId, missingCniPlugins } from '../software/software.ts';
import { prepareMachines } from './prepare-machines.ts';

/** The nodes whose missing plugins are neither cached nor in `bundle`, on a host that gets plugins from bundles. */
export async function nodesWithUnbundledPlugins(
  ctx: Context,
  { fleet: { spec }, observed }: OpenCluster,
  bundle?: BundleOpener,
): Promise<readonly string[]> {
  const nodes: string[] = [];
  for (const machine of isOurs(spec, 'runtime') ? spec.machines : []) {
    const facts = observed.machines[machine.name]?.facts;
    if (facts === undefined) continue;
    const missing = forArch(missingCniPlugins(spec, machine, facts), facts.arch);
    if (missing.length === 0) continue;
    // Every bundle has this one, from the same archive of upstream.
    const loopback = requiredArtifacts(spec).filter(({ name }) => name === 'loopback');
    const [sibling] = await listArtifacts(forArch(loopback, facts.arch));
    if (sibling?.source !== 'bundle') continue;
    if ((await listArtifacts(missing)).some(({ state }) => state !== 'missing')) continue;
    const opened = await bundle?.(ctx);
    if (opened === undefined || !missing.some((plugin) => bundleContains(opened, plugin))) nodes.push(machine.name);
  }
  return nodes;
}

export function withoutPluginSteps(phases: readonly Phase[], nodes: readonly string[]): readonly Phase[] {
  if (nodes.length === 0) return phases;
  const omitted = new Set(nodes.map(cniPluginStepId));
  const plan = (spec: ClusterSpec, observed: Observation) =>
    prepareMachines.plan(spec, observed).filter(({ id }) => !omitted.has(id));
  return phases.map((phase) => (phase.id === prepareMachines.id ? { ...phase, plan } : phase));
}

export function unbundledPluginNotes(nodes: readonly string[]): readonly Finding[] {
  if (nodes.length === 0) return [];
  const title = `${abbreviateNames(nodes)}: CNI plugins for secondary networks are missing, because the bundle lacks them; to install them, pass a new bundle to quorate up`;
  return [{ id: 'plugins-not-bundled', severity: 'note', title, more: 'docs/guides/offline.md' }];
}
