// Brings a kubeadm cluster to the version in cluster.yaml.

import { parseClusterConfiguration } from '../../../cluster/observe/cluster-configuration.ts';
import { hasReadApi, type Observation, type Observed } from '../../../cluster/observed.ts';
import { isMember } from '../../../cluster/view/kubeadm-joins.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import type { Layout } from '../../../node/facts/layout.ts';
import { KUBEADM_STAGE_DIR } from '../../../node/paths.ts';
import { deleteCommand } from '../../../node/scripts/delete.ts';
import { versionOn } from '../../../spec/settings/held-workers.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../../spec/types.ts';
import { isOlder, withVPrefix } from '../../../spec/versions/versions.ts';
import { inRollOrder, rollSteps } from '../../lifecycle/roll.ts';
import { nodeVersion } from '../../open/known-state.ts';
import { type ApiPhase, type Phase, SERIAL_LANE, type Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { upgradeBackupSteps } from '../../upgrade/upgrade-backup.ts';
import { STAGED_KUBEADM } from '../apt.ts';
import { kubeadmBackend } from '../backend.ts';
import { compareWithKubeadm, type Obstacle, refuseObstacles, refuseUnequal } from '../compare.ts';
import { type ClusterConfiguration, readKubeadmConfig } from '../config.ts';
import { flagsOf, splitImage } from '../differences.ts';
import { runKubeadm, textFile } from '../host.ts';
import { missingImages, warnOfChecks } from '../join/run-join.ts';
import { apiVersionOf, hasUnfinishedUpgrade, isChangingVersion, isUpgrading } from '../machines.ts';
import { imageOf, initConfig, readNode, render } from '../render.ts';
import { softwareObstacles, stageSoftware } from '../upgrade-software.ts';
import { upgradeAddons } from './addons.ts';
import { explainOwnersParts, versionObstacles } from './checks.ts';
import { etcdPatchSteps, etcdPatchTag, pinnedEtcdObstacle } from './etcd.ts';
import { pendingUpgrade, rescueStep } from './machine.ts';
import { workerStops } from './upgrade-path.ts';
import { returningAddons } from './without-phases.ts';

interface Outdated extends MachineSpec {
  readonly layout: Layout;
}

/** In the order of their upgrade. Pure. */
export function outdatedMachines(
  spec: ClusterSpec,
  observed: Observed,
  role: MachineSpec['role'],
): readonly Outdated[] {
  return inRollOrder(spec, observed, kubeadmBackend, role).flatMap((machine) => {
    const layout = observed.machines[machine.name]?.facts?.layout;
    return layout && pendingUpgrade(spec, observed, machine) ? [{ ...machine, layout }] : [];
  });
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
  const obstacles = await mapLimit(machines, MACHINES_AT_ONCE, async (machine) => {
    const { name, role, layout } = machine;
    if (isUpgrading(observed.machines[name]?.facts)) return [];
    const [host, to] = [fleet.machine(name), versionOn(spec, machine)];
    const stops = role === 'worker' ? await workerStops(ctx, host, layout, nodeVersion(observed, name) ?? to, to) : [];
    const found: Obstacle[] = [];
    for (const version of [...stops, to]) found.push(...(await softwareObstacles(ctx, host, layout, version)));
    return found;
  });
  const config = await readKubeadmConfig(await tools.kube(ctx));
  const appliesAddons = machines.some(({ role }) => role === 'control-plane');
  const addons = appliesAddons ? await returningAddons(await tools.kube(ctx), spec.kubernetesVersion) : [];
  refuseObstacles([...versionObstacles(spec, observed, config), ...addons, ...obstacles.flat()], what);
}

/** The new kubeadm tries the configuration and pulls the images before any control plane changes. */
async function stage(ctx: Context, tools: Toolbox, { name, layout }: Outdated, etcdTag?: string): Promise<void> {
  const version = tools.fleet.spec.kubernetesVersion;
  const host = tools.fleet.machine(name);
  await stageSoftware(ctx, tools, name, layout);
  const config = await readKubeadmConfig(await tools.kube(ctx));
  const node = { ...(await readNode(ctx, host, layout)), kubeadm: STAGED_KUBEADM };
  const { objects } = await render(ctx, node, config, version);
  const image = imageOf(objects['kube-apiserver']);
  const refuse = (text: string, hint: string) => new QuorateError('KUBEADM_UNFIT', `${name}: ${text}`, { hint });
  if (splitImage(image).tag !== version)
    throw refuse(`a patch keeps the image ${image}`, 'remove the image from the patch');
  const pinned = objects.etcd && pinnedEtcdObstacle(imageOf(objects.etcd), flagsOf(objects.etcd));
  if (pinned) throw refuse(pinned.text, pinned.hint);
  const argv = [STAGED_KUBEADM, 'init', 'phase', 'preflight', '--config=config.yaml', '--ignore-preflight-errors=all'];
  const pull = (cluster: ClusterConfiguration): Promise<string> =>
    runKubeadm(ctx, host, argv, [initConfig(node, { ...config, cluster }, version), textFile('patches/none', '')]);
  const output = await pull(config.cluster);
  warnOfChecks(ctx, name, output);
  const local = { ...config.cluster.etcd?.local, imageTag: etcdTag };
  const missing = missingImages(output + (etcdTag ? await pull({ ...config.cluster, etcd: { local } }) : ''));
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
  needs: 'best-effort',
  startsApi: true,
  writesConfiguration: true,
  plan: (spec, observed) => {
    if (hasReadApi(observed)) return [];
    refuseBlindUpgrade(spec, observed);
    return controlPlanes(spec).flatMap((machine) => {
      const facts = observed.machines[machine.name]?.facts;
      return facts && hasUnfinishedUpgrade(facts) ? rescueStep(machine, facts.layout) : [];
    });
  },
};

/** Only an interrupted upgrade can bring the API back, so waiting would not help. Throws API_UNREACHABLE. */
function refuseBlindUpgrade({ kubernetesVersion: to }: ClusterSpec, { machines }: Observation): void {
  const all = Object.values(machines).flatMap(({ facts }) => facts ?? []);
  if (all.some(hasUnfinishedUpgrade)) return;
  const versions = all.map(
    ({ layout }) => apiVersionOf(layout) ?? layout.programs.kubelet?.package?.version.split('-')[0],
  );
  if (!versions.some((version = to) => isOlder(withVPrefix(version), to))) return;
  throw new QuorateError('API_UNREACHABLE', `machines cannot change to ${to}: no API server is ready`, {
    hint: 'see what is needed: quorate diagnose; then run the same command again',
  });
}

const stageUpgrade: Phase = {
  id: 'stage-upgrade',
  title: 'Fetch the new kubeadm and images',
  needs: 'cluster',
  plan: (spec, observed) =>
    outdatedMachines(spec, observed, 'control-plane')
      .filter(({ name }) => !isUpgrading(observed.machines[name]?.facts))
      .map((machine, index) => ({
        explain:
          index > 0
            ? undefined
            : async (ctx, tools) => explainOwnersParts(await tools.kube(ctx), spec.kubernetesVersion),
        id: `${machine.name}/stage`,
        lane: machine.name,
        machine: machine.name,
        title: `fetch kubeadm ${spec.kubernetesVersion} and its images`,
        why: 'before any control plane changes',
        run: (ctx, tools) => stage(ctx, tools, machine, etcdPatchTag(spec, observed, machine.name)),
      })),
};

const upgradeControlPlanes: ApiPhase = {
  id: 'kubeadm-upgrade-control-planes',
  title: 'Upgrade the control planes with kubeadm, one at a time',
  needs: 'cluster',
  precheck: checkUpgrade,
  plan: (spec, observed) => {
    const to = spec.kubernetesVersion;
    const machines = outdatedMachines(spec, observed, 'control-plane');
    const configured = parseClusterConfiguration(observed.kube?.clusterConfiguration).kubernetesVersion;
    const hasOldAddons = configured !== to && (machines.length > 0 || isChangingVersion(observed));
    if (machines.length > 0 || hasOldAddons) refuseUpgrade(spec, observed);
    const isFirstRun =
      machines.length > 0 &&
      controlPlanes(spec).every(({ name }) => {
        const facts = observed.machines[name]?.facts;
        return facts === undefined || (!hasUnfinishedUpgrade(facts) && apiVersionOf(facts.layout) !== to);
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
      ...etcdPatchSteps(spec, observed, machines.length > 0),
      ...rollSteps(spec, observed, kubeadmBackend, 'control-plane'),
      ...(hasOldAddons ? [addons] : []),
    ];
  },
};

const upgradeWorkers: Phase = {
  id: 'kubeadm-upgrade-workers',
  title: 'Upgrade the workers with kubeadm',
  needs: 'api',
  precheck: async (ctx, tools, observed) => {
    if (upgradeControlPlanes.plan(tools.fleet.spec, observed).length === 0) await checkUpgrade(ctx, tools, observed);
  },
  plan: (spec, observed) => rollSteps(spec, observed, kubeadmBackend, 'worker'),
};

/** An upgrade that was given up before its machine changed leaves them, and so does a join. */
const removeStaged: Phase = {
  id: 'remove-staged-software',
  title: 'Remove staged software',
  needs: 'api',
  isImplied: 'follow-up',
  plan: (spec, observed) =>
    spec.machines.flatMap((machine): Step[] => {
      const { name } = machine;
      const facts = observed.machines[name]?.facts;
      if (facts?.files[KUBEADM_STAGE_DIR] === undefined || !isMember(observed, name)) return [];
      if (hasUnfinishedUpgrade(facts) || pendingUpgrade(spec, observed, machine)) return [];
      const run: Step['run'] = async (ctx, { fleet }) =>
        void (await fleet.machine(name).exec(ctx, deleteCommand(KUBEADM_STAGE_DIR)));
      const words = { title: `delete ${KUBEADM_STAGE_DIR}`, why: 'no change needs it' };
      return [{ id: `${name}/staged`, lane: name, machine: name, ...words, run }];
    }),
};

export const UPGRADE_PHASES: readonly Phase[] = [
  resumeWithoutApi,
  stageUpgrade,
  upgradeControlPlanes,
  upgradeWorkers,
  removeStaged,
];
