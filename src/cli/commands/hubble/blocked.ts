import { openFleet } from '../../../change/open/open-fleet.ts';
import {
  BLOCKED_FIELDS,
  BLOCKED_FILTERS,
  BLOCKED_WINDOW_MINUTES,
  BlockedConnections,
} from '../../../cluster/cilium/hubble/blocked.ts';
import { type BlockedConnection, totalBlocked, whyBlocked } from '../../../cluster/cilium/hubble/blocked-text.ts';
import { type Hubble, openHubble, requireHubble } from '../../../cluster/cilium/hubble/hubble.ts';
import { readIsolatingPolicies } from '../../../cluster/cilium/hubble/isolation.ts';
import { readFlows, type UnreachableNode } from '../../../cluster/cilium/hubble/observe.ts';
import type { Context } from '../../../core/context.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { age } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { warnOfUnreachable } from './flags.ts';

export const command: CommandDefinition = {
  kind: 'HubbleBlocked',
  description: `Lists the connections that were blocked in the last ${BLOCKED_WINDOW_MINUTES} minutes, the most frequent first: between which workloads, on which port, and which policies deny them or fail to allow them. Busy nodes keep their records for a shorter time: see quorate hubble status.`,
  examples: [
    ['quorate hubble blocked', ''],
    ['quorate hubble observe -f --verdict DROPPED', 'each packet, live'],
  ],
  takes: ['cluster'],
};

interface BlockedList {
  readonly blocked: readonly BlockedConnection[];
  readonly silent: readonly UnreachableNode[];
}

/** Throws the errors of readFlows. */
export async function listBlocked(ctx: Context, hubble: Hubble): Promise<BlockedList> {
  const filters = [...BLOCKED_FILTERS, ...BLOCKED_FIELDS, `--since=${BLOCKED_WINDOW_MINUTES}m`];
  const [{ flows, silent }, policies] = await Promise.all([
    readFlows(ctx, hubble, { filters }),
    hubble.client().then(readIsolatingPolicies),
  ]);
  const connections = new BlockedConnections();
  for (const { line } of flows) connections.add(line);
  return { blocked: connections.list(Date.now(), policies), silent };
}

export async function run({ ctx, spec }: Session): Promise<Result> {
  const cluster = await spec();
  requireHubble(cluster);
  const { blocked, silent } = await listBlocked(ctx, openHubble(ctx, openFleet(ctx, cluster)));
  warnOfUnreachable(ctx, silent);
  return {
    data: { blocked, silent },
    text: (theme) => renderBlocked(blocked, Date.now(), theme),
    exitCode: silent.length === 0 ? 0 : FAMILIES.incomplete,
  };
}

export function renderBlocked(blocked: readonly BlockedConnection[], nowMs: number, theme: Theme): string {
  if (blocked.length === 0) return `No connection was blocked in the last ${BLOCKED_WINDOW_MINUTES} minutes.`;
  return renderTable<BlockedConnection>(
    [
      { header: 'FROM', value: ({ from }) => from },
      { header: 'TO', value: ({ to }) => to },
      { header: 'PORT', value: ({ port }) => port },
      { header: 'WHY', value: whyBlocked, shrinks: true },
      { header: 'PACKETS', value: (row) => String(totalBlocked(row)) },
      { header: 'LAST', value: ({ lastMs }) => `${age(nowMs - lastMs)} ago` },
    ],
    blocked,
    theme,
  );
}
