// Everything that `quorate up` would refuse. `up`, `plan` and `doctor` all ask here, so they agree.

import { queryGuards } from '../change/engine/guards/guard.ts';
import { planOrRefuse } from '../change/engine/pass.ts';
import type { PlannedPhase } from '../change/engine/plan.ts';
import { createToolbox, type ToolboxOptions } from '../change/engine/toolbox.ts';
import type { OpenCluster } from '../change/open/open-cluster.ts';
import type { ChangePlan } from '../change/plan/change-plan.ts';
import { upPlan } from '../change/up/up-plan.ts';
import type { Context } from '../core/context.ts';
import type { ErrorCode } from '../core/error-codes.ts';
import { QuorateError } from '../core/errors.ts';
import { collectObstacles, throwObstacles } from '../core/obstacles.ts';
import { byBackend } from '../spec/owners.ts';
import { growthOf } from './machines/growth.ts';
import { distinctFixes, type MachineResult } from './machines/index.ts';
import { reachabilityCheck } from './machines/network.ts';
import type { MachineCheckInput } from './machines/types.ts';

export interface CheckedPhases {
  readonly planned: readonly PlannedPhase[];
  /** Of the guards and the phases. `data.check` names the machine check that one contradicts. */
  readonly refusals: readonly QuorateError[];
}

/** Changes nothing. Throws only ABORTED. */
export async function checkPlan(
  ctx: Context,
  cluster: OpenCluster,
  options: ToolboxOptions,
  given?: ChangePlan,
): Promise<CheckedPhases> {
  let planned: readonly PlannedPhase[] = [];
  const check = async () => {
    const plan = given ?? (await upPlan(ctx, cluster));
    planned = await planOrRefuse(ctx, cluster, plan, options);
    const tools = createToolbox(cluster.fleet, options);
    await queryGuards(ctx, 'planned', { tools, observed: cluster.observed, plan, planned });
  };
  const refusals = await collectObstacles([check]);
  return { planned, refusals };
}

/** Scripts know this refusal of an adopted cluster by the code of kubeadm's other obstacles. */
const blockedJoinCode = byBackend<ErrorCode>({ own: 'MACHINE_UNFIT', kubeadm: 'KUBEADM_UNFIT' });

const isFailed = ({ state }: MachineResult): boolean => state === 'failed';
const isUnreachable = ({ id }: MachineResult): boolean => id === reachabilityCheck.id;

/** One error with all failed checks, if there is one. */
export function unfitMachines(input: MachineCheckInput, results: readonly MachineResult[]): readonly QuorateError[] {
  const failures = results.filter(isFailed);
  const isBlocked = growthOf(input).isPromoting && failures.every(isUnreachable);
  return asError(isBlocked ? blockedJoinCode(input.spec) : 'MACHINE_UNFIT', failures);
}

/** Throws what `plan` reports as an error, after the warnings. Other failed checks are part of the plan. */
export function refusePlan(
  ctx: Context,
  input: MachineCheckInput,
  results: readonly MachineResult[],
  refusals: readonly QuorateError[],
): void {
  // FOREIGN_MACHINE says the same.
  const failures = results.filter(isFailed).filter(({ id }) => id !== 'machine-foreign');
  const isBlocked = growthOf(input).isJoining && failures.some(isUnreachable);
  const code = isBlocked ? blockedJoinCode(input.spec) : 'MACHINE_UNFIT';
  if (refusals.length === 0 && code === 'MACHINE_UNFIT') return;
  emitWarnings(ctx, results);
  throwObstacles([...refusals, ...asError(code, failures)]);
}

export function emitWarnings(ctx: Context, results: readonly MachineResult[]): void {
  for (const { state, evidence, fix } of results)
    if (state !== 'failed') ctx.emit('warning', { text: `${evidence}; ${fix}` });
}

function asError(code: ErrorCode, failures: readonly MachineResult[]): readonly QuorateError[] {
  if (failures.length === 0) return [];
  return [
    new QuorateError(code, failures.map(({ evidence }) => evidence).join('\n'), {
      hint: distinctFixes(failures).join('\n'),
      data: { failures: failures.map(({ id, machines, evidence, fix }) => ({ id, machines, evidence, fix })) },
    }),
  ];
}
