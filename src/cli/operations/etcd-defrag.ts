// Chooses the etcd members to defragment, and plans their steps.
import { type DefragResult, defragMember } from '../../change/etcd/defrag-member.ts';
import { requireMember } from '../../change/etcd/open-etcd.ts';
import { SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import { defragSkipReason } from '../../cluster/etcd/space.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView, type MemberView } from '../../cluster/view/view.ts';
import { bytes } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { formatDuration } from '../../core/time/wait.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';

export interface SkippedMember {
  readonly name: string;
  readonly id: string;
  readonly reason: string;
}

export function defragSteps(machines: readonly MachineSpec[], why: string): Step<DefragResult>[] {
  return machines.map((machine) => ({
    id: `${machine.name}/defragment`,
    lane: SERIAL_LANE,
    machine: machine.name,
    title: 'defragment the etcd member',
    why,
    disruption: { machine: machine.name, kind: 'restart' },
    run: (ctx, tools) => defragMember(ctx, tools, machine),
  }));
}

/** The machines whose members are defragmented, the leader last, and the members that are skipped. Pure. */
export function chooseToDefrag(
  spec: ClusterSpec,
  observed: Observation,
  words: readonly string[],
  force: boolean,
): { readonly machines: readonly MachineSpec[]; readonly skipped: readonly SkippedMember[] } {
  const view = clusterView(spec, observed);
  const wanted = words.length === 0 ? view.members : words.map((word) => requireMember(spec, view.members, word));
  const machines = new Set<MachineSpec>();
  const skipped: SkippedMember[] = [];
  for (const member of wanted) {
    const reason = whySkipped(spec, member, force);
    if (reason !== undefined) skipped.push({ name: member.name, id: member.id, reason });
    else if (member.machine) machines.add(member.machine);
  }
  return { machines: view.leaderLast([...machines]), skipped };
}

function whySkipped(spec: ClusterSpec, { machine, status, isLearner }: MemberView, force: boolean): string | undefined {
  if (machine === undefined || !spec.machines.includes(machine)) return 'its machine is not in cluster.yaml';
  if (status === undefined) return 'it is unreachable';
  if (isLearner) return 'learners cannot be defragmented';
  return force ? undefined : defragSkipReason(status);
}

/** Members with the sizes of their files before and after. */
export function defragmentedLines(members: readonly DefragResult[], { style, glyphs }: Theme): string[] {
  return members.map(({ name, beforeBytes, afterBytes, durationMs }) => {
    const took = style.dim(`unavailable for ${formatDuration(durationMs)}`);
    return `${style.green(glyphs.ok)} ${name}: ${bytes(beforeBytes)} before, ${bytes(afterBytes)} after  ${took}`;
  });
}

export function skippedLines(skipped: readonly SkippedMember[], { style }: Theme): string[] {
  return skipped.map(({ name, reason }) => style.dim(`  ${name} skipped: ${reason}`));
}
