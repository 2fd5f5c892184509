import { openFleet } from '../../../change/open/open-fleet.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { readNodes } from '../../../cluster/observe/read-kube.ts';
import type { ObservedNode } from '../../../cluster/observed-kube.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { ZONE_LABEL } from '../../../spec/settings/applications.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'NodeList',
  description:
    'Lists the nodes of the cluster with roles, kubelet version, readiness, zone and taints, and shows whether you or quorate cordoned a node.',
  examples: [
    ['quorate node list', ''],
    ['quorate node list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export interface NodeRow {
  readonly name: string;
  readonly roles: readonly string[];
  /** The version of its kubelet. */
  readonly version: string;
  readonly ready: boolean;
  /** Why it is not ready. */
  readonly reason?: string;
  readonly cordoned: boolean;
  readonly cordonedBy?: 'owner' | 'quorate';
  /** What quorate cordoned it for. */
  readonly cordonedFor?: string;
  readonly zone?: string;
  /** As kubectl writes them: `key=value:effect`. */
  readonly taints: readonly string[];
}

export async function listNodes(kube: KubeClient): Promise<readonly NodeRow[]> {
  return (await readNodes(kube)).map(rowOf).sort((a, b) => a.name.localeCompare(b.name));
}

function rowOf({
  name,
  roles,
  version,
  ready,
  reason,
  schedulable,
  cordonedFor,
  labels,
  taints,
}: ObservedNode): NodeRow {
  const zone = labels[ZONE_LABEL];
  return {
    name,
    roles: [...roles].sort(),
    version,
    ready,
    reason,
    cordoned: !schedulable,
    ...(schedulable ? {} : { cordonedBy: cordonedFor === undefined ? ('owner' as const) : ('quorate' as const) }),
    cordonedFor,
    zone,
    taints: taints.map(({ key, value, effect }) => `${key}${value ? `=${value}` : ''}:${effect}`),
  };
}

export async function run({ ctx, spec }: Session): Promise<Result> {
  const nodes = await listNodes(await connectKube(ctx, openFleet(ctx, await spec())));
  return { data: { nodes }, text: (theme) => renderNodes(nodes, theme) };
}

export function renderNodes(nodes: readonly NodeRow[], theme: Theme): string {
  const { style } = theme;
  return renderTable<NodeRow>(
    [
      { header: 'NAME', value: ({ name }) => name },
      { header: 'ROLES', value: ({ roles }) => roles.join(',') || '-' },
      { header: 'VERSION', value: ({ version }) => version },
      {
        header: 'READY',
        value: ({ ready, reason }) => (ready ? 'yes' : `no: ${reason ?? 'unknown'}`),
        paint: (text, { ready }) => (ready ? style.green(text) : style.red(text)),
        shrinks: true,
      },
      { header: 'CORDONED', value: cordonWords, paint: (text, { cordoned }) => (cordoned ? style.yellow(text) : text) },
      { header: 'ZONE', value: ({ zone }) => zone ?? '-' },
      { header: 'TAINTS', value: ({ taints }) => taints.join(' ') || '-', shrinks: true },
    ],
    nodes,
    theme,
  );
}

function cordonWords({ cordoned, cordonedBy, cordonedFor }: NodeRow): string {
  if (!cordoned) return '-';
  return cordonedBy === 'quorate' ? `by quorate (${cordonedFor})` : 'by you';
}
