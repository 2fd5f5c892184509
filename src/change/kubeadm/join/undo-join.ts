// A failed join leaves no etcd member, no Node and no keys, and a host that can try again.

import { describeQuorum } from '../../../cluster/etcd/quorum.ts';
import { isJoining } from '../../../cluster/view/kubeadm-joins.ts';
import { clusterView, runsEtcd } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf, QuorateError } from '../../../core/errors.ts';
import { isPresent } from '../../../core/reading.ts';
import { firstLine } from '../../../core/text.ts';
import { controlPlanes, type MachineSpec } from '../../../spec/types.ts';
import { podsFreed } from '../../lifecycle/free-pods.ts';
import { takeOut } from '../../lifecycle/out-of-service.ts';
import { leaveEtcd, removeNode } from '../../lifecycle/retire.ts';
import { stopApi } from '../../lifecycle/stop-api.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { lastWords } from '../logs.ts';
import type { Model } from '../machines.ts';
import { resetNode } from '../reset-node.ts';
import { demote, wasNode } from './promotion.ts';
import type { Join } from './run-join.ts';

/** Only for a machine that quorate has begun to join. Returns false if it did not respond, and so keeps its files. */
export async function undoJoin(
  ctx: Context,
  tools: Toolbox,
  machine: MachineSpec,
  model: Model,
  isWorkerSoFar = false,
): Promise<boolean> {
  const { name } = machine;
  const observed = await tools.observe(ctx);
  const { facts, member, node } = clusterView(tools.fleet.spec, observed).machine(name);
  if (facts !== undefined && !isJoining(facts)) return true;
  if (!isPresent(observed.etcd) && runsEtcd(tools.fleet.spec, machine))
    throw new QuorateError('ETCD_UNAVAILABLE', `etcd does not respond, so ${name} keeps its member and data`);
  const isPromotion = await wasNode(ctx, tools.fleet.machine(name), facts);
  // A worker keeps its Node and its pods, also if it does not respond.
  const staysNode = isPromotion || isWorkerSoFar;
  if (node?.ready && !staysNode)
    await takeOut(ctx, tools, { machine, what: 'undo the join', drain: { force: true }, mode: 'repair' });
  if (member !== undefined) await tools.checkQuorumGate(ctx, 'undo the join', { machine: name, kind: 'remove' });
  // A kubelet that has never reached the API stops no pods.
  if (node !== undefined && facts?.layout.apiServer !== undefined) await stopApi(ctx, tools, name, 'delete');
  if (member !== undefined) await leaveEtcd(ctx, tools, machine);
  if (isPromotion) await demote(ctx, tools, name, model.facts.layout);
  if (staysNode) return isPromotion;
  const kubeadm = facts?.layout.programs.kubeadm?.path ?? '';
  const layout = { ...model.facts.layout, ...(machine.role === 'control-plane' ? {} : { member: undefined }) };
  if (facts === undefined)
    await tools.run.evidence.obtain(ctx, await podsFreed(ctx, tools, { name, facts, isReplaced: false }, true));
  await removeNode(ctx, tools, name, facts !== undefined);
  if (facts !== undefined) await resetNode(ctx, tools.fleet.machine(name), kubeadm, layout);
  return facts !== undefined;
}

/**
 * Undoes the join of `failed`, and of the control planes that were joining with it: two etcd members fail more often
 * than one. Returns the error to throw.
 */
export async function failJoin(
  ctx: Context,
  tools: Toolbox,
  { machine: failed, model, isPromotion }: Join,
  cause: unknown,
): Promise<QuorateError> {
  const { spec } = tools.fleet;
  const lines = [
    `${failed.name} could not join: ${messageOf(cause)}`,
    ...(await lastWords(ctx, tools.fleet.machine(failed.name))),
  ];
  ctx.emit('warning', { text: `undoing the join of ${failed.name}: ${firstLine(messageOf(cause))}` });
  const isControlPlane = failed.role === 'control-plane';
  const { machines } = await tools.observe(ctx, []);
  const others = controlPlanes(spec).filter(
    ({ name }) => isControlPlane && name !== failed.name && isJoining(machines[name]?.facts),
  );
  for (const machine of [failed, ...others]) {
    const { name } = machine;
    try {
      const isClean = await undoJoin(ctx, tools, machine, model, machine === failed && isPromotion);
      const why = machine === failed ? '' : ' too';
      lines.push(
        isClean
          ? `the join of ${name} was undone${why}`
          : `${name} has left ${isPromotion ? 'etcd' : 'the cluster'}, but does not respond and still has its keys`,
      );
    } catch (error) {
      if (ctx.signal.aborted) throw error;
      lines.push(`the join of ${name} could not be undone: ${messageOf(error)}`);
      const hint = `see what is needed: quorate diagnose; then run quorate up to try again, or quorate reset ${name} to give up`;
      return new QuorateError('JOIN_FAILED', lines.join('\n'), { cause, hint, data: { machine: failed.name } });
    }
  }
  const { voters } = clusterView(spec, await tools.observe(ctx, ['etcd'])).votes;
  if (isControlPlane && voters.length > 0) lines.push(`etcd has ${describeQuorum(voters.length)}`);
  return new QuorateError('JOIN_FAILED', lines.join('\n'), { cause, data: { machine: failed.name } });
}
