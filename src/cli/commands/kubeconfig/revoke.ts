import { Argument } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { END_TOKENS_COMMAND, type RevokedAccess, revokeAccess } from '../../../cluster/kube/access/access.ts';
import { rememberRevoked } from '../../../cluster/kube/access/revocations.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { isOurs } from '../../../spec/owners.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { renderActiveAccess } from '../../screens/access.ts';

export const command: CommandDefinition = {
  kind: 'AccessRevocation',
  description:
    "Revokes users' access immediately. Kubernetes cannot revoke a certificate, so quorate deletes the role bindings that apply only to this certificate. Until it expires, the certificate still authenticates but has no permissions. Requests that are already running, such as kubectl exec, continue. Service account tokens that the user made stay valid; the output says how to end them. A restore does not undo a revocation.",
  examples: [
    ['quorate kubeconfig revoke alice', 'all valid certificates of alice'],
    ['quorate kubeconfig revoke alice-3f9a12bc', 'one certificate, by its ID in quorate kubeconfig list'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<persons...>', 'names or IDs, as shown by quorate kubeconfig list')],
};

export async function run(
  { ctx, spec }: Session,
  { args: [who] }: Invocation<object, [who: string[]]>,
): Promise<Result> {
  const cluster = await spec();
  const fleet = openFleet(ctx, cluster);
  const kube = await connectKube(ctx, fleet);
  const settings = { verb: 'kubeconfig revoke', isMinor: true };
  const revoked = await changeCluster(ctx, cluster, settings, () =>
    revokeAccess(kube, who, (names) => rememberRevoked(ctx, fleet, names)),
  );
  const report: RevocationReport = {
    ...revoked,
    endTokens: isOurs(cluster, 'pki') ? END_TOKENS_COMMAND : RECREATE_ACCOUNT,
  };
  return { data: report, text: (theme) => renderRevoked(report, theme) };
}

export interface RevocationReport extends RevokedAccess {
  /** The command that ends the service account tokens which these users made. */
  readonly endTokens: string;
}

/** A token names the UID of its ServiceAccount. quorate cannot rotate the keys of an adopted cluster. */
const RECREATE_ACCOUNT =
  'quorate kubectl -n NAMESPACE get serviceaccount NAME -o yaml | quorate kubectl replace --force -f -';

export function renderRevoked({ ended, remaining, endTokens }: RevocationReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const warning = style.yellow(glyphs.warning);
  const others = `${warning} other bindings name the same user or groups, and apply until the certificate expires:`;
  return [
    ...ended.map(({ id, user }) => `${style.green(glyphs.ok)} revoked the access of ${user} (${id})`),
    ...(remaining.length === 0 ? [] : [others, renderActiveAccess(remaining, theme)]),
    `${warning} service account tokens that they made or copied stay valid; the roles edit and admin allow that`,
    `  to end them: ${endTokens}`,
    '  then restart the pods that use the API: docs/guides/access.md#end-tokens',
  ].join('\n');
}
