import type { HealthReport } from '../../src/cli/commands/health.ts';
import type { Note } from '../../src/cluster/findings/views.ts';
import { json } from '../support/cli.ts';

/** What `health` says about pods that still start, or lack the retry rules. Neither changes its exit code. */
export async function podNotes(): Promise<readonly Note[]> {
  const { notes } = await json<HealthReport>('health', '--wait', '3m');
  return notes.filter(({ id }) => ['pod-retry', 'pods-starting'].includes(id));
}
