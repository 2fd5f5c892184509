// Why a kubeadm host is unhealthy, read before a rollback or a reset removes the evidence.
import type { Context } from '../../core/context.ts';
import { hideSecrets } from '../../core/secrets/secret-patterns.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import lastErrorsScript from './scripts/last-errors.sh';

const MAX_LINE = 400;

/** The last words of components that are down. Empty if the host does not respond. */
export async function lastWords(ctx: Context, host: Machine): Promise<readonly string[]> {
  const result = await runScript(ctx, host, lastErrorsScript, [], { allowFailure: true }).catch(() => undefined);
  const lines = (result?.stdout ?? '').split('\n').filter(Boolean);
  return lines.map((line) => `  ${hideSecrets(ctx.redactor.redact(line)).slice(0, MAX_LINE)}`);
}
