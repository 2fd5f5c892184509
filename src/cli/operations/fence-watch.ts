// Runs the fence watcher until it is stopped, and prints a line for each thing that it reports.

import { openFleet } from '../../change/open/open-fleet.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { QuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { WatchReport } from '../../fence-watcher/report.ts';
import { watchNodes } from '../../fence-watcher/watch.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { API_VERSION, type Session } from '../command.ts';

export interface FenceWatchSettings {
  readonly afterMs: number;
  readonly offAfterMs?: number;
  readonly isDryRun: boolean;
  /** Throws unless the operator has allowed the powerOffCommand of this specification. */
  requireAllowedCommand(spec: ClusterSpec): void;
}

export async function runFenceWatch(
  session: Session,
  { requireAllowedCommand, ...settings }: FenceWatchSettings,
): Promise<void> {
  const { ctx } = session;
  let last: Fleet | undefined;
  const open = async (): Promise<Fleet> => {
    const spec = await session.spec();
    if (last !== undefined && JSON.stringify(last.spec) === JSON.stringify(spec)) return last;
    if (last !== undefined && last.spec.name !== spec.name)
      throw new QuorateError('USAGE', `the cluster file no longer describes ${last.spec.name}`);
    const fleet = openFleet(ctx, spec);
    if (!settings.isDryRun && fleet.provider === undefined) requireAllowedCommand(spec);
    last = fleet;
    return fleet;
  };
  const { spec, provider } = await open();
  if (provider === undefined && spec.fencing?.devices === undefined && spec.powerOffCommand === undefined)
    throw new QuorateError('FENCE_REFUSED', `no machine of ${spec.name} has a fence device`, {
      hint: 'add them to cluster.yaml: docs/guides/fence.md',
    });
  if (spec.monitoring.enabled && !spec.fencing?.expectWatcher && !settings.isDryRun)
    ctx.emit('warning', {
      text: 'no alert fires if this watcher stops; set fencing.expectWatcher, and run: quorate up',
    });
  await watchNodes(ctx, { ...settings, open, connect: connectKube, onReport: (report) => print(session, report) });
}

function print({ io, options, show }: Session, report: WatchReport): void {
  if (options.output === 'json') {
    io.stdout.write(`${JSON.stringify({ apiVersion: API_VERSION, kind: 'FenceReport', ...report })}\n`);
    return;
  }
  const { timeMs, node, event, message } = escapeControlCharacters(report);
  show(
    ({ style }) =>
      `${style.dim(new Date(timeMs).toISOString().replace(/\.\d+/, ''))} ${node === undefined ? '' : `${node} `}${style.bold(event)}: ${message}`,
  );
}
