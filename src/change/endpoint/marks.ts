// Marks of unfinished steps. The next observation has them as EndpointFacts.pending, so a killed run resumes.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { ENDPOINT_PENDING_DIR } from '../../node/paths.ts';

export function markPending(ctx: Context, machine: Machine, name: string, line: string): Promise<void> {
  return machine.writeFiles(ctx, [{ path: `${ENDPOINT_PENDING_DIR}/${name}`, content: `${line}\n`, mode: 0o644 }]);
}

export async function clearPending(ctx: Context, machine: Machine, name: string): Promise<void> {
  await machine.exec(ctx, ['rm', '-f', `${ENDPOINT_PENDING_DIR}/${name}`]);
}
