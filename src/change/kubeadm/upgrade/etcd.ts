// kubeadm's etcd is older than the next minor version of etcd allows, so its members get a patch release first.
import { parse } from 'yaml';
import { componentVersions } from '../../../artifacts/components.ts';
import { type EtcdStop, etcdRelease, etcdStopBefore, etcdUpgrades } from '../../../artifacts/releases/etcd-upgrades.ts';
import { memberDeadlineMs, readMemberStatus } from '../../../cluster/etcd/membership.ts';
import { parseClusterConfiguration } from '../../../cluster/observe/cluster-configuration.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { ETCD_MANIFEST, UPGRADING_ETCD_PATH } from '../../../node/paths.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../../spec/types.ts';
import { isOlder } from '../../../spec/versions/versions.ts';
import type { Attempt, Change } from '../../lifecycle/backend.ts';
import { componentsOf } from '../../lifecycle/out-of-service.ts';
import { rollSteps } from '../../lifecycle/roll.ts';
import { waitUntilHealthy } from '../../machine/await-node.ts';
import type { Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import type { Obstacle } from '../comparison.ts';
import type { ClusterConfiguration } from '../config.ts';
import { containersOf, splitImage } from '../differences.ts';
import { bytesOf, readFiles, type TextFile, writeFiles } from '../host.ts';
import { lastWords } from '../logs.ts';
import { apiVersionOf, isUpgrading, isUpgradingEtcd } from '../machines.ts';

interface MemberImage {
  readonly image: string;
  readonly etcd: string;
  /** For its start. It depends on the size of the database, which a member that is down cannot tell. */
  readonly deadlineMs: number;
}

/** The content of UPGRADING_ETCD_PATH. */
interface FormerEtcd extends MemberImage {
  /** Versions of Kubernetes, for a run that resumes while etcd is down. */
  readonly to: string;
  readonly apiServer?: string;
}

/** A release with the minor version that kubeadm installs with `to`. Undefined for external etcd. Pure. */
export function kubeadmEtcd({ kube }: Observed, to: string): string | undefined {
  const { etcd } = parseClusterConfiguration(kube?.clusterConfiguration);
  return etcd?.external ? undefined : etcdRelease(etcd?.local?.imageTag || componentVersions(to).etcd);
}

/** The manifest speaks for a member that is down. */
function memberOn(spec: ClusterSpec, observed: Observed, name: string) {
  const { facts, member } = clusterView(spec, observed).machine(name);
  const pod = facts?.layout.components.etcd;
  const { tag } = splitImage(pod?.image);
  return { facts, pod, tag, runs: pod?.image && etcdRelease(member?.status?.version ?? tag) };
}

/** Registries have 3.5.37-0, or v3.5.37 like etcd's own. */
function tagLike(tag: string, release: string): string {
  return tag.startsWith('v') ? `v${release}` : `${release}-0`;
}

function patchFor(spec: ClusterSpec, observed: Observed, runs: string | undefined): EtcdStop | undefined {
  const stop = etcdStopBefore(runs, kubeadmEtcd(observed, spec.kubernetesVersion));
  return stop?.isPatch ? stop : undefined;
}

/** The tag of the image that a control plane needs besides kubeadm's. Pure. */
export function etcdPatchTag(spec: ClusterSpec, observed: Observed, name: string): string | undefined {
  const { runs, tag } = memberOn(spec, observed, name);
  const stop = patchFor(spec, observed, runs);
  return stop && tagLike(tag, stop.release);
}

/** `isDue`: kubeadm is about to upgrade control planes. Otherwise only an interrupted step is undone. Pure. */
export function etcdPatchSteps(spec: ClusterSpec, observed: Observed, isDue: boolean): readonly Step[] {
  // That machine may be down, so it has to finish before another member restarts.
  if (controlPlanes(spec).some(({ name }) => isUpgrading(observed.machines[name]?.facts))) return [];
  const stopFor = (runs: string | undefined) => (isDue ? patchFor(spec, observed, runs) : undefined);
  const changeOf = (_spec: unknown, _observed: unknown, machine: MachineSpec): Change | undefined => {
    const { name } = machine;
    const { facts, runs = '' } = memberOn(spec, observed, name);
    const planned = stopFor(runs);
    if (facts === undefined || (planned === undefined && !isUpgradingEtcd(facts))) return undefined;
    return {
      id: 'etcd',
      title: planned ? `change etcd from ${runs} to ${planned.release}` : 'finish or roll back the change of etcd',
      why: planned?.why ?? 'the last run was interrupted before the health check',
      disruption: { machine: name, kind: 'restart' },
      drain: async () => undefined,
      // The API server and the controllers of a machine depend on its member.
      prepare: async () => ({ components: componentsOf(spec, machine) }),
      begin: async (ctx, tools) => {
        const host = tools.fleet.machine(name);
        const former =
          (await readFormer(ctx, host)) ?? (await saveFormer(ctx, host, runs, spec.kubernetesVersion, facts));
        const undo = undoOf(ctx, tools, host, former);
        const { release } = stopFor(former.etcd) ?? {};
        if (release === undefined) return { ...undo, apply: undo.rollBack };
        const { repository, tag } = splitImage(former.image);
        const image = `${repository}:${tagLike(tag, release)}`;
        return { ...undo, apply: () => runImage(ctx, tools, host, { ...former, image, etcd: release }) };
      },
    };
  };
  return rollSteps(spec, observed, { isChanging: isUpgradingEtcd, changeOf }, 'control-plane');
}

async function readFormer(ctx: Context, host: Machine): Promise<FormerEtcd | undefined> {
  const content = await host.readFile(ctx, UPGRADING_ETCD_PATH);
  return content && (JSON.parse(Buffer.from(content).toString()) as FormerEtcd);
}

async function saveFormer(
  ctx: Context,
  host: Machine,
  etcd: string,
  to: string,
  { layout }: MachineFacts,
): Promise<FormerEtcd> {
  const { image } = await readManifest(ctx, host);
  const former = { image, etcd, to, deadlineMs: await memberDeadlineMs(ctx, host), apiServer: apiVersionOf(layout) };
  await host.writeFiles(ctx, [{ path: UPGRADING_ETCD_PATH, content: JSON.stringify(former), mode: 0o600 }]);
  return former;
}

/** Undefined unless a change of the machine's etcd was interrupted. Its `apply` only waits for the member. */
export async function interruptedEtcd(ctx: Context, tools: Toolbox, host: Machine): Promise<Attempt | undefined> {
  const former = await readFormer(ctx, host);
  if (former === undefined) return undefined;
  const wait = { condition: `etcd on ${host.name} responds`, deadlineMs: former.deadlineMs, intervalMs: 1_000 };
  const apply = async () =>
    void (await waitFor(ctx, wait, () => readMemberStatus(ctx, host).then(() => true as const)));
  return { ...undoOf(ctx, tools, host, former), apply };
}

function undoOf(ctx: Context, tools: Toolbox, host: Machine, former: FormerEtcd): Omit<Attempt, 'apply'> {
  return {
    former: `etcd ${former.etcd}`,
    diagnose: () => lastWords(ctx, host),
    rollBack: () => runImage(ctx, tools, host, former),
    finish: async () => void (await host.exec(ctx, ['rm', '-f', UPGRADING_ETCD_PATH])),
  };
}

async function readManifest(ctx: Context, host: Machine): Promise<{ readonly file: TextFile; readonly image: string }> {
  const [file] = await readFiles(ctx, host, [ETCD_MANIFEST]);
  const image = file && containersOf(parse(bytesOf(file).toString(), { uniqueKeys: false }))[0]?.image;
  if (file !== undefined && typeof image === 'string') return { file, image };
  throw new QuorateError('KUBEADM_UNFIT', `${host.name}: etcd does not run from ${ETCD_MANIFEST}`, {
    hint: 'give its manifest this name, which kubeadm expects',
  });
}

/** Only the image changes. An imageTag in kubeadm-config would outlast a killed run, and pin etcd for ever. */
async function runImage(ctx: Context, tools: Toolbox, host: Machine, wanted: MemberImage): Promise<void> {
  const { image, etcd: release, deadlineMs } = wanted;
  const { file, image: present } = await readManifest(ctx, host);
  await writeFiles(ctx, host, [{ ...file, content: file.content.replaceAll(present, () => image) }]);
  await waitFor(ctx, { condition: `${host.name} runs etcd ${release}`, deadlineMs, intervalMs: 1_000 }, async () => {
    const { version, knowsLeader } = await readMemberStatus(ctx, host);
    return etcdRelease(version) === release ? knowsLeader || 'the member has no leader' : `it runs ${version}`;
  });
  // kubeadm's manifests have no digest.
  await waitUntilHealthy(ctx, tools, { machine: host.name, pods: { etcd: '', 'kube-apiserver': '' } });
}

/** kubeadm sets these for etcd 3.5, and their successors for 3.6, which refuses to have both. */
export const KUBEADM_ETCD_FLAGS = /^experimental-(initial-corrupt-check|watch-progress-notify-interval)$/;

const EDIT_CONFIG = 'quorate kubectl -n kube-system edit configmap kubeadm-config';

/** Why the members cannot run the etcd that the new kubeadm sets up. Pure. */
export function etcdObstacles(spec: ClusterSpec, observed: Observed, cluster: ClusterConfiguration): Obstacle[] {
  const target = kubeadmEtcd(observed, spec.kubernetesVersion);
  const doubled = (cluster.etcd?.local?.extraArgs ?? []).filter(({ name }) => KUBEADM_ETCD_FLAGS.test(name));
  return controlPlanes(spec).flatMap(({ name }): Obstacle | Obstacle[] => {
    const { pod, runs, tag } = memberOn(spec, observed, name);
    const stop = etcdStopBefore(runs, target);
    if (stop !== undefined && !stop.isPatch)
      return {
        text: `${name}: it runs etcd ${runs}, and ${stop.why}`,
        hint: `for this upgrade, set etcd.local.imageTag to ${tagLike(tag, stop.release)}: ${EDIT_CONFIG}`,
      };
    return etcdUpgrades(runs, target).flatMap(({ to, refuses }) => {
      const flags = [...(pod?.flags ?? [])].flatMap(([flag, values]) =>
        refuses.test(`${flag}=${values.at(-1)}`) || doubled.some((arg) => arg.name === flag) ? `--${flag}` : [],
      );
      const guide = `https://etcd.io/docs/v${to}/upgrades/upgrade_${to.replace('.', '_')}/`;
      const hint = `remove or replace them (${guide}) in etcd.local.extraArgs: ${EDIT_CONFIG}; then edit ${ETCD_MANIFEST}, one machine at a time, until this shows no difference: quorate import kubeadm --dry-run`;
      return flags.length === 0 ? [] : { text: `${name}: etcd ${to} would not start with ${flags.join(', ')}`, hint };
    });
  });
}

/** For the manifest that the new kubeadm has rendered: a pin may keep an etcd that lacks its flags. Pure. */
export function pinnedEtcdObstacle(image: string, flags: ReadonlyMap<string, unknown>): Obstacle | undefined {
  const { tag } = splitImage(image);
  if (!isOlder(etcdRelease(tag) ?? '', '3.6.0') || !flags.has('feature-gates')) return undefined;
  const { release = '' } = etcdStopBefore(tag, '3.7.0') ?? {};
  return {
    text: `the new kubeadm sets flags of etcd 3.6, and the image stays ${image}`,
    hint: `set etcd.local.imageTag to ${tagLike(tag, release)}: ${EDIT_CONFIG}`,
  };
}
