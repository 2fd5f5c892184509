// `quorate upgrade --rehearse`: the new etcd and API server on a new backup, beside the cluster.
import { componentVersions } from '../artifacts/components.ts';
import { withoutSuffix } from '../backup-archive/format.ts';
import { reachedVersion } from '../change/engine/version-change.ts';
import { type DriverOptions, openCluster } from '../change/open-cluster.ts';
import type { CheckedCondition } from '../cluster/health/condition.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { describeRemovedApis, type RemovedApi, readRemovedApis } from '../cluster/kube/removed-apis.ts';
import { type Observation, requireApi } from '../cluster/observe/observed.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { count } from '../core/terminal/format.ts';
import type { LayoutComponentName } from '../node/layout.ts';
import { specWithVersion } from '../spec/load.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { controlPlaneUpgrade, parseVersion } from '../spec/versions.ts';
import { objectsOf, type Served, servedKinds, type Unreadable, unreadableOf } from './objects/catalogue.ts';
import { findBackup, type OpenBackup, type OpenBackupOptions, withOpenBackup } from './open-backup.ts';
import { programsForKubeadm, programsToRehearse } from './programs.ts';
import { chooseRehearsalMachine, openSite } from './rehearsal-machine.ts';
import { CheckRunner, Skip } from './rehearse.ts';
import { saveBackup } from './save-backup.ts';
import { usesKms } from './saved-machines.ts';
import {
  restoreSnapshot,
  type ScratchCluster,
  startApiServer,
  startEtcd,
  withScratchCluster,
} from './scratch-cluster.ts';
import { flagsToTry, removedSettings, settingsOf, unknownFlags } from './upgrade-settings.ts';

export interface UpgradeRehearsal {
  readonly cluster: string;
  readonly from: string;
  readonly to: string;
  readonly archive: string;
  readonly outcome: 'ok' | 'failed';
  readonly conditions: readonly CheckedCondition[];
  readonly removedApis: readonly RemovedApi[];
  /** Requests for removed APIs, and what could not be tried. */
  readonly cautions: readonly string[];
}

/** Changes nothing but the list of backups. Throws VERSION_SKEW, SPEC_INVALID, and the errors of a backup. */
export async function rehearseUpgrade(
  ctx: Context,
  current: ClusterSpec,
  to: string,
  options: DriverOptions & OpenBackupOptions & { readonly on?: string },
): Promise<UpgradeRehearsal> {
  const spec = await specWithVersion(current, to);
  const { fleet, observed } = await openCluster(ctx, current, options);
  const from = reachedVersion(requireApi(observed, 'cannot rehearse an upgrade')) ?? current.kubernetesVersion;
  requireOneStep(from, to);
  const on = await chooseRehearsalMachine(ctx, fleet, options.on);
  // Before this command requests every kind itself.
  const removed = await readRemovedApis(ctx, fleet, observed, to);
  const { archive } = await saveBackup(ctx, current, options);
  const found = await findBackup(ctx, fleet, withoutSuffix(archive) ?? archive);
  const cautions = describeRemovedApis(removed);
  const conditions = await withOpenBackup(ctx, fleet, found, options, async (backup) => {
    const target = { kubernetesVersion: to, etcdVersion: componentVersions(to).etcd.slice(1) };
    const { programs, withoutApiServer } = backup.machines
      ? await programsForKubeadm(ctx, target, options.bundle, on?.arch)
      : { programs: await programsToRehearse(ctx, spec, to, options.bundle, on?.arch), withoutApiServer: undefined };
    const why = usesKms(backup) ? 'a KMS plugin encrypts the backup' : withoutApiServer;
    if (why !== undefined) throw new QuorateError('ARTIFACT_UNAVAILABLE', `cannot rehearse the upgrade: ${why}`);
    const live = await connectKube(ctx, fleet);
    return withScratchCluster(ctx, await openSite(ctx, on, backup.meta.snapshotBytes), programs, (scratch) =>
      runChecks(ctx, { spec, observed, scratch, backup, live }, cautions),
    );
  });
  const outcome = conditions.some(({ state }) => state === 'failed') ? 'failed' : 'ok';
  return {
    cluster: spec.name,
    from,
    to,
    archive: found.name,
    outcome,
    conditions,
    removedApis: removed.used,
    cautions,
  };
}

function requireOneStep(from: string, to: string): void {
  const [old, wanted] = [parseVersion(from), parseVersion(to)];
  const { ok = false, reason = '' } = (old && wanted && controlPlaneUpgrade(old, wanted)) ?? {};
  if (!ok)
    throw new QuorateError('VERSION_SKEW', `cannot rehearse the step from ${from} to ${to}: ${reason}`, {
      hint: 'rehearse the next minor version; this lists them: quorate upgrade',
    });
}

interface Trial {
  readonly spec: ClusterSpec;
  readonly observed: Observation;
  readonly scratch: ScratchCluster;
  readonly backup: OpenBackup;
  readonly live: KubeClient;
}

const COMPONENTS: readonly LayoutComponentName[] = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
];

async function runChecks(
  ctx: Context,
  { spec, observed, scratch, backup, live }: Trial,
  cautions: string[],
): Promise<readonly CheckedCondition[]> {
  const to = spec.kubernetesVersion;
  const checks = new CheckRunner(ctx, scratch.site.name);
  const settings = (component: LayoutComponentName) => settingsOf(spec, observed, component);
  await checks.run('settings', `${to} has every flag and feature gate of this cluster`, async () => {
    const gone = COMPONENTS.flatMap((name) => removedSettings(name, settings(name), to));
    for (const name of ['etcd', 'kube-apiserver'] as const)
      for (const flag of await unknownFlags(ctx, scratch.site, scratch.programs[name], settings(name)))
        if (!gone.some((line) => line.startsWith(`${name}: --${flag} `))) gone.push(`${name}: --${flag} is unknown`);
    if (gone.length > 0) throw new Error([...new Set(gone)].join('; '));
    return count(COMPONENTS.flatMap(settings).length, 'setting');
  });
  await checks.require('etcd', `the etcd of ${to} starts on the data`, async () => {
    await restoreSnapshot(ctx, scratch, backup.snapshotPath);
    await startEtcd(ctx, scratch, backup.meta.snapshotBytes, flagsToTry('etcd', settings('etcd')));
    return `at revision ${backup.meta.revision}`;
  });
  await checks.require('api-server', `kube-apiserver ${to} starts with this cluster's settings`, async () => {
    const flags = flagsToTry('kube-apiserver', settings('kube-apiserver'));
    await startApiServer(ctx, scratch, backup, flags);
    return `with ${count(flags.length, 'flag')}; those that name files or servers were only checked by name`;
  });
  await checks.run('objects', 'it reads every object', () => readEverything(scratch.api, live, cautions));
  return checks.results;
}

async function countOf(kube: KubeClient, served: Served): Promise<number> {
  let total = 0;
  for await (const _object of objectsOf(kube, served)) total++;
  return total;
}

async function readEverything(api: KubeClient, live: KubeClient, cautions: string[]): Promise<string> {
  const unreadable: Unreadable[] = [];
  const kinds = await servedKinds(api, unreadable);
  let total = 0;
  for (const served of kinds)
    total += await countOf(api, served).catch((error: unknown) => unreadable.push(unreadableOf(served.id, error)) && 0);
  // Other servers keep the objects of aggregated APIs.
  const aggregated = (await live.list('APIService')).items.flatMap(({ spec }) =>
    spec?.service ? `${spec.group}/${spec.version}` : [],
  );
  for (const served of await servedKinds(live, [])) {
    if (kinds.some(({ id }) => id === served.id) || aggregated.includes(served.apiVersion)) continue;
    const stored = await countOf(live, served);
    if (stored > 0)
      unreadable.push({ kind: served.id, reason: `${count(stored, 'object')} of a kind that is not served` });
  }
  const lines = unreadable.map(({ kind, reason }) => `${kind}: ${reason}`);
  cautions.push(...lines.filter((line) => line.endsWith('webhook')).map((line) => `not read: ${line}`));
  const failures = lines.filter((line) => !line.endsWith('webhook'));
  if (failures.length > 0) throw new Error(failures.join('; '));
  if (total === 0) throw new Skip('the backup has no objects');
  return `${count(total, 'object')} of ${count(kinds.length, 'kind')}`;
}
