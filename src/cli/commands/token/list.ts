import { openFleet } from '../../../change/open/open-fleet.ts';
import { listTokens, type TokenInfo } from '../../../cluster/kube/access/tokens.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { age } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'TokenList',
  description:
    'Lists the bootstrap tokens of the cluster with ID, expiry, usages and description, including tokens that kubeadm created.',
  examples: [
    ['quorate token list', ''],
    ['quorate token list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export async function run({ ctx, spec }: Session): Promise<Result> {
  const tokens = await listTokens(await connectKube(ctx, openFleet(ctx, await spec())));
  return { data: { tokens }, text: (theme) => renderTokens(tokens, theme) };
}

export function renderTokens(tokens: readonly TokenInfo[], theme: Theme, nowMs = Date.now()): string {
  if (tokens.length === 0) return 'there are no bootstrap tokens';
  return renderTable<TokenInfo>(
    [
      { header: 'ID', value: ({ id }) => id },
      { header: 'EXPIRES', value: ({ expiresMs }) => expiry(expiresMs, nowMs) },
      { header: 'USAGES', value: ({ usages }) => usages.join(',') || '-' },
      { header: 'DESCRIPTION', value: ({ description }) => description ?? '-', shrinks: true },
    ],
    tokens,
    theme,
  );
}

function expiry(expiresMs: number | undefined, nowMs: number): string {
  if (expiresMs === undefined) return 'never';
  return expiresMs <= nowMs ? 'expired' : `in ${age(expiresMs - nowMs)}`;
}
