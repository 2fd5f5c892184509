import { Option } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { withChain } from '../../../cluster/certificates/client-trust.ts';
import { type Access, type AccessRequest, grantAccess } from '../../../cluster/kube/access/access.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import type { Context } from '../../../core/context.ts';
import { shellJoin } from '../../../core/text.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { defaultKubeconfigPath, mergeKubeconfig } from '../../kubeconfig/merge.ts';
import { kubeconfigText } from '../../kubeconfig/of-cluster.ts';
import { accessRequest, USER_ACCESS_OPTIONS, type UserAccessFlags, userKubeconfig } from '../../kubeconfig/person.ts';

export const command: CommandDefinition = {
  kind: 'Kubeconfig',
  description:
    'Prints a kubeconfig for administrators. It uses the endpoint of the cluster, so it works whichever control plane is down. With --merge it is added to your own kubeconfig as a context; other entries stay, and a copy of the old file is kept next to it. It contains a private key: keep it secret.\n\nWith --for it is for one person, who gets a role and a certificate that expires soon. The key is generated on this host. quorate keeps no copy.',
  examples: [
    ['quorate kubeconfig > demo.conf', 'into a new file'],
    ['quorate kubeconfig --merge', 'into $KUBECONFIG or ~/.kube/config, as the current context'],
    ['quorate kubeconfig --merge=team.conf', 'into another file'],
    ['quorate kubeconfig --for alice --merge=alice.conf', 'for alice, who may read for 8 hours'],
    ['quorate kubeconfig --for bob --role edit -n shop --expires 2d', 'for bob, who may change workloads in shop'],
    ['quorate kubeconfig list', 'who has access, and until when'],
  ],
  takes: ['cluster'],
  options: [
    new Option('--merge [file]', 'add it to a kubeconfig file and make its context current'),
    ...USER_ACCESS_OPTIONS,
  ],
};

/** Throws USAGE, KUBE_FAILED, API_UNREACHABLE, WAIT_TIMED_OUT. */
export async function kubeconfigFor(
  ctx: Context,
  spec: ClusterSpec,
  kube: KubeClient,
  request: AccessRequest,
): Promise<{ readonly kubeconfig: string; readonly access: Access }> {
  const settings = { verb: 'kubeconfig', isMinor: true };
  const { access, pair } = await changeCluster(ctx, spec, settings, () => grantAccess(ctx, kube, request));
  const ca = await withChain(ctx, spec, () => openFleet(ctx, spec), kube.ca);
  return { kubeconfig: userKubeconfig(spec, ca, access, pair), access };
}

export async function run(
  { ctx, spec }: Session,
  { options }: Invocation<UserAccessFlags & { readonly merge?: string | true }>,
): Promise<Result> {
  const { merge, ...flags } = options;
  const request = accessRequest(flags);
  const cluster = await spec({ isOffline: true });
  const person =
    request && (await kubeconfigFor(ctx, cluster, await connectKube(ctx, openFleet(ctx, cluster)), request));
  if (person !== undefined) ctx.emit('note', { text: describe(person.access) });
  const kubeconfig = person?.kubeconfig ?? (await kubeconfigText(ctx, cluster));
  const made = person === undefined ? {} : { access: person.access };
  if (merge === undefined) return { data: { kubeconfig, ...made }, text: () => kubeconfig };
  const merged = await mergeKubeconfig(merge === true ? defaultKubeconfigPath() : merge, kubeconfig);
  const { context, path, previous, replaced } = merged;
  const next = person === undefined ? 'kubectl get nodes' : 'kubectl auth can-i --list';
  return {
    data: { ...merged, ...made },
    text: ({ style, glyphs }) =>
      [
        `${style.green(glyphs.ok)} ${context} is the current context of ${path}`,
        ...(replaced === undefined ? [] : [style.yellow(`${glyphs.warning} replaced: ${replaced.join(', ')}`)]),
        ...(previous === undefined ? [] : [`copy of the old file: ${previous}`]),
        `next: ${style.bold(next)}`,
      ].join('\n'),
  };
}

function describe({ id, user, groups, role, namespaces, expiresMs }: Access): string {
  const granted = role === undefined ? `the permissions of ${groups.join(', ')}` : `the role ${role}`;
  const place = namespaces.length === 0 || role === undefined ? '' : ` in ${namespaces.join(', ')}`;
  const end = `${new Date(expiresMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
  return `${user} has ${granted}${place} until ${end}; to revoke it sooner: ${shellJoin(['quorate', 'kubeconfig', 'revoke', id])}`;
}
