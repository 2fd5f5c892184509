// Records a cluster that has a cluster.yaml, with what its machines say.

import { type FenceWatcher, readFenceWatcher } from '../../cluster/fencing/fence-watcher.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { clusterBackups } from '../../cluster/machines/backup-attempts.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { ifPresent } from '../../core/reading.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { BACKUP_TIMER } from '../../node/jobs/backup-units.ts';
import { endsByPath } from '../../pki/inspect.ts';
import { type ClusterSpec, controlPlanes, loadBalancers } from '../../spec/types.ts';
import type { FactsOutsideApi, RecordedCertificate, Recording } from '../recording.ts';
import { type RecordOptions, recordCluster } from './record.ts';

/**
 * For `status`, `plan`, the dashboard and drills. Reads the API; all else comes from `observed`, so no command runs on
 * a machine if `kube` is given. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function recordOwnCluster(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  options: RecordOptions & { readonly kube?: KubeClient } = {},
): Promise<Recording> {
  const kube = options.kube ?? (await connectKube(ctx, fleet));
  const recording = await recordCluster(ctx, async () => kube, options);
  const { name, endpoint } = fleet.spec;
  // A watcher that cannot be seen is not counted on.
  const watcher = await readFenceWatcher(kube).catch(() => undefined);
  const evidence = { ...recording.evidence, ...evidenceOf(fleet.spec, observed, watcher) };
  // The client may have fallen back to one control plane.
  return { ...recording, name, apiHost: endpoint.host, evidence };
}

export function evidenceOf(
  spec: ClusterSpec,
  observed: Observation,
  watcher: FenceWatcher | undefined = ifPresent(observed.kube)?.fenceWatcher,
): FactsOutsideApi {
  const etcdMembers = clusterView(spec, observed).members.map(({ name, machine, isLearner, isUp }) => ({
    name,
    node: machine?.name,
    zone: machine?.zone,
    learner: isLearner,
    healthy: isUp,
  }));
  const certificates = Object.values(observed.machines).flatMap(({ name, facts }) =>
    firstToExpire(name, facts?.certificates ?? {}),
  );
  const planes = controlPlanes(spec).flatMap(({ name }) => observed.machines[name]?.facts ?? []);
  const backup = {
    scheduled: planes.some(({ units }) => units[BACKUP_TIMER]?.active),
    newest: clusterBackups(spec, observed.machines, observed.takenAtMs).newest?.takenAt,
  };
  const nodes = spec.loadBalancer.type === 'external' ? undefined : loadBalancers(spec).map(({ name }) => name);
  return {
    endpoint: { host: spec.endpoint.host, nodes },
    ...(etcdMembers.length > 0 && { etcdMembers }),
    ...(certificates.length > 0 && { certificates }),
    // A control plane that was not read may have the only backup.
    ...(planes.length > 0 &&
      (backup.newest !== undefined || planes.length === controlPlanes(spec).length) && { backup }),
    ...(watcher?.state === 'alive' && {
      fenceWatcher: { afterSeconds: watcher.afterSeconds, nodes: [...watcher.nodes] },
    }),
  };
}

/** `pems`: a machine's certificates, by path. They are renewed together, so the first to expire is enough. */
export function firstToExpire(node: string, pems: Readonly<Record<string, string>>): RecordedCertificate[] {
  const all = endsByPath(pems).flatMap(({ path, endsMs }): RecordedCertificate[] => {
    const notAfter = endsMs === undefined ? undefined : new Date(endsMs).toISOString();
    return notAfter === undefined ? [] : [{ name: `${node} in ${path}`, node, notAfter, source: 'machine' }];
  });
  return all.sort((a, b) => Date.parse(a.notAfter) - Date.parse(b.notAfter)).slice(0, 1);
}
