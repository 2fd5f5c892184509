// Upgrades one node with kubeadm, or rolls it back.

import type { Observed } from '../../../cluster/observed.ts';
import { isMember } from '../../../cluster/view/kubeadm-joins.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import type { Layout } from '../../../node/facts/layout.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { versionOn } from '../../../spec/settings/held-workers.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../../../spec/types.ts';
import { isOlder } from '../../../spec/versions/versions.ts';
import { prepareEtcdVersion } from '../../etcd/etcd-version.ts';
import type { Attempt, Change } from '../../lifecycle/backend.ts';
import { rollBack } from '../../lifecycle/change.ts';
import { componentsOf } from '../../lifecycle/out-of-service.ts';
import { type HealthyState, waitUntilHealthy } from '../../machine/await-node.ts';
import { removeKubeletState, unreadableCheckpoints } from '../../own/kubelet-state.ts';
import { SERIAL_LANE, type Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { STAGED_KUBEADM } from '../apt.ts';
import { STATIC_PODS } from '../differences.ts';
import { awaitKubeadm, PATCHES_DIR, readFiles, runKubeadm } from '../host.ts';
import { TOLERATED_CHECKS } from '../join/run-join.ts';
import { lastWords } from '../logs.ts';
import { apiVersionOf, isUpgrading } from '../machines.ts';
import { installVersion, stageSoftware, stageVersions } from '../upgrade-software.ts';
import { interruptedEtcd } from './etcd.ts';
import restartKubeletScript from './restart-kubelet.sh';
import { discardFormerState, type FormerState, readFormerState, restoreFormerState, saveFormerState } from './state.ts';
import { minorsBetween, workerStops } from './upgrade-path.ts';
import { configMapsAtRisk, hasApplyPhases, restoreConfigMaps } from './without-phases.ts';

/** quorate upgrades CoreDNS without touching the Corefile, and kubeadm's test Job needs a node that is not cordoned. */
const IGNORED_CHECKS = [...TOLERATED_CHECKS, 'CreateJob', 'CoreDNSUnsupportedPlugins', 'CoreDNSMigration'];

interface Host {
  readonly machine: MachineSpec;
  readonly layout: Layout;
}

/** Undefined for a machine at the version of cluster.yaml, and for one that is no member yet. Pure. */
export function pendingUpgrade(spec: ClusterSpec, observed: Observed, machine: MachineSpec): Change | undefined {
  const { name } = machine;
  const { facts, node, member } = clusterView(spec, observed).machine(name);
  if (!isNode(machine) || !facts || !node || !isMember(observed, name)) return undefined;
  const to = versionOn(spec, machine);
  const { layout } = facts;
  const versions = { kubelet: node.version, apiServer: apiVersionOf(layout), etcd: member?.status?.version };
  const { record } = observed.kube ?? {};
  const isGoingBack =
    record?.rollingBackTo === to || isOlder(to, record?.upgradingTo ?? record?.kubernetesVersion ?? to);
  // A kubelet that is ahead, as after unattended upgrades, goes back only in a rollback.
  const isKubeletDue = isGoingBack ? node.version !== to : isOlder(node.version, to);
  if (!isUpgrading(facts) && !isKubeletDue && (versions.apiServer ?? to) === to) return undefined;
  const from = [versions.apiServer, versions.kubelet].find((version) => version !== undefined && version !== to);
  // A rollback of an interrupted upgrade needs only the saved state.
  const isSaved = (saved: FormerState | undefined) => saved?.kubelet === to && (saved.apiServer ?? to) === to;
  const passed = machine.role === 'worker' ? minorsBetween(node.version, to) : [];
  const through = passed.length === 0 ? '' : `through ${passed.join(' and ')} `;
  let way = [to];
  return {
    id: 'upgrade',
    title: `change Kubernetes ${from === undefined ? '' : `from ${from} `}${through}to ${to} with kubeadm`,
    why: isUpgrading(facts) ? 'the last run was interrupted before the health check' : 'differs from cluster.yaml',
    disruption: machine.role === 'control-plane' ? { machine: name, kind: 'restart' } : undefined,
    drain: async () => ({}),
    prepare: async (ctx, tools) => {
      const host = tools.fleet.machine(name);
      await awaitKubeadm(ctx, host);
      if (passed.length > 0) way = [...(await workerStops(ctx, host, layout, node.version, to)), to];
      if (!isSaved(await readFormerState(ctx, host))) await stageVersions(ctx, tools, name, facts, way);
      return { components: componentsOf(spec, machine).filter((one) => one !== 'etcd' || layout.member !== undefined) };
    },
    begin: async (ctx, tools) => {
      const host = tools.fleet.machine(name);
      const saved = await readFormerState(ctx, host);
      const former =
        saved ??
        (await saveFormerState(
          ctx,
          host,
          layout,
          { ...versions, configMaps: await configMapsAtRisk(ctx, tools, machine) },
          to,
        ));
      const undo = undoOf(ctx, tools, { machine, layout }, former);
      const climb = async () => {
        for (const [index, version] of way.entries()) {
          if (index > 0) await stageSoftware(ctx, tools, name, layout, version);
          await upgrade(ctx, tools, { machine, layout }, former, version);
        }
      };
      return { ...undo, apply: isSaved(saved) ? undo.rollBack : climb };
    },
  };
}

/** For a control plane whose upgrade was interrupted while no API server is ready. Throws ROLLED_BACK. */
export function rescueStep(machine: MachineSpec, layout: Layout): Step {
  const { name } = machine;
  const run: Step['run'] = async (ctx, tools) => {
    const host = tools.fleet.machine(name);
    await awaitKubeadm(ctx, host);
    const former = await readFormerState(ctx, host);
    const etcd = await interruptedEtcd(ctx, tools, host);
    const undo = former ? undoOf(ctx, tools, { machine, layout }, former) : etcd;
    const recover = async (): Promise<void> => {
      await etcd?.apply();
      await tools.kube(ctx);
    };
    const cause = await recover().then(
      () => undefined,
      (error: unknown) => error,
    );
    if (cause === undefined || undo === undefined) return;
    const failure = await rollBack(ctx, machine, undo, cause);
    await undo.finish?.().catch((error: unknown) => ctx.emit('warning', { text: messageOf(error) }));
    throw failure;
  };
  const title = 'wait for its API server and go on with the upgrade, or roll it back';
  return { id: `${name}/resume`, lane: SERIAL_LANE, machine: name, title, why: 'its upgrade was interrupted', run };
}

function healthyAt({ machine, layout }: Host, kubelet: string | undefined): HealthyState {
  // kubeadm's manifests have no digest.
  const pods = STATIC_PODS.flatMap((pod) => (layout.staticPods[pod] === undefined ? [] : [[pod, '']]));
  return { machine: machine.name, kubelet, pods: pods.length === 0 ? undefined : Object.fromEntries(pods) };
}

async function upgrade(
  ctx: Context,
  tools: Toolbox,
  { machine, layout }: Host,
  former: FormerState,
  version: string,
): Promise<void> {
  const host = tools.fleet.machine(machine.name);
  const hasPatches = (await readFiles(ctx, host, [PATCHES_DIR])).length > 0;
  // A worker that goes back alone needs no kubeadm: what the newer one has written also suits an older kubelet.
  if (version === tools.fleet.spec.kubernetesVersion || isOlder(former.kubelet ?? version, version))
    await runKubeadm(ctx, host, [STAGED_KUBEADM, ...upgradeArguments(machine, version, hasPatches)]);
  await restoreConfigMaps(
    ctx,
    tools,
    former.configMaps?.filter(({ name }) => name === 'coredns'),
  );
  await installVersion(ctx, host, layout, version, former.held);
  await removeKubeletState(ctx, host, await unreadableCheckpoints(ctx, host, former.kubelet ?? '', version));
  await runScript(ctx, host, restartKubeletScript);
  await waitUntilHealthy(ctx, tools, healthyAt({ machine, layout }, version));
}

/**
 * Every control plane runs `upgrade apply` and leaves the ConfigMaps and add-ons for the end, so that rolling one back
 * needs only its own files. Pure.
 */
export function upgradeArguments({ role }: MachineSpec, version: string, hasPatches: boolean): readonly string[] {
  const skipped = hasApplyPhases(version) ? ['--skip-phases=upload-config,addon'] : [];
  const verb = role === 'control-plane' ? ['apply', version, '--yes', ...skipped] : ['node'];
  const patches = hasPatches ? [`--patches=${PATCHES_DIR}`] : [];
  return ['upgrade', ...verb, `--ignore-preflight-errors=${IGNORED_CHECKS.join(',')}`, ...patches];
}

function undoOf(ctx: Context, tools: Toolbox, target: Host, former: FormerState): Omit<Attempt, 'apply'> {
  const { fleet } = tools;
  const host = fleet.machine(target.machine.name);
  return {
    diagnose: () => lastWords(ctx, host),
    rollBack: async () => {
      await awaitKubeadm(ctx, host);
      if (former.etcd !== undefined && target.layout.member !== undefined) {
        const members = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
        await prepareEtcdVersion(ctx, members, former.etcd);
      }
      await restoreFormerState(ctx, host, former);
      await waitUntilHealthy(ctx, tools, healthyAt(target, former.kubelet));
      await restoreConfigMaps(ctx, tools, former.configMaps);
    },
    finish: () => discardFormerState(ctx, host),
  };
}
