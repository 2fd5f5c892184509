// Checks that each built-in add-on does its job. The network and DNS have probes of their own in observe/.
import { type Unread, unread } from '../../core/reading.ts';
import { addonsOf } from '../../node/addons/catalogue.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { announceAddresses } from './addresses.ts';
import { provisionClaims } from './claims.ts';
import { isOverdue, type Job, type JobInput, type JobResult } from './job.ts';
import { collectUsage, scrapeTargets } from './metrics.ts';
import { serveRoutes } from './routes.ts';

export const ADDON_JOBS: readonly Job[] = [
  collectUsage,
  scrapeTargets,
  announceAddresses,
  provisionClaims,
  serveRoutes,
];

export const hasJob = (spec: ClusterSpec, { addon }: Job): boolean => addonsOf(spec).some(({ id }) => id === addon);

/** By the job's id. */
export type JobResults = Readonly<Record<string, JobResult | Unread>>;

/** Throws only ABORTED. */
export async function checkJobs(input: JobInput): Promise<JobResults> {
  const jobs = ADDON_JOBS.filter((job) => hasJob(input.fleet.spec, job));
  return Object.fromEntries(
    await Promise.all(jobs.map(async (job) => [job.id, await check(job, input).catch(unread)])),
  );
}

async function check(job: Job, input: JobInput): Promise<JobResult> {
  const { namespace, names } = job.pods;
  const workloads = input.seen.workloads.filter((one) => one.namespace === namespace && names.includes(one.name));
  if (workloads.length < names.length || workloads.some((one) => one.ready === 0))
    return { summary: '', problems: [], idle: 'it has no ready pod' };
  const result = await job.check(input);
  if (result.problems.every(({ isCertain }) => isCertain)) return result;
  const { items } = await input.kube.list('Pod', { namespace });
  const isStarting = items.some(
    ({ metadata, status }) =>
      names.some((name) => metadata?.name?.startsWith(`${name}-`)) &&
      !isOverdue(input.observed, status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime),
  );
  const problems = result.problems.filter(({ isCertain }) => isCertain || !isStarting);
  return { ...result, problems, ...(problems.length === 0 ? { idle: 'it is starting' } : {}) };
}
