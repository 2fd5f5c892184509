// The clients of old addresses, in the cluster and on this host, for `endpoint clients` and the end of `up`.

import type { ChangeReport } from '../../change/change-cluster.ts';
import { oldAddresses } from '../../change/endpoint/addresses.ts';
import { type EndpointClient, type EndpointClients, findClients } from '../../change/endpoint/clients.ts';
import { MOVE_PHASE_ID } from '../../change/endpoint/phases.ts';
import { openCluster } from '../../change/open-cluster.ts';
import { addressOfUrl } from '../../cluster/kube/api-users.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { hasReadApi, whyUnread } from '../../cluster/observe/observed.ts';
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
  // The machines are searched all the same, and the report says that the API was not.
  const observed = hasReadApi(seen) ? seen : { ...seen, kube: undefined };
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
      const argv = [
        'kubectl',
        '--kubeconfig',
        path,
        'config',
        'set-cluster',
        name,
        '--server',
        publicUrl(spec.endpoint),
      ];
      const fix = spec.endpoint.isDirect ? 'the cluster has no endpoint yet' : shellJoin(argv);
      return [{ address, name: `${path} on this host`, kind: 'file', fix }];
    }),
  );
}

/** Adds the clients of old addresses to the result, after a move and while the file lists previous endpoints. */
export async function withEndpointClients(
  session: Session,
  spec: ClusterSpec,
  report: ChangeReport,
  result: Result,
): Promise<Result> {
  const isMoving = spec.previousEndpoints !== undefined || report.phases.some(({ id }) => id === MOVE_PHASE_ID);
  // A first endpoint has no previous one, and the run that moved the clients may have been killed before its list.
  const mayHaveMoved = report.changes > 0 && !isOurs(spec, 'control-plane') && !spec.endpoint.isDirect;
  if (!isMoving && !mayHaveMoved) return result;
  const found = await endpointClients(session, spec);
  // The same phase moves nodes to their own load balancers, which leaves no address behind.
  const isExpected = isOurs(spec, 'control-plane') ? spec.previousEndpoints !== undefined : isMoving;
  if (!isExpected && found.clients.length === 0) return result;
  return {
    ...result,
    data: { ...report, endpointClients: found },
    text: (theme) => `${result.text(theme)}\n\n${renderClients(found, theme)}`,
  };
}
