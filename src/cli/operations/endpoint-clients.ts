// Lists who still uses an old address of the API, in the cluster and on this host: for `endpoint clients`, and at the
// end of `up`.

import { oldAddresses } from '../../change/endpoint/addresses.ts';
import { type EndpointClient, type EndpointClients, findClients } from '../../change/endpoint/clients.ts';
import { MOVE_PHASE_ID } from '../../change/endpoint/phases.ts';
import type { ChangeReport } from '../../change/engine/change-cluster.ts';
import { openCluster } from '../../change/open/open-cluster.ts';
import { addressOfUrl } from '../../cluster/addons/api-users.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { hasReadApi, whyUnread } from '../../cluster/observed.ts';
import { messageOf } from '../../core/errors.ts';
import { shellJoin } from '../../core/text.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, publicUrl } from '../../spec/types.ts';
import type { Result, Session } from '../command.ts';
import { kubeconfigPaths, readKubeconfigs } from '../kubeconfig/user-context.ts';
import { renderClients } from '../screens/endpoint-clients.ts';

/** `wanted`: the addresses to search for, as host:port. Default: all old ones. */
export async function endpointClients(
  session: Session,
  spec: ClusterSpec,
  wanted: readonly string[] = [],
): Promise<EndpointClients> {
  const { ctx } = session;
  const { fleet, observed: seen } = await openCluster(ctx, spec);
  // If the API cannot be read, the machines are still searched, and `unchecked` names the API.
  const observed = hasReadApi(seen) ? seen : { ...seen, kube: undefined };
  // Without an endpoint, clients use one control plane's address, and all of them will have to move.
  const old = spec.endpoint.isDirect ? [spec.endpoint.authority] : oldAddresses(spec, observed);
  let client: Promise<KubeClient> | undefined;
  const kube = () => {
    client ??= connectKube(ctx, fleet);
    return client;
  };
  const search = await findClients(ctx, { fleet, kube }, observed, wanted.length > 0 ? wanted : old);
  const found = { ...search, unchecked: search.unchecked.concat(whyUnread(seen, 'api') ?? []) };
  try {
    return { ...found, clients: [...found.clients, ...(await ownKubeconfigs(session, spec, found.addresses))] };
  } catch (error) {
    return { ...found, unchecked: [...found.unchecked, `this host: ${messageOf(error)}`] };
  }
}

/** The entries in the operator's own kubeconfig files that have one of the addresses. */
async function ownKubeconfigs(
  { io }: Session,
  spec: ClusterSpec,
  addresses: readonly string[],
): Promise<EndpointClient[]> {
  const files = await readKubeconfigs(kubeconfigPaths({}, io.env));
  return files.flatMap(({ path, clusters = [] }) =>
    clusters.flatMap(({ name, cluster }): EndpointClient[] => {
      const address = addressOfUrl(cluster?.server);
      if (address === undefined || !addresses.includes(address)) return [];
      const setServer = ['config', 'set-cluster', name, '--server', publicUrl(spec.endpoint)];
      const command = shellJoin(['kubectl', '--kubeconfig', path, ...setServer]);
      const fix = spec.endpoint.isDirect ? 'the cluster has no endpoint yet' : command;
      return [{ address, name: `${path} on this host`, kind: 'file', fix }];
    }),
  );
}

/** Whether `up` ends with the list of clients. `if-any`: only if the search finds one. */
function whenToList(spec: ClusterSpec, report: ChangeReport): 'always' | 'if-any' | 'never' {
  if (spec.previousEndpoints !== undefined) return 'always';
  const hasMovedClients = report.phases.some(({ id }) => id === MOVE_PHASE_ID);
  // In a built cluster, that phase also moves nodes to their own load balancers, which leaves no old address.
  if (isOurs(spec, 'control-plane')) return hasMovedClients ? 'if-any' : 'never';
  if (hasMovedClients) return 'always';
  // An adopted cluster that gets its first endpoint has no previousEndpoints. If that run was killed after it moved the
  // clients, this run finishes the change, and nothing else shows that the user has not seen the list.
  return report.changes > 0 && !spec.endpoint.isDirect ? 'if-any' : 'never';
}

/** Adds the clients of old addresses to the result of `up`. */
export async function withEndpointClients(
  session: Session,
  spec: ClusterSpec,
  report: ChangeReport,
  result: Result,
): Promise<Result> {
  const when = whenToList(spec, report);
  if (when === 'never') return result;
  const found = await endpointClients(session, spec);
  if (when === 'if-any' && found.clients.length === 0) return result;
  return {
    ...result,
    data: { ...report, endpointClients: found },
    text: (theme) => `${result.text(theme)}\n\n${renderClients(found, theme)}`,
  };
}
