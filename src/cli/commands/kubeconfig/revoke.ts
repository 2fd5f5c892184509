import { Argument } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { type RevokedAccess, revokeAccess } from '../../../cluster/kube/access/access.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { renderActiveAccess } from '../../screens/access.ts';

export const command: CommandDefinition = {
  kind: 'AccessRevocation',
  description:
    "Revokes users' access immediately. Kubernetes cannot revoke a certificate, so quorate deletes the role bindings that apply only to this certificate. Until it expires, the certificate still authenticates but has no permissions. Requests that are already running, such as kubectl exec, continue.",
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
  const kube = await connectKube(ctx, openFleet(ctx, cluster));
  const settings = { verb: 'kubeconfig revoke', isMinor: true };
  const report = await changeCluster(ctx, cluster, settings, () => revokeAccess(kube, who));
  return { data: report, text: (theme) => renderRevoked(report, theme) };
}

export function renderRevoked({ ended, remaining }: RevokedAccess, theme: Theme): string {
  const { style, glyphs } = theme;
  const done = ended.map(({ id, user }) => `${style.green(glyphs.ok)} revoked the access of ${user} (${id})`);
  if (remaining.length === 0) return done.join('\n');
  const text = 'other bindings name the same user or groups, and apply until the certificate expires:';
  return [...done, `${style.yellow(glyphs.warning)} ${text}`, renderActiveAccess(remaining, theme)].join('\n');
}
