import { openFleet } from '../../../change/open/open-fleet.ts';
import { openHubble, requireHubble } from '../../../cluster/cilium/hubble/hubble.ts';
import { type HubbleNodeStatus, readHubbleStatus } from '../../../cluster/cilium/hubble/status.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { age } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'HubbleStatus',
  description:
    'Shows for each node whether it records connections, how many per second, and how far back they can still be read. The exit code is 12 if a node is unreachable.',
  examples: [
    ['quorate hubble status', ''],
    ['quorate hubble status -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const cluster = await spec();
  requireHubble(cluster);
  const nodes = await readHubbleStatus(ctx, openHubble(ctx, openFleet(ctx, cluster)));
  const isComplete = nodes.every(({ problem }) => problem === undefined);
  return {
    data: { nodes },
    text: (theme) => renderHubbleStatus(nodes, theme),
    exitCode: isComplete ? 0 : FAMILIES.incomplete,
  };
}

export function renderHubbleStatus(nodes: readonly HubbleNodeStatus[], theme: Theme): string {
  const { style } = theme;
  return renderTable<HubbleNodeStatus>(
    [
      { header: 'NODE', value: ({ node }) => node },
      {
        header: 'ANSWERS',
        value: ({ problem }) => (problem === undefined ? 'yes' : `no: ${problem}`),
        paint: (text, { problem }) => (problem === undefined ? style.green(text) : style.red(text)),
        shrinks: true,
      },
      {
        header: 'FLOWS/S',
        value: ({ flowsPerSecond }) => (flowsPerSecond === undefined ? '-' : String(flowsPerSecond)),
      },
      {
        header: 'RECORDED',
        value: ({ recorded, capacity }) => (recorded === undefined ? '-' : `${recorded} of ${capacity}`),
      },
      { header: 'GOES BACK', value: reach },
    ],
    nodes,
    theme,
  );
}

/** How far back a node's flows reach. An estimate, because new flows overwrite the oldest. */
function reach({ recorded = 0, flowsPerSecond = 0, uptimeSeconds = 0 }: HubbleNodeStatus): string {
  if (recorded === 0) return '-';
  return age(1000 * Math.min(uptimeSeconds, flowsPerSecond === 0 ? uptimeSeconds : recorded / flowsPerSecond));
}
