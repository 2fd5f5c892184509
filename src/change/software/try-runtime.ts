// A node whose runc is broken stays Ready, and its containers keep running. Only a new container shows the fault.
import { imageReference } from '../../artifacts/catalog.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript } from '../../node/scripts/script.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import script from './try-runtime.sh';

const SCRIPT = renderScript(script);

/** Throws NODE_NOT_GOOD. */
export async function requireWorkingRuntime(ctx: Context, remote: Machine, spec: ClusterSpec): Promise<void> {
  const argv = ['sh', '-c', SCRIPT, 'try-runtime', imageReference('pause', spec.kubernetesVersion)];
  const { exitCode, stderr, timedOut } = await remote.exec(ctx, argv, { allowFailure: true, timeoutMs: 120_000 });
  if (exitCode === 0) return;
  const said = stderr
    .trim()
    .split('\n')
    .findLast((line) => !line.includes('DEPRECATION'));
  const why = timedOut || exitCode === 124 ? 'ctr timed out' : said || `ctr exited with ${exitCode}`;
  throw new QuorateError('NODE_NOT_GOOD', `${remote.name} cannot start a container: ${why}`);
}
