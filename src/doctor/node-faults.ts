// Decides which findings without a known cause are the fault of one node, and gives them that node's repair. Pure.
import { isOfThePath } from '../cluster/evidence.ts';
import { machinesOf } from '../cluster/health/layers/fold.ts';
import { damageTo, type MachineInput, machineInputs, RESTORE_FILES } from '../cluster/health/layers/machine.ts';
import { nodeRepair, whyNotRepairable } from '../cluster/health/node-repair.ts';
import type { Situation } from '../cluster/health/situations.ts';
import { isDamagedImage } from '../cluster/kube/sandbox-failures.ts';
import type { Observation } from '../cluster/observe/observed.ts';
import { clusterView } from '../cluster/view.ts';
import { containerd } from '../node/components/containerd.ts';
import { kubelet } from '../node/components/kubelet.ts';
import { podNetwork } from '../node/components/pod-network.ts';
import { podRetry } from '../node/components/pod-retry.ts';
import { tcpTimeouts } from '../node/components/tcp-timeouts.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { isVoteNeeded, type LastResort } from './last-resort.ts';
import type { SuspectReport } from './suspects.ts';

/** The repair keeps settings and certificates, so these errors would return. */
const OF_SETTINGS = /unknown flag|failed to parse kubelet flag|invalid configuration|x509:|forbidden|OOMKilled/i;

interface Findings {
  readonly situations: readonly Situation[];
  readonly suspects?: readonly SuspectReport[];
}

export function withNodeRepairs<T extends Findings>(spec: ClusterSpec, observed: Observation, findings: T): T {
  const repairable = machineInputs(spec, observed).filter(canRepair);
  const blamed = findings.situations.map((one) => blamedNode(observed, one, findings.suspects ?? []));
  const nodes = ifNotAll(spec, observed, blamed);
  const situations = findings.situations.map((situation, at) => {
    const input = repairable.find(({ machine }) => machine.name === nodes[at]);
    return input === undefined ? situation : withRepair(input, situation);
  });
  const suspects = findings.suspects?.map((suspect) =>
    repairable.some(({ machine }) => machine.name === suspect.machine)
      ? { ...suspect, lastResorts: lastResortsOf(suspect, nodes.includes(suspect.machine)) }
      : suspect,
  );
  return { ...findings, situations, ...(suspects && { suspects }) };
}

function canRepair({ spec, observed, machine, facts, node }: MachineInput): boolean {
  return node !== undefined && !whyNotRepairable(machine, facts) && !isVoteNeeded(spec, observed, machine.name);
}

/** If several nodes fail and none works, they have a common cause. */
function ifNotAll(
  spec: ClusterSpec,
  observed: Observation,
  blamed: readonly (string | undefined)[],
): readonly (string | undefined)[] {
  const nodes = spec.machines.flatMap(({ name }) => clusterView(spec, observed).machine(name).node ?? []);
  return nodes.length === 1 || nodes.some(({ name, ready }) => ready && !blamed.includes(name)) ? blamed : [];
}

const errorsOf = ({ found, lastError }: Situation): string => [...found, lastError?.text ?? ''].join('\n');

function blamedNode(
  observed: Observation,
  situation: Situation,
  suspects: readonly SuspectReport[],
): string | undefined {
  if (situation.kind === 'repair' || OF_SETTINGS.test(errorsOf(situation))) return undefined;
  if (situation.id === 'addon-broken') return nodeOfAddon(observed, situation);
  const [name, ...others] = machinesOf(situation);
  const differs = suspects.some(({ machine, differences }) => machine === name && differences.length > 0);
  return others.length === 0 && isLocal(situation, differs) ? name : undefined;
}

/** `differs`: from its healthy peers. Otherwise a failed connection may be the fault of the network. */
function isLocal(situation: Situation, differs: boolean): boolean {
  const { id, layer, lastError, log } = situation;
  if (layer === undefined || layer === 'machine') return false;
  if (id === 'etcd-member-lost') return isDamagedImage(errorsOf(situation));
  if (id === 'node-cut-off') return differs;
  if (id !== 'node-broken') return id === 'services-unreachable';
  // A static pod has no log if its manifest is missing.
  if (layer === 'static-pods' && log === undefined) return false;
  const error = lastError?.text ?? '';
  return differs || !(isOfThePath(error) && /https:|\btcp\b/.test(error));
}

/** The node with the damaged image, or the only one on which an add-on fails that works elsewhere. */
function nodeOfAddon({ inspection }: Observation, situation: Situation): string | undefined {
  const trouble = inspection?.workloads?.[situation.explains[0]?.subject ?? ''];
  if (trouble === undefined) return undefined;
  const isEverywhere = situation.machines === undefined && trouble.nodes.length > 1;
  if (isDamagedImage(trouble.reason) && !isEverywhere) return trouble.nodes[0];
  const [name, ...others] = machinesOf(situation);
  return others.length === 0 ? name : undefined;
}

function withRepair(input: MachineInput, situation: Situation): Situation {
  const { name } = input.machine;
  const { found, command, does } = situation;
  const isImage = situation.layer !== 'runtime' && situation.layer !== 'kubelet' && isDamagedImage(errorsOf(situation));
  const altered = [containerd, kubelet, podNetwork, tcpTimeouts, podRetry].flatMap((component) =>
    damageTo(input, component),
  );
  if (altered.length > 0 && !isImage) return { ...situation, found: [...found, ...altered], ...RESTORE_FILES };
  const cause = isImage
    ? `an image or a binary on ${name} is probably damaged`
    : `to look for the cause: ${command} (${does})`;
  return { ...situation, machine: name, found: [...found, cause], ...nodeRepair(name) };
}

/** The repair includes a reboot, and comes before a rebuild. `isAdvised`: a finding has it already. */
function lastResortsOf({ machine, lastResorts }: SuspectReport, isAdvised: boolean): readonly LastResort[] {
  if (isAdvised) return lastResorts.filter(({ action }) => action === 'rebuild');
  const { command, does } = nodeRepair(machine);
  const repair: LastResort = { action: 'repair', command, cost: does };
  return lastResorts.flatMap((one) => (one.action === 'rebuild' ? [repair, one] : [one]));
}
