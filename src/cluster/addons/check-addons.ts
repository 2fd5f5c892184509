// Checks that each built-in add-on works. The network and DNS have probes of their own in network/.
import { type Unread, unread } from '../../core/reading.ts';
import { addonsOf } from '../../node/addons/catalogue.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type AddonCheck, type AddonCheckInput, type AddonCheckResult, isOverdue } from './checks/check.ts';
import { provisionClaims } from './checks/claims.ts';
import { collectUsage, scrapeTargets } from './checks/metrics.ts';
import { serveRoutes } from './checks/routes.ts';
import { announceAddresses } from './metallb/addresses.ts';

export const ADDON_CHECKS: readonly AddonCheck[] = [
  collectUsage,
  scrapeTargets,
  announceAddresses,
  provisionClaims,
  serveRoutes,
];

export const hasAddonOf = (spec: ClusterSpec, { addon }: AddonCheck): boolean =>
  addonsOf(spec).some(({ id }) => id === addon);

/** By the check's id. */
export type AddonCheckResults = Readonly<Record<string, AddonCheckResult | Unread>>;

/** Throws only ABORTED. */
export async function checkAddons(input: AddonCheckInput): Promise<AddonCheckResults> {
  const checks = ADDON_CHECKS.filter((check) => hasAddonOf(input.fleet.spec, check));
  return Object.fromEntries(
    await Promise.all(checks.map(async (check) => [check.id, await runCheck(check, input).catch(unread)])),
  );
}

const STARTING = 'it is starting';

/** The add-ons for outside clients that have ready pods, and do not work yet. Throws the errors of their checks. */
export async function startingEntryPoints(input: AddonCheckInput): Promise<readonly string[]> {
  const checks = [announceAddresses, serveRoutes].filter((check) => hasAddonOf(input.fleet.spec, check));
  const results = await Promise.all(checks.map((check) => runCheck(check, input)));
  return checks.filter((_check, index) => results[index]?.notApplicable === STARTING).map(({ name }) => name);
}

async function runCheck(check: AddonCheck, input: AddonCheckInput): Promise<AddonCheckResult> {
  const { namespace, names } = check.pods;
  const workloads = input.seen.workloads.filter((one) => one.namespace === namespace && names.includes(one.name));
  if (workloads.length < names.length || workloads.some((one) => one.ready === 0))
    return { summary: '', problems: [], notApplicable: 'it has no ready pod' };
  const result = await check.run(input);
  if (result.problems.every(({ isCertain }) => isCertain)) return result;
  const { items } = await input.kube.list('Pod', { namespace });
  const isStarting = items.some(
    ({ metadata, status }) =>
      names.some((name) => metadata?.name?.startsWith(`${name}-`)) &&
      !isOverdue(input.observed, status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime),
  );
  const problems = result.problems.filter(({ isCertain }) => isCertain || !isStarting);
  return { ...result, problems, ...(problems.length === 0 ? { notApplicable: STARTING } : {}) };
}
