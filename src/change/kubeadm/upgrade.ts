// Brings a kubeadm cluster to the version in cluster.yaml.
import { parse } from 'yaml';
import { CORDON_MARK, uncordonNode } from '../../cluster/kube/cordon.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import type { Layout } from '../../node/layout.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../../spec/types.ts';
import { isOlder, withVPrefix } from '../../spec/versions.ts';
import { inWorkerLanes } from '../machine/worker-lanes.ts';
import { type Phase, SERIAL_LANE, type Step } from '../step.ts';
import { upgradeBackupSteps } from '../steps/upgrade-backup.ts';
import type { Toolbox } from '../toolbox.ts';
import { STAGED_KUBEADM } from './apt.ts';
import { compareWithKubeadm, refuseObstacles, refuseUnequal } from './compare.ts';
import { readKubeadmConfig } from './config.ts';
import { splitImage } from './differences.ts';
import { runKubeadm, textFile } from './host.ts';
import { apiVersionOf, isChangingVersion, isMember, isUpgrading } from './machines.ts';
import { imageOf, initConfig, readNode, render } from './render.ts';
import { missingImages, warnOfChecks } from './run-join.ts';
import { upgradeAddons } from './upgrade-addons.ts';
import { rescueStep, upgradeStep } from './upgrade-machine.ts';
import { softwareObstacles, stageSoftware } from './upgrade-software.ts';

const MACHINES_AT_ONCE = 16;

interface Outdated extends MachineSpec {
  readonly layout: Layout;
  readonly hasBegun: boolean;
}

/** Those of an interrupted run first, and the etcd leader last. Pure. */
export function outdatedMachines(
  spec: ClusterSpec,
  observed: Observed,
  role: MachineSpec['role'],
): readonly Outdated[] {
  const to = spec.kubernetesVersion;
  const view = clusterView(spec, observed);
  const { record } = observed.kube ?? {};
  const isBack = record?.rollingBackTo === to || isOlder(to, record?.upgradingTo ?? record?.kubernetesVersion ?? to);
  const found = view.leaderLast(spec.machines).flatMap((machine) => {
    const { facts, node } = view.machine(machine.name);
    if (machine.role !== role || !isNode(machine) || !facts || !node || !isMember(observed, machine.name)) return [];
    // A kubelet that is ahead, as after unattended upgrades, goes back only in a rollback.
    const isKubeletDue = isBack ? node.version !== to : isOlder(node.version, to);
    const isDue = isUpgrading(facts) || isKubeletDue || (apiVersionOf(facts.layout) ?? to) !== to;
    const hasBegun = isUpgrading(facts) || node.cordonedFor === CORDON_MARK;
    return isDue ? [{ ...machine, layout: facts.layout, hasBegun }] : [];
  });
  return [...found.filter(({ hasBegun }) => hasBegun), ...found.filter(({ hasBegun }) => !hasBegun)];
}

/** Pure. Throws MACHINE_UNREACHABLE, VERSION_SKEW. */
export function refuseUpgrade(spec: ClusterSpec, observed: Observed): void {
  const to = spec.kubernetesVersion;
  const nodes = observed.kube?.nodes ?? [];
  for (const { name, roles, version } of nodes) {
    const isOld = roles.includes('control-plane') && version !== to;
    if (isOld && findByName(spec.machines, name) === undefined) {
      throw new QuorateError(
        'VERSION_SKEW',
        `the control plane ${name} would stay at ${version}: it is not in cluster.yaml`,
        {
          hint: `add it to spec.machines, or delete its Node if it is gone: quorate kubectl delete node ${name}`,
        },
      );
    }
    if (isOld && observed.machines[name]?.state !== 'running') {
      throw new QuorateError(
        'MACHINE_UNREACHABLE',
        `the control plane ${name} is unreachable, and would stay at ${version}`,
        {
          hint: `start it, or replace it if it is lost: quorate machine replace ${name}`,
        },
      );
    }
  }
}

/** Changes nothing. Throws KUBEADM_DIFFERS, KUBEADM_UNFIT. */
async function checkUpgrade(ctx: Context, tools: Toolbox, observed: Observed): Promise<void> {
  const { fleet } = tools;
  const { spec } = fleet;
  const what = `changing to ${spec.kubernetesVersion}`;
  refuseUnequal(await compareWithKubeadm(ctx, fleet, observed, await tools.kube(ctx)), what);
  const machines = (['control-plane', 'worker'] as const).flatMap((role) => outdatedMachines(spec, observed, role));
  const obstacles = await mapLimit(machines, MACHINES_AT_ONCE, async ({ name, layout }) =>
    isUpgrading(observed.machines[name]?.facts)
      ? []
      : softwareObstacles(ctx, fleet.machine(name), layout, spec.kubernetesVersion),
  );
  refuseObstacles(obstacles.flat(), what);
}

/** The new kubeadm tries the configuration and pulls the images before any control plane changes. */
async function stage(ctx: Context, tools: Toolbox, { name, layout }: Outdated): Promise<void> {
  const version = tools.fleet.spec.kubernetesVersion;
  const host = tools.fleet.machine(name);
  await stageSoftware(ctx, tools, name, layout);
  const config = await readKubeadmConfig(await tools.kube(ctx));
  const node = { ...(await readNode(ctx, host, layout)), kubeadm: STAGED_KUBEADM };
  const image = imageOf((await render(ctx, node, config, version)).objects['kube-apiserver']);
  const refuse = (text: string, hint: string) => new QuorateError('KUBEADM_UNFIT', `${name}: ${text}`, { hint });
  if (splitImage(image).tag !== version)
    throw refuse(`a patch keeps the image ${image}`, 'remove the image from the patch');
  const argv = [STAGED_KUBEADM, 'init', 'phase', 'preflight', '--config=config.yaml', '--ignore-preflight-errors=all'];
  const output = await runKubeadm(ctx, host, argv, [initConfig(node, config, version), textFile('patches/none', '')]);
  warnOfChecks(ctx, name, output);
  const missing = missingImages(output);
  if (missing.length > 0)
    throw refuse(
      `it neither has nor can pull ${missing.join(', ')}`,
      'import the images with ctr -n k8s.io images import, or give it access to the registry',
    );
}

/** Only the hosts show an interrupted upgrade while no API server is ready. */
const resumeWithoutApi: Phase = {
  id: 'resume-upgrade',
  title: 'Bring the API back',
  needs: ['etcd', 'kube'],
  plan: (spec, observed) =>
    controlPlanes(spec).flatMap((machine) => {
      const facts = observed.machines[machine.name]?.facts;
      return observed.kube === undefined && facts && isUpgrading(facts) ? rescueStep(machine, facts.layout) : [];
    }),
};

/** Without the API no machine seems outdated, and the upgrade would seem complete. Throws API_UNREACHABLE. */
function refuseBlindUpgrade({ kubernetesVersion: to }: ClusterSpec, { kube, machines }: Observed): void {
  const all = Object.values(machines).flatMap(({ facts }) => facts ?? []);
  if (kube !== undefined || all.some(isUpgrading)) return;
  const versions = all.map(
    ({ layout }) => apiVersionOf(layout) ?? layout.programs.kubelet?.package?.version.split('-')[0],
  );
  if (!versions.some((version = to) => isOlder(withVPrefix(version), to))) return;
  throw new QuorateError('API_UNREACHABLE', `machines cannot change to ${to}: no API server is ready`, {
    hint: 'see what is needed: quorate recover; then run the same command again',
  });
}

const stageUpgrade: Phase = {
  id: 'stage-upgrade',
  title: 'Fetch the new kubeadm and images',
  needs: ['etcd', 'kube'],
  plan: (spec, observed) =>
    outdatedMachines(spec, observed, 'control-plane')
      .filter(({ name }) => !isUpgrading(observed.machines[name]?.facts))
      .map((machine) => ({
        id: `${machine.name}/stage`,
        lane: machine.name,
        machine: machine.name,
        title: `fetch kubeadm ${spec.kubernetesVersion} and its images`,
        why: 'before any control plane changes',
        run: (ctx, tools) => stage(ctx, tools, machine),
      })),
};

const upgradeControlPlanes: Phase = {
  id: 'kubeadm-upgrade-control-planes',
  title: 'Upgrade the control planes with kubeadm, one at a time',
  needs: ['etcd', 'kube'],
  precheck: checkUpgrade,
  plan: (spec, observed) => {
    const to = spec.kubernetesVersion;
    refuseBlindUpgrade(spec, observed);
    if (observed.kube === undefined) return [];
    const machines = outdatedMachines(spec, observed, 'control-plane');
    const configured = (parse(observed.kube?.clusterConfiguration ?? '') as { kubernetesVersion?: string } | null)
      ?.kubernetesVersion;
    const hasOldAddons = configured !== to && (machines.length > 0 || isChangingVersion(observed));
    if (machines.length > 0 || hasOldAddons) refuseUpgrade(spec, observed);
    const isFirstRun =
      machines.length > 0 &&
      controlPlanes(spec).every(({ name }) => {
        const facts = observed.machines[name]?.facts;
        return !isUpgrading(facts) && (facts === undefined || apiVersionOf(facts.layout) !== to);
      });
    const addons: Step = {
      id: 'addons',
      lane: SERIAL_LANE,
      title: `bring CoreDNS, kube-proxy and kubeadm-config to ${to}`,
      why: 'after the last control plane',
      replacesPods: true,
      run: upgradeAddons,
    };
    return [
      ...(isFirstRun ? upgradeBackupSteps(spec, observed) : []),
      ...uncordonSteps(spec, observed),
      ...machines.map((machine) => upgradeStep(spec, observed, machine, machine.layout, SERIAL_LANE)),
      ...(hasOldAddons ? [addons] : []),
    ];
  },
};

/** For a rollback of a run that was interrupted in a drain. */
function uncordonSteps(spec: ClusterSpec, observed: Observed): readonly Step[] {
  if (!isChangingVersion(observed)) return [];
  const due = (['control-plane', 'worker'] as const).flatMap((role) => outdatedMachines(spec, observed, role));
  return (observed.kube?.nodes ?? [])
    .filter(
      ({ name, cordonedFor }) => cordonedFor === CORDON_MARK && isMember(observed, name) && !findByName(due, name),
    )
    .map(({ name }) => ({
      id: `${name}/uncordon`,
      lane: SERIAL_LANE,
      machine: name,
      title: 'uncordon the node',
      why: 'left over from an interrupted run',
      run: async (ctx, tools) => uncordonNode(await tools.kube(ctx), name),
    }));
}

const upgradeWorkers: Phase = {
  id: 'kubeadm-upgrade-workers',
  title: 'Upgrade the workers with kubeadm',
  needs: ['kube'],
  precheck: async (ctx, tools, observed) => {
    if (upgradeControlPlanes.plan(tools.fleet.spec, observed).length === 0) await checkUpgrade(ctx, tools, observed);
  },
  plan: (spec, observed) => {
    refuseBlindUpgrade(spec, observed);
    const machines = outdatedMachines(spec, observed, 'worker');
    return inWorkerLanes(spec, machines, ({ name }, lane) =>
      machines.flatMap((machine) =>
        machine.name === name ? upgradeStep(spec, observed, machine, machine.layout, lane) : [],
      ),
    );
  },
};

export const UPGRADE_PHASES: readonly Phase[] = [resumeWithoutApi, stageUpgrade, upgradeControlPlanes, upgradeWorkers];
