// The plan of `quorate machine reboot`: which machines, in which order, and what their users should know.
import { whyNotRepairable } from '../../../cluster/advice/node-repair.ts';
import { bootNotes } from '../../../cluster/health/machines/next-boot.ts';
import { changeMarkOf } from '../../../cluster/health/unfinished/changes.ts';
import { REBOOTS, type RebootProgress } from '../../../cluster/nodes/reboot-progress.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { clusterView, runsEtcd } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import {
  type ClusterSpec,
  controlPlanes,
  etcdMachines,
  isNode,
  loadBalancers,
  type MachineSpec,
} from '../../../spec/types.ts';
import { explainDrain } from '../../applications/explain-drain.ts';
import type { RebalanceReport } from '../../applications/rebalance.ts';
import { rebalanceWorkloads } from '../../applications/rebalance-workloads.ts';
import { canDrain, componentsOf, modeFor } from '../../lifecycle/out-of-service.ts';
import { inWorkerLanes } from '../../lifecycle/worker-lanes.ts';
import { explainEarlyStop } from '../../load-balancers/external-balancer.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { incompletePlan } from '../../plan/warnings.ts';
import { needsUpgrade, type RebootResult, type RebootSettings, rebootMachine } from './reboot.ts';
import { expectedAfterRepair, explainLosses, isWorthDraining } from './repair.ts';
import { checkRepair, describeRepair } from './repair-node.ts';

export interface RebootRequest extends RebootSettings {
  /** Empty: all machines. */
  readonly names: readonly string[];
}

export interface RebootChoice {
  readonly machine: MachineSpec;
  /** resume: an interrupted run has begun with it. done: that run has finished it. skip: it cannot be rebooted. */
  readonly action: 'reboot' | 'resume' | 'done' | 'not-required' | 'skip';
  readonly why: string;
}

/** `observed` has the machines' next boot. Pure. Throws MACHINE_UNFIT for a named machine that cannot be rebooted. */
export function chooseReboots(
  spec: ClusterSpec,
  observed: Observed,
  progress: RebootProgress,
  request: RebootRequest,
): readonly RebootChoice[] {
  const { names } = request;
  const machines = spec.machines.filter(({ name }) => names.length === 0 || names.includes(name));
  const choices = machines.map((machine) => ({ machine, ...choose(spec, observed, machine, progress, request) }));
  const unfit = choices.find(({ action }) => action === 'skip');
  if (unfit === undefined || names.length === 0) return choices;
  const verb = request.repair ? 'repaired' : 'rebooted';
  throw new QuorateError('MACHINE_UNFIT', `${unfit.machine.name} cannot be ${verb}: ${unfit.why}`, {
    hint: 'run: quorate diagnose',
  });
}

function choose(
  spec: ClusterSpec,
  observed: Observed,
  machine: MachineSpec,
  progress: RebootProgress,
  { ifRequired, upgradePackages, runtime, repair }: RebootSettings,
): Omit<RebootChoice, 'machine'> {
  const { facts, boot, state, error } = observed.machines[machine.name] ?? {};
  const entry = progress.get(machine.name);
  const obstacle = repair && facts && whyNotRepairable(machine, facts);
  if (obstacle) return { action: 'skip', why: obstacle };
  if (entry?.stage === 'started') return { action: 'resume', why: 'an interrupted run has begun with it' };
  if (facts === undefined) return { action: 'skip', why: error?.message ?? `it is ${state}` };
  const { node, member } = clusterView(spec, observed).machine(machine.name);
  if ((isNode(machine) && node === undefined) || (runsEtcd(spec, machine) && member === undefined))
    return { action: 'skip', why: 'it has not joined the cluster' };
  if (changeMarkOf(facts) !== undefined)
    return { action: 'skip', why: 'an interrupted quorate up has not finished its change' };
  if (boot?.rebootRequired !== undefined) return { action: 'reboot', why: boot.rebootRequired };
  const isDone =
    entry?.stage === 'done' &&
    (!repair || entry.repair !== undefined) &&
    (ifRequired || entry.bootId !== facts.bootId) &&
    !needsUpgrade(entry, { upgradePackages, runtime });
  if (isDone) return { action: 'done', why: `an interrupted run finished it at ${entry.at}` };
  if (ifRequired && !upgradePackages && boot) return { action: 'not-required', why: 'it needs no reboot' };
  return { action: 'reboot', why: ifRequired ? 'it may need a reboot' : 'requested' };
}

/**
 * Machines of an interrupted run come first: they count as planned down. Then load balancers, etcd machines and
 * control planes one at a time, the etcd leader last, and then the workers.
 */
export function rebootPhases(
  choices: readonly RebootChoice[],
  progress: RebootProgress,
  settings: RebootSettings,
  seen: Observed,
): readonly Phase<RebootResult | RebalanceReport | undefined>[] {
  const of = (action: RebootChoice['action'], ...roles: readonly MachineSpec['role'][]) =>
    choices.filter((one) => one.action === action && roles.includes(one.machine.role)).map(({ machine }) => machine);
  const step = (spec: ClusterSpec, machine: MachineSpec, lane: string) => {
    const choice = choices.find((one) => one.machine === machine) as RebootChoice;
    const repair = choice.action === 'resume' ? progress.get(machine.name)?.repair : undefined;
    const made = rebootStep(spec, seen, choice, repair === undefined ? settings : { repair: true }, lane);
    // What is left then stops nothing, so the gate has nothing to decide.
    return repair === 'renewed' ? { ...made, title: 'finish the repair', disruption: undefined } : made;
  };
  const resumed = of('resume', 'loadbalancer', 'etcd', 'control-plane');
  const fresh = choices.filter(({ action }) => action === 'reboot').map(({ machine }) => machine.name);
  // An interrupted repair checks again when it saves the images, if that is still due.
  const unchecked = choices.filter(({ action, machine }) =>
    action === 'resume' ? progress.get(machine.name)?.repair === undefined : action === 'reboot',
  );
  const precheck = async (ctx: Context, tools: Toolbox) => {
    for (const { machine } of settings.repair ? unchecked : [])
      if (seen.machines[machine.name]?.facts !== undefined) await checkRepair(ctx, tools, machine);
  };
  const last = choices.map(({ machine }) => machine.name).filter((name) => fresh.includes(name) || progress.has(name));
  return [
    beginPhase(fresh),
    {
      id: 'resume-reboots',
      title: 'Finish the interrupted reboots',
      plan: (spec) => [...resumed, ...of('resume', 'worker')].map((machine) => step(spec, machine, SERIAL_LANE)),
    },
    {
      id: 'reboot-control-planes',
      title: 'Reboot the control plane, one machine at a time',
      needs: 'cluster',
      plan: (spec, observed, results) => {
        const { leaderLast } = clusterView(spec, observed);
        const roles = ['loadbalancer', 'etcd', 'control-plane'] as const;
        const steps = roles
          .flatMap((role) => leaderLast(of('reboot', role)))
          .map((one) => step(spec, one, SERIAL_LANE));
        // Before the run, the gate cannot count a machine that the previous phase brings back.
        const isEarly = results === undefined && resumed.length > 0;
        return isEarly ? steps.map(({ disruption: _later, ...rest }) => rest) : steps;
      },
    },
    {
      id: 'reboot-workers',
      title: 'Reboot the workers in batches',
      plan: (spec) => inWorkerLanes(spec, of('reboot', 'worker'), (machine, lane) => [step(spec, machine, lane)]),
    },
    rebalanceWorkloads,
    // Every run has this phase, and all checks come before its first step.
    { ...endPhase(last), precheck },
  ];
}

function rebootStep(
  spec: ClusterSpec,
  seen: Observed,
  { machine, action, why }: RebootChoice,
  settings: RebootSettings,
  lane: string,
): Step<RebootResult> {
  const { name } = machine;
  const { repair = false } = settings;
  const verb = `reboot${settings.ifRequired && settings.upgradePackages ? ' if required' : ''}`;
  const title = settings.upgradePackages
    ? `upgrade packages${settings.runtime ? ' with the runtime' : ''}, and ${verb}`
    : verb;
  const own = seen.machines[name];
  const risks = own === undefined ? [] : bootNotes(spec, { ...seen, machines: { [name]: own } });
  const warnings = [...outages(spec, machine), ...risks.map(({ title }) => title)].map((warning) => ({ warning }));
  const isUp = own?.facts !== undefined;
  const isDrained = canDrain(seen, machine);
  const components = componentsOf(spec, machine);
  const isGated = components.length > 0 || machine.role === 'loadbalancer';
  const disruption = isGated ? ({ machine: name, kind: 'restart', isOff: true } as const) : undefined;
  const drain = repair ? { only: isWorthDraining } : {};
  const stops = { drain: isDrained ? drain : undefined, alsoStops: () => true, components, isOff: true };
  const expected = repair ? expectedAfterRepair(spec, seen, machine) : [];
  const mode = repair ? 'repair' : modeFor(spec, seen, machine);
  const outage = { ...stops, machine, what: 'reboot', disruption, mode, expected };
  return {
    id: `${name}/reboot`,
    lane,
    machine: name,
    title: repair ? 'reboot and repair the node' : action === 'resume' ? 'finish the reboot' : title,
    why,
    disruption,
    // The broken node may be why the API admits no pods.
    ...(isDrained && !repair && action !== 'resume' ? { replacesPods: true as const } : {}),
    // The warnings need no query, so a failed query must not drop them.
    explain: async (ctx, tools) => [
      ...warnings,
      ...(repair ? describeRepair(spec) : []),
      ...(repair ? await explainLosses(ctx, tools, name).catch(incompletePlan) : []),
      ...(isDrained && !repair ? await explainDrain(ctx, tools, name).catch(incompletePlan) : []),
      ...(machine.role === 'control-plane' && isUp
        ? await explainEarlyStop(ctx, tools.fleet, name).catch(incompletePlan)
        : []),
    ],
    run: (ctx, tools) => rebootMachine(ctx, tools, outage, settings, seen.machines[name]?.facts?.os),
  };
}

/** What nothing takes over while the machine is down. */
function outages(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  const { name, address } = machine;
  const isOnly = (machines: readonly MachineSpec[]) => machines.length === 1 && machines[0]?.name === name;
  const role = [
    isOnly(controlPlanes(spec)) && 'the only control plane',
    isOnly(etcdMachines(spec)) && 'the only etcd member',
    isOnly(loadBalancers(spec)) && 'the only load balancer',
    spec.endpoint.isDirect && spec.endpoint.host === address && 'the address that clients use',
  ].find((text) => typeof text === 'string');
  return [
    ...(role === undefined ? [] : [`${name} is ${role}: the API is down until it has booted`]),
    ...(isOnly(spec.machines.filter(isNode)) ? [`${name} is the only node: all pods stop until it has booted`] : []),
  ];
}

function beginPhase(names: readonly string[]): Phase<undefined> {
  const step: Step<undefined> = {
    id: 'begin',
    lane: SERIAL_LANE,
    title: 'record the machines of this run',
    why: 'so that an interrupted run reboots none twice',
    run: async (ctx, tools) => {
      const waiting = names.map((name) => [name, { stage: 'waiting' }] as const);
      await REBOOTS.write(await tools.kube(ctx), Object.fromEntries(waiting));
    },
  };
  return { id: 'begin-reboots', title: 'Begin the run', plan: () => (names.length === 0 ? [] : [step]) };
}

/** The record stays while an interrupted run has machines left that this run did not name. */
function endPhase(names: readonly string[]): Phase<undefined> {
  const step: Step<undefined> = {
    id: 'end',
    lane: SERIAL_LANE,
    title: 'remove the record of this run',
    why: 'all its machines are done',
    run: async (ctx, tools) => {
      const kube = await tools.kube(ctx);
      const progress = await REBOOTS.read(kube);
      const isLeft = ({ name }: MachineSpec) =>
        !names.includes(name) && (progress.get(name)?.stage ?? 'done') !== 'done';
      if (!tools.fleet.spec.machines.some(isLeft)) await REBOOTS.delete(kube);
    },
  };
  return { id: 'end-reboots', title: 'End the run', plan: () => (names.length === 0 ? [] : [step]) };
}
