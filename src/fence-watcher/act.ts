// Carries out a decision of the fence watcher, under the operator lock, and records it in the cluster's history.

import { changeCluster } from '../change/engine/change-cluster.ts';
import { cutPower, describeReleased, fenceWarnings, releasePods, unfenceNode } from '../change/fencing/fence-node.ts';
import { switchOnWith } from '../change/fencing/switching.ts';
import { askToReboot, reboot } from '../change/machine/boot.ts';
import { withOperatorLock } from '../change/records/operator-lock.ts';
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import { findByName } from '../core/per-object.ts';
import { timeoutSignal } from '../core/time/time-factor.ts';
import { formatDuration } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import { type Decision, decide, isAction } from './decide.ts';
import { type GatheredProbeResults, gatherEvidence } from './evidence.ts';
import { type Reporter, WATCH_VERB } from './report.ts';
import { carryOut, type Effects } from './sequence.ts';
import type { Sample, SampledNode } from './situation.ts';

/** The node is Ready by then, so only its former pods can hold it up. */
const UNFENCE_DEADLINE_MS = 60_000;

export interface Case {
  readonly reporter: Reporter;
  readonly sample: Sample;
  readonly node: SampledNode;
  readonly evidence: GatheredProbeResults;
}

/** Decides again under the lock, because another watcher may have acted. Throws LOCKED, and what the fence throws. */
export function act(ctx: Context, before: Case, resample: () => Promise<Sample>): Promise<Decision> {
  const { fleet } = before.sample;
  return changeCluster(ctx, fleet.spec, { verb: WATCH_VERB }, ({ description }) =>
    withOperatorLock(ctx, fleet, before.evidence.observed, description, async (alone): Promise<Decision> => {
      const evidence = await gatherEvidence(alone, before.sample, before.node, before.evidence);
      const sample = await resample();
      const node = findByName(sample.nodes, before.node.name);
      if (node === undefined || !isSameCase(node, before.node)) return { action: 'wait' };
      const decision = decide(sample, node, evidence);
      const effects = effectsOn(alone, { ...before, sample, node, evidence });
      if (isAction(decision)) await carryOut(effects, sample.nowMs, node, decision);
      return decision;
    }),
  );
}

/** The evidence depends on whether the node is fenced, on the kind of its fault, and on which devices are trusted. */
export function isSameCase(node: SampledNode, before: SampledNode): boolean {
  const devices = ({ trusted }: SampledNode) => trusted.map(({ deviceId }) => deviceId).join();
  const isSameFault = node.fault === undefined || node.fault.kind === before.fault?.kind;
  return isSameFault && node.isFenced === before.isFenced && devices(node) === devices(before);
}

async function startReboot(ctx: Context, fleet: Fleet, name: string, bootId: string): Promise<void> {
  const machine = findByName(fleet.spec.machines, name);
  // Nothing else would start a local machine again.
  if (fleet.provider !== undefined && machine !== undefined) return void (await reboot(ctx, fleet, machine, bootId));
  await askToReboot(ctx, fleet.machine(name), bootId).catch((error: unknown) => {
    // The shutdown can end the connection.
    if (!hasCode(error, 'MACHINE_UNREACHABLE', 'COMMAND_TIMED_OUT')) throw error;
  });
}

function effectsOn(ctx: Context, { reporter, sample, node, evidence }: Case): Effects {
  const { fleet, kube, records } = sample;
  const { name, fault, unreachableMs = 0 } = node;
  const { switches, signs, vitals, witnesses } = evidence;
  const hasAnswered = signs.length > 0 || vitals !== undefined || node.unreachableMs === undefined;
  return {
    record: (progress) => records.write('progress', name, progress),
    recordReboot: () => records.write('reboot', name, { bootId: node.bootId }),
    reboot: async () => {
      await reporter.action(sample, name, 'Rebooting', `${fault?.why}; a login works, so it gets a clean reboot`);
      await startReboot(ctx, fleet, name, vitals?.bootId ?? node.bootId);
    },
    switchOff: async () => {
      const why = fault?.why ?? `unreachable for ${formatDuration(unreachableMs)}`;
      const parts = [why, `switching it off with ${switches[0]?.title}`, ...(await fenceWarnings(kube, name))];
      await reporter.action(sample, name, 'PoweringOff', parts.join('; '));
      await cutPower(ctx, sample, node.observed, { switches, hasAnswered });
    },
    recordFoundOff: async () => {
      const { title, deviceId } = switches[0] ?? {};
      if (deviceId !== undefined) await records.write('cut', name, { bootId: node.bootId, deviceId });
      const why = `its heartbeat is late, ${title} reports "off", and ${witnesses} control planes get no reply`;
      await reporter.action(sample, name, 'FoundOff', [why, ...(await fenceWarnings(kube, name))].join('; '));
    },
    taint: async (restarts) => {
      const released = await releasePods(ctx, sample, name);
      const rest = restarts ? '' : '; it stays off until somebody switches it on';
      await reporter.action(sample, name, 'Fenced', `it is off; ${describeReleased(released)}${rest}`);
    },
    switchOn: async () => {
      const used = await switchOnWith(ctx, node.trusted);
      await reporter.action(sample, name, 'PoweredOn', `switched on with ${used}`);
    },
    unfence: async () => {
      const limited = { ...ctx, signal: AbortSignal.any([ctx.signal, timeoutSignal(UNFENCE_DEADLINE_MS)]) };
      await unfenceNode(limited, { fleet, kube: async () => kube }, name);
      await reporter.action(sample, name, 'Unfenced', 'it is Ready with a new boot ID, and takes pods again');
    },
  };
}
