import { Argument } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { rememberRevoked } from '../../../cluster/kube/access/revocations.ts';
import { revokeToken, TOKEN_PREFIX } from '../../../cluster/kube/access/tokens.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'TokenRevocation',
  description: 'Deletes bootstrap tokens. Nodes that have already joined with them stay.',
  examples: [['quorate token revoke abcdef', 'its ID, as shown by quorate token list']],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<tokens...>', 'IDs, or whole tokens')],
};

export interface RevokedTokens {
  /** The IDs of the revoked tokens. */
  readonly revoked: readonly string[];
}

/** Throws USAGE, TOKEN_NOT_FOUND, API_UNREACHABLE, KUBE_FAILED. */
export async function revokeTokens(
  ctx: Context,
  spec: ClusterSpec,
  kube: KubeClient,
  tokens: readonly string[],
  remember: (names: readonly string[]) => Promise<void>,
): Promise<RevokedTokens> {
  const revoked = tokens.map((token) => idOf(ctx, token));
  await changeCluster(ctx, spec, { verb: 'token revoke', isMinor: true }, async () => {
    for (const id of revoked) {
      await revokeToken(kube, id);
      await remember([TOKEN_PREFIX + id]);
    }
  });
  return { revoked };
}

const TOKEN = /^([a-z0-9]{6})(?:\.([a-z0-9]{16}))?$/;

/** The token's public ID. The input may contain the secret, so no message repeats it. */
function idOf(ctx: Context, token: string): string {
  const [, id, secret] = TOKEN.exec(token) ?? [];
  if (secret !== undefined) ctx.redactor.add(secret);
  if (id !== undefined) return id;
  throw new QuorateError('USAGE', 'this is not a bootstrap token', {
    hint: 'pass its ID (six characters of a-z and 0-9), as shown by quorate token list',
  });
}

export async function run(
  { ctx, spec }: Session,
  { args: [tokens] }: Invocation<object, [tokens: string[]]>,
): Promise<Result> {
  const cluster = await spec();
  const fleet = openFleet(ctx, cluster);
  const remember = (names: readonly string[]) => rememberRevoked(ctx, fleet, names);
  const report = await revokeTokens(ctx, cluster, await connectKube(ctx, fleet), tokens, remember);
  const text = `revoked: ${report.revoked.join(', ')}`;
  return { data: report, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${text}` };
}
