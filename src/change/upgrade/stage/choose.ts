// Which workers a stage of `quorate upgrade` takes, and which it holds back.
import { connectKube } from '../../../cluster/kube/connect.ts';
import { readNodes } from '../../../cluster/observe/read-kube.ts';
import { type Observed, requireApi } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { requireReadable } from '../../../node/cluster-record.ts';
import type { HeldWorkers } from '../../../spec/settings/held-workers.ts';
import { type ClusterSpec, machinesOf } from '../../../spec/types.ts';
import { isOlder, newestFirst } from '../../../spec/versions/versions.ts';
import { machineNamed, type OpenCluster } from '../../open/open-cluster.ts';
import { heldWorkers } from '../../open/upgrade-stage.ts';
import { reachedVersion, rollbackVersion } from '../version-change.ts';
import { refuseHeldSkew } from './guard.ts';

/** No names: only the control planes. */
export type WorkerChoice =
  { readonly names: readonly string[] } | { readonly zones: readonly string[] } | { readonly selector: string };

export interface ChosenStage {
  /** Of the control planes, and of the workers that are not held. */
  readonly version: string;
  readonly held: HeldWorkers;
}

/** Changes nothing. Throws USAGE, MACHINE_NOT_FOUND, VERSION_SKEW, API_UNREACHABLE. */
export async function chooseStage(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  to: string | 'previous',
  choice: WorkerChoice,
): Promise<ChosenStage> {
  const hint = 'quorate up resumes an interrupted stage; otherwise find the cause: quorate diagnose';
  const seen = requireApi(observed, 'a stage is recorded in the cluster', hint);
  requireReadable(seen.kube);
  const chosen = await chosenWorkers(ctx, fleet, choice);
  return to === 'previous' ? stageBack(fleet.spec, seen, chosen) : stageForward(fleet.spec, seen, chosen, to);
}

async function chosenWorkers(ctx: Context, fleet: Fleet, choice: WorkerChoice): Promise<readonly string[]> {
  if ('names' in choice) return choice.names.map((name) => workerNamed(fleet, name));
  if ('zones' in choice) return choice.zones.flatMap((zone) => workersInZone(fleet.spec, zone));
  const hint = 'list the labels: quorate kubectl get nodes --show-labels';
  const nodes = await readNodes(await connectKube(ctx, fleet), { labelSelector: choice.selector }).catch((error) => {
    throw hasCode(error, 'KUBE_FAILED')
      ? new QuorateError('USAGE', `--selector: ${messageOf(error)}`, { hint })
      : error;
  });
  const workers = machinesOf(fleet.spec, 'worker').filter(({ name }) => findByName(nodes, name) !== undefined);
  if (workers.length === 0) throw new QuorateError('USAGE', `no worker has the labels ${choice.selector}`, { hint });
  return workers.map(({ name }) => name);
}

function workerNamed(fleet: Fleet, name: string): string {
  if (machineNamed(fleet, name).role === 'worker') return name;
  throw new QuorateError('USAGE', `${name} is not a worker, and control planes change together`, {
    hint: 'list the workers: quorate machine list',
  });
}

function workersInZone(spec: ClusterSpec, zone: string): readonly string[] {
  const workers = machinesOf(spec, 'worker');
  const names = workers.flatMap((worker) => (worker.zone === zone ? worker.name : []));
  if (names.length > 0) return names;
  const zones = [...new Set(workers.flatMap((worker) => worker.zone ?? []))].join(', ');
  throw new QuorateError('USAGE', `no worker is in the zone "${zone}"`, {
    hint: zones ? `the workers' zones are ${zones}` : 'cluster.yaml gives no worker a zone; name them with --workers',
  });
}

/** The version that the control planes run, or are being upgraded to. */
function planeVersion(spec: ClusterSpec, observed: Observed): string {
  return observed.kube?.record?.upgradingTo ?? reachedVersion(observed) ?? spec.kubernetesVersion;
}

/** Every other worker stays as it is. Pure. */
export function stageForward(
  spec: ClusterSpec,
  observed: Observed,
  chosen: readonly string[],
  to: string,
): ChosenStage {
  const runs = planeVersion(spec, observed);
  if (observed.kube === undefined) {
    throw new QuorateError('USAGE', `cluster ${spec.name} does not exist, so it has no stages`, {
      hint: 'create it: quorate up',
    });
  }
  if (isOlder(to, runs)) {
    throw new QuorateError('VERSION_SKEW', `the control planes run ${runs}, and a stage cannot go back to ${to}`, {
      hint: 'to take workers back: quorate upgrade --rollback --workers NAMES',
    });
  }
  const before = heldWorkers(spec, observed);
  const others = machinesOf(spec, 'worker').filter(({ name }) => !chosen.includes(name));
  const versions = others.flatMap(({ name }) => {
    const version = before[name] ?? findByName(observed.kube?.nodes, name)?.version ?? reachedVersion(observed) ?? to;
    return isOlder(version, to) ? [[name, version]] : [];
  });
  return checked({ version: to, held: Object.fromEntries(versions) });
}

/** The chosen workers join those that are held, or else return to the previous version. Pure. */
export function stageBack(spec: ClusterSpec, observed: Observed, chosen: readonly string[]): ChosenStage {
  const record = observed.kube?.record;
  const version = planeVersion(spec, observed);
  const before = heldWorkers(spec, observed);
  const [back = rollbackVersion(record) ?? version] = newestFirst(Object.values(before));
  if (record?.rollingBackTo !== undefined) {
    throw new QuorateError('VERSION_SKEW', `the whole cluster is being rolled back to ${record.rollingBackTo}`, {
      hint: 'finish that: quorate upgrade --rollback',
    });
  }
  if (!isOlder(back, version)) {
    throw new QuorateError('VERSION_SKEW', `cluster ${spec.name} has no upgrade to roll back`, {
      hint: 'see its versions: quorate upgrade',
    });
  }
  // In an unfinished upgrade, the others would go forward.
  const { held } = stageForward(spec, observed, [], version);
  return checked({ version, held: { ...Object.fromEntries(chosen.map((name) => [name, back])), ...held } });
}

function checked(stage: ChosenStage): ChosenStage {
  refuseHeldSkew(stage.held, stage.version);
  return stage;
}
