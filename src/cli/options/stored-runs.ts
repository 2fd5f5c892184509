// Selects the cluster for commands that read runs stored on this host.
import { Option } from 'commander';
import type { Session } from '../command.ts';

export const STORED_RUN_OPTIONS: readonly Option[] = [
  new Option('-f, --file <file>', 'only runs of the cluster in this file').conflicts('cluster'),
  new Option('--cluster <name>', 'only runs of this cluster'),
];

/** Without -f or --cluster: runs of all clusters. The cluster itself may be gone. */
export async function selectedClusterName(session: Session): Promise<{ readonly cluster?: string }> {
  const { cluster, file } = session.options;
  if (cluster !== undefined) return { cluster };
  return file === undefined ? {} : { cluster: (await session.spec({ isOffline: true })).name };
}
