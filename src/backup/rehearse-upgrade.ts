// `quorate upgrade --rehearse`: the new etcd and API server on a new backup, beside the cluster.
import { withoutSuffix } from '../backup-archive/format.ts';
import { readKubeadmConfig } from '../change/kubeadm/config.ts';
import { versionObstacles } from '../change/kubeadm/upgrade/checks.ts';
import { etcdPatchTag, kubeadmEtcd } from '../change/kubeadm/upgrade/etcd.ts';
import { returningAddons } from '../change/kubeadm/upgrade/without-phases.ts';
import { openCluster } from '../change/open/open-cluster.ts';
import type { DriverOptions } from '../change/open/open-fleet.ts';
import { reachedVersion } from '../change/upgrade/version-change.ts';
import type { CheckedCondition } from '../cluster/findings/condition.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { describeRemovedApis, type RemovedApi, readRemovedApis } from '../cluster/observe/removed-apis.ts';
import { type Observed, requireApi } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { count } from '../core/terminal/format.ts';
import type { LayoutComponentName } from '../node/facts/layout.ts';
import { specWithVersion } from '../spec/load.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, controlPlanes } from '../spec/types.ts';
import { controlPlaneUpgrade, parseVersion } from '../spec/versions/versions.ts';
import { NoAnswer } from './ask-components.ts';
import { objectsOf, type Served, servedKinds, type Unreadable, unreadableOf } from './objects/catalogue.ts';
import { findBackup, type OpenBackup, type OpenBackupOptions, withOpenBackup } from './open-backup.ts';
import { componentBinary, programsForKubeadm, programsToRehearse } from './programs.ts';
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
import { checkSettings, flagsToTry, instancesOf, settingsOf, type Upgraded } from './upgrade-settings.ts';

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
  const { fleet, observed: seen } = await openCluster(ctx, current, options);
  const observed = requireApi(seen, 'cannot rehearse an upgrade');
  const from = reachedVersion(observed) ?? current.kubernetesVersion;
  requireOneStep(from, to);
  const on = await chooseRehearsalMachine(ctx, fleet, options.on);
  // Before this command requests every kind itself.
  const removed = await readRemovedApis(ctx, fleet, observed, to);
  const { archive } = await saveBackup(ctx, current, options);
  const found = await findBackup(ctx, fleet, withoutSuffix(archive) ?? archive);
  const cautions = describeRemovedApis(removed);
  const conditions = await withOpenBackup(ctx, fleet, found, options, async (backup) => {
    const target = { kubernetesVersion: to, etcdVersion: kubeadmEtcd(observed, to) ?? backup.meta.etcdVersion };
    const { programs, withoutApiServer } = backup.machines
      ? await programsForKubeadm(ctx, target, options.bundle, on?.arch)
      : { programs: await programsToRehearse(ctx, spec, to, options.bundle, on?.arch), withoutApiServer: undefined };
    const why = usesKms(backup) ? 'a KMS plugin encrypts the backup' : withoutApiServer;
    if (why !== undefined) throw new QuorateError('ARTIFACT_UNAVAILABLE', `cannot rehearse the upgrade: ${why}`);
    const live = await connectKube(ctx, fleet);
    const fetch: Trial['fetch'] = (name) => componentBinary(ctx, spec, name, options.bundle, on?.arch);
    return withScratchCluster(ctx, await openSite(ctx, on, backup.meta.snapshotBytes), programs, (scratch) =>
      runChecks(ctx, { spec, fleet, observed, scratch, backup, live, fetch }, cautions),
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

interface Trial extends Upgraded {
  readonly observed: Observed;
  readonly scratch: ScratchCluster;
  readonly backup: OpenBackup;
  readonly live: KubeClient;
  /** The path of a binary on this host. Throws ARTIFACT_UNAVAILABLE. */
  readonly fetch: (name: string) => Promise<string>;
}

const COMPONENTS: readonly LayoutComponentName[] = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
];

const NEVER_CHECKED =
  "not checked: the values of most flags, other files that flags name (such as the scheduler's), kube-proxy, the runtime, add-ons";

function upgradesEtcd({ spec, observed }: Trial): boolean {
  return isOurs(spec, 'control-plane') || kubeadmEtcd(observed, spec.kubernetesVersion) !== undefined;
}

/** Skipped unless every component has given its verdict. */
async function askComponents(ctx: Context, trial: Trial, cautions: string[]): Promise<string> {
  const { site, programs } = trial.scratch;
  const [checked, refused, unchecked]: [string[], string[], string[]] = [[], [], []];
  for (const name of COMPONENTS.filter((one) => one !== 'etcd' || upgradesEtcd(trial))) {
    try {
      const path =
        name === 'etcd' || name === 'kube-apiserver' ? programs[name] : await site.place(name, await trial.fetch(name));
      const errors = await checkSettings(ctx, name, { site, path }, await instancesOf(ctx, trial, name), cautions);
      refused.push(...errors.map((text) => `${name}: ${text}`));
      checked.push(name);
    } catch (error) {
      if (!(error instanceof NoAnswer || hasCode(error, 'ARTIFACT_UNAVAILABLE', 'COMMAND_NOT_FOUND'))) throw error;
      cautions.push(`not checked: ${name}: ${messageOf(error).replace(/\s+/g, ' ')}`);
      unchecked.push(name);
    }
  }
  cautions.push(NEVER_CHECKED);
  if (refused.length > 0) throw new Error(refused.join('; '));
  if (unchecked.length > 0) throw new Skip(`not checked: ${unchecked.join(', ')}`);
  return `asked ${checked.join(', ')}`;
}

/** What `quorate upgrade` would refuse for this version. */
async function checkKubeadm({ spec, observed, live }: Trial): Promise<string> {
  const obstacles = [
    ...versionObstacles(spec, observed, await readKubeadmConfig(live)),
    ...(await returningAddons(live, spec.kubernetesVersion)),
  ];
  if (obstacles.length > 0) throw new Error(obstacles.map(({ text }) => text).join('; '));
  const [tag] = controlPlanes(spec).flatMap(({ name }) => etcdPatchTag(spec, observed, name) ?? []);
  return tag === undefined ? 'in one step' : `etcd first changes to ${tag}`;
}

async function runChecks(ctx: Context, trial: Trial, cautions: string[]): Promise<readonly CheckedCondition[]> {
  const { spec, scratch, backup, live } = trial;
  const to = spec.kubernetesVersion;
  const checks = new CheckRunner(ctx, scratch.site.name);
  const settings = async (component: LayoutComponentName) => settingsOf(await instancesOf(ctx, trial, component));
  await checks.run('settings', `${to} accepts the flag names, feature gates and kubelet configuration`, () =>
    askComponents(ctx, trial, cautions),
  );
  if (!isOurs(spec, 'control-plane'))
    await checks.run('kubeadm', `etcd, cgroups and kubeadm's add-ons allow ${to}`, () => checkKubeadm(trial));
  await checks.require('etcd', `the etcd of ${to} starts on the data`, async () => {
    await restoreSnapshot(ctx, scratch, backup.snapshotPath);
    await startEtcd(ctx, scratch, backup.meta.snapshotBytes, flagsToTry('etcd', await settings('etcd')));
    return `at revision ${backup.meta.revision}`;
  });
  await checks.require('api-server', `kube-apiserver ${to} starts with this cluster's settings`, async () => {
    const flags = flagsToTry('kube-apiserver', await settings('kube-apiserver'));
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
