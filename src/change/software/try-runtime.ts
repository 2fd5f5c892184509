// A node whose runc is broken stays Ready, and its containers keep running. Only a new container shows the fault.
import { imageReference } from '../../artifacts/catalog.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import script from './try-runtime.sh';

/** Throws NODE_NOT_GOOD. */
export async function requireWorkingRuntime(ctx: Context, remote: Machine, spec: ClusterSpec): Promise<void> {
  const args = [imageReference('pause', spec.kubernetesVersion)];
  const options = { allowFailure: true, timeoutMs: 120_000 };
  const { exitCode, stderr, timedOut } = await runScript(ctx, remote, script, args, options);
  if (exitCode === 0) return;
  const said = stderr
    .trim()
    .split('\n')
    .findLast((line) => !line.includes('DEPRECATION'));
  const why = timedOut || exitCode === 124 ? 'ctr timed out' : said || `ctr exited with ${exitCode}`;
  throw new QuorateError('NODE_NOT_GOOD', `${remote.name} cannot start a container: ${why}`);
}
