// The stages of one machine's join. Each finds out what an interrupted run has done already.

import { readEtcd } from '../../../cluster/etcd/etcdctl.ts';
import { isMemberAt } from '../../../cluster/etcd/members.ts';
import { hasBackends } from '../../../cluster/failover/owners-endpoint.ts';
import { unlessMissing } from '../../../cluster/kube/client.ts';
import { lacksNetwork } from '../../../cluster/nodes/without-network.ts';
import { readNodes } from '../../../cluster/observe/read-kube.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { isJoining, isMember } from '../../../cluster/view/kubeadm-joins.ts';
import { clusterView, runsEtcd } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { JOINING_PATH } from '../../../node/paths.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { isOurs } from '../../../spec/owners.ts';
import { controlPlanes } from '../../../spec/types.ts';
import { awaitHealthyEtcd } from '../../etcd/healthy-member.ts';
import { waitUntilHealthy } from '../../machine/await-node.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { awaitKubeadm, KUBELET_DIR } from '../host.ts';
import addHostsLineScript from './add-hosts-line.sh';
import { copyFiles, hostsLine, markJoining, planFiles } from './join-files.ts';
import { verifyBackend } from './owners-balancer.ts';
import { awaitOwnersPods, copyOwnersPods } from './owners-pods.ts';
import { openForWorkloads } from './promotion.ts';
import { type Join, type JoinPhase, missingImages, runJoin, warnOfChecks } from './run-join.ts';
import { approveNewKubelet } from './serving-request.ts';
import { undoJoin } from './undo-join.ts';

/** Adds nothing to the cluster. A control plane ends with a kubelet that can run etcd. */
export async function prepareHost(ctx: Context, tools: Toolbox, join: Join): Promise<void> {
  const { fleet } = tools;
  const { machine, model, isPromotion } = join;
  const host = fleet.machine(machine.name);
  await awaitKubeadm(ctx, host);
  const { facts, member, node } = clusterView(fleet.spec, await tools.observe(ctx)).machine(machine.name);
  // A voter counts toward the quorum, so its join can only go on.
  if ((node !== undefined && !isPromotion) || (member !== undefined && !member.isLearner)) return;
  if (isJoining(facts) && !isPromotion) await undoJoin(ctx, tools, machine, model);
  const line = await hostsLine(ctx, host, fleet.machine(model.machine.name), fleet.spec.endpoint.host);
  if (line !== undefined) await runScript(ctx, host, addHostsLineScript, [line]);
  const files = await planFiles(ctx, fleet, machine, model);
  for (const path of files.kept)
    ctx.emit('warning', { text: `${host.name} keeps its ${path}, which differs from that of ${model.machine.name}` });
  // A second mark would take the keys of an interrupted run for the host's own.
  if (!isPromotion || !isJoining(facts)) await markJoining(ctx, host, model.facts.layout, isPromotion);
  await copyFiles(ctx, host, files);
  const forPlane: JoinPhase[] = ['control-plane-prepare/certs', 'control-plane-prepare/kubeconfig'];
  if (!isPromotion) forPlane.push('kubelet-start');
  const output = await runJoin(ctx, tools, join, ['preflight', ...(machine.role === 'control-plane' ? forPlane : [])]);
  warnOfChecks(ctx, host.name, output);
  const missing = missingImages(output);
  if (missing.length > 0) throw new QuorateError('KUBEADM_UNFIT', `it neither has nor can pull ${missing.join(', ')}`);
}

/** kubeadm adds a learner, and promotes it once it has caught up. */
export async function joinEtcd(ctx: Context, tools: Toolbox, join: Join): Promise<void> {
  const hasVote = async () => {
    // Observing the whole cluster would lengthen the time with two members.
    const { members } = await readEtcd(ctx, [tools.fleet.machine(join.model.machine.name)]).catch(() =>
      awaitHealthyEtcd(ctx, tools, join.machine),
    );
    return members.some((member) => isMemberAt(member, join.machine.address) && !member.isLearner);
  };
  if (await hasVote()) return;
  await runJoin(ctx, tools, join, ['etcd-join']);
  if (!(await hasVote())) throw new QuorateError('ETCD_LEARNER_STUCK', 'kubeadm has not made it a voting etcd member');
}

/** Starts the control plane's pods, if it is one, and registers the node. */
export async function startNode(ctx: Context, tools: Toolbox, join: Join): Promise<void> {
  const { machine, model } = join;
  const { name } = machine;
  const host = tools.fleet.machine(name);
  const isControlPlane = machine.role === 'control-plane';
  if (isControlPlane) {
    await runJoin(ctx, tools, join, ['control-plane-prepare/control-plane']);
    // Its kubelet asks its own API server for a certificate.
    await waitUntilHealthy(ctx, tools, { machine: name, pods: {} });
  }
  const certificate = `${model.facts.layout.node?.rootDir ?? KUBELET_DIR}/pki/kubelet-client-current.pem`;
  const hasCertificate = (await host.exec(ctx, ['test', '-s', certificate], { allowFailure: true })).exitCode === 0;
  // A control plane's kubelet starts again, because its first token has been revoked.
  const kubelet: JoinPhase[] = [...(hasCertificate ? [] : ['kubelet-start' as const]), 'kubelet-wait-bootstrap'];
  await runJoin(ctx, tools, join, [...(join.isPromotion ? [] : kubelet), 'control-plane-join']);
  if (machine.takesWorkloads) await openForWorkloads(ctx, tools, name);
  const pods = [
    'kube-apiserver',
    'kube-controller-manager',
    'kube-scheduler',
    ...(runsEtcd(tools.fleet.spec, machine) ? ['etcd'] : []),
  ];
  const digests = Object.fromEntries(pods.map((pod) => [pod, '']));
  await waitUntilHealthy(ctx, tools, {
    machine: name,
    kubelet: join.kubelet,
    pods: isControlPlane ? digests : undefined,
  });
}

/** From here on the machine is an ordinary node, and no failure undoes its join. */
export async function finishJoins(
  ctx: Context,
  tools: Toolbox,
  observed: Observed,
  joins: readonly Join[],
): Promise<void> {
  const { fleet } = tools;
  const planes = joins.filter(({ machine }) => machine.role === 'control-plane');
  const balanced = isOurs(fleet.spec, 'balancer') || !hasBackends(fleet.spec, observed) ? [] : planes;
  for (const join of planes) await copyOwnersPods(ctx, fleet, join);
  if (joins.some(({ isPromotion }) => isPromotion))
    for (const { name } of controlPlanes(fleet.spec)) await unlessMissing(openForWorkloads(ctx, tools, name));
  await Promise.all(joins.map(({ machine }) => fleet.machine(machine.name).exec(ctx, ['rm', '-f', JOINING_PATH])));
  const approver = controlPlanes(fleet.spec).find(({ name }) => isMember(observed, name));
  for (const { machine, model, isPromotion } of joins)
    if (!isPromotion) await approveNewKubelet(ctx, tools, machine, (approver ?? model.machine).name);
  const copied = planes.flatMap(({ machine, pods }) => (pods?.length ? machine.name : []));
  if (copied.length > 0) await awaitOwnersPods(ctx, tools, copied);
  await Promise.all(balanced.map(({ machine, model }) => verifyBackend(ctx, fleet, machine, model)));
  const nodes = await readNodes(await tools.kube(ctx));
  for (const { machine } of joins) {
    const node = findByName(nodes, machine.name);
    if (node && lacksNetwork(node))
      ctx.emit('warning', { text: `${node.name} is NotReady until the pod network has started on it` });
  }
}
