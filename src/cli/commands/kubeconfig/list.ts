import { openFleet } from '../../../change/open/open-fleet.ts';
import { type Access, type AccessReport, listAccess } from '../../../cluster/kube/access/access.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { age } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { renderActiveAccess } from '../../screens/access.ts';

export const command: CommandDefinition = {
  kind: 'AccessList',
  description:
    'Lists the users who have a valid certificate from quorate kubeconfig --for, with their permissions. Then lists users and groups from other role bindings, who keep their permissions until the binding is deleted.',
  examples: [
    ['quorate kubeconfig list', ''],
    ['quorate kubeconfig list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const report = await listAccess(await connectKube(ctx, openFleet(ctx, await spec({ isOffline: true }))));
  return { data: report, text: (theme) => renderAccess(report, theme) };
}

export function renderAccess({ access, standing }: AccessReport, theme: Theme, nowMs = Date.now()): string {
  const people = renderTable<Access>(
    [
      { header: 'USER', value: ({ user }) => user },
      { header: 'ROLE', value: ({ role }) => role ?? '-' },
      { header: 'NAMESPACES', value: ({ namespaces }) => namespaces.join(', ') || 'all' },
      { header: 'GROUPS', value: ({ groups }) => groups.join(', ') || '-', shrinks: true },
      { header: 'EXPIRES', value: ({ expiresMs }) => `in ${age(expiresMs - nowMs)}` },
      { header: 'ID', value: ({ id }) => id },
    ],
    access,
    theme,
  );
  return [
    access.length === 0 ? 'no certificate from quorate kubeconfig --for is valid' : people,
    ...(standing.length === 0 ? [] : ['', 'until the binding is deleted:', renderActiveAccess(standing, theme)]),
  ].join('\n');
}
