// A build takes many minutes and gigabytes, and its result stays in the cache. It starts unasked only without a route.
import { messageOf, QuorateError } from '../core/errors.ts';
import { InterruptedError } from './download/interrupted.ts';
import { isEnvEnabled } from './settings.ts';
import { DiscardedError } from './signatures/policy.ts';

interface Named {
  readonly name: string;
  readonly version: string;
}

/** For downloads that failed after a response. Throws ARTIFACT_UNAVAILABLE, unless builds are allowed. */
export function refuseBuild(failed: readonly (readonly [Named, unknown])[]): void {
  if (failed.length === 0 || isEnvEnabled('QUORATE_ALLOW_BUILD')) return;
  const errors = failed.map(([, error]) => error);
  const isInterrupted = errors.every((error) => error instanceof InterruptedError);
  const lines = failed.map(([{ name, version }, error]) => `\n  ${name} ${version}: ${messageOf(error)}`);
  const steps = errors.map((error) => (error instanceof DiscardedError ? error.reason.hint : AGAIN));
  throw new QuorateError(
    'ARTIFACT_UNAVAILABLE',
    `downloads ${isInterrupted ? 'did not finish' : 'failed'}:${lines.join('')}`,
    {
      hint: [...new Set(steps), BUILD].join('\n'),
      data: { missing: failed.map(([{ name, version }]) => ({ name, version })) },
    },
  );
}

const AGAIN = 'run the same command again later: it resumes the downloads';
const BUILD =
  'to build from source instead, which can take 45 minutes and 11 GB, set QUORATE_ALLOW_BUILD=1 (after sudo)';
