// All CoreDNS pods read one ConfigMap, so a Corefile with the user's own text runs first in a pod that gets no queries.
import { readCopies } from '../../cluster/current/copies.ts';
import { addonDigest, addonKey } from '../../cluster/kube/addons.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { lacksNetwork } from '../../cluster/nodes/without-network.ts';
import { readDnsNodes, readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import { podNotReadyReason } from '../../cluster/pods/pod-trouble.ts';
import { deletePod, hasEnded, isReady } from '../../cluster/pods/pods.ts';
import type { Workload } from '../../cluster/pods/stale-pods.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { hideSecrets } from '../../core/secrets/secret-patterns.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { lastLine } from '../../core/text.ts';
import { waitFor } from '../../core/time/wait.ts';
import { corednsObjects, DNS_TRIAL, trialPod } from '../../node/addons/coredns.ts';
import { hasOwnDnsConfig } from '../../node/addons/corefile.ts';
import type { KubeObject } from '../../node/object.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { awaitRollouts } from './cilium/rollout.ts';

const START_DEADLINE_MS = 180_000;
/** The plugin loop ends CoreDNS only after it has become ready. */
const GOOD_LOOKUPS = 3;
const BAD_LOOKUPS = 10;
const HINT = 'correct dns.extraPlugins or dns.extraServers in cluster.yaml; then: quorate up';

const isWorkload = ({ kind }: KubeObject): boolean => kind === 'Deployment' || kind === 'DaemonSet';
const isConfig = ({ kind }: KubeObject): boolean => kind === 'ConfigMap';
const isPermission = ({ kind }: KubeObject): boolean => /^(ServiceAccount|ClusterRole)/.test(kind);

/** `apply`: the steps that apply CoreDNS's objects. A new version of CoreDNS is tried too. */
export function withDnsTrial(spec: ClusterSpec, { kube }: Observed, apply: readonly Step[]): readonly Step[] {
  const lane = apply[0]?.lane;
  const objects = corednsObjects(spec);
  const appliedOf = (object: KubeObject) => kube?.addons[addonKey(object)];
  // Without permissions or a pod network no CoreDNS can run, so there is none to protect.
  const canRun = objects.filter(isPermission).every(appliedOf) && kube?.nodes.some((node) => !lacksNetwork(node));
  if (lane === undefined || kube === undefined || !canRun) return apply;
  const stale = objects.filter((object) => appliedOf(object) !== addonDigest(object));
  const trial: Step = {
    id: 'dns-trial',
    lane,
    title: 'try the configuration of CoreDNS in a separate pod',
    why: 'a mistake in it would stop DNS',
    run: tryCoreDns,
  };
  const workloads = objects.filter(isWorkload).map(({ kind, metadata }) => ({ kind, ...metadata }) as Workload);
  const rollout: Step = {
    id: 'dns-rollout',
    lane,
    title: 'wait until the pods of CoreDNS have restarted',
    why: 'their configuration changes',
    isImplied: 'follow-up',
    run: (ctx, tools) => awaitRollouts(ctx, tools, workloads, 'find the cause: quorate diagnose'),
  };
  // The pod of a node that is down holds a rollout up.
  const isRolled = stale.some((one) => isConfig(one) && appliedOf(one)) && kube.nodes.every(({ ready }) => ready);
  const isTried = hasOwnDnsConfig(spec) && stale.some((one) => isConfig(one) || isWorkload(one));
  return [...(isTried ? [trial] : []), ...apply, ...(isRolled ? [rollout] : [])];
}

/** Throws CONFIG_REJECTED, WAIT_TIMED_OUT. */
export async function tryCoreDns(ctx: Context, tools: Toolbox): Promise<void> {
  const node = await chooseNode(ctx, tools);
  const kube = await tools.kube(ctx);
  await kube.deleteAll('delete earlier trial pods of CoreDNS', 'Pod', DNS_TRIAL);
  const pod = await kube.create('create a trial pod of CoreDNS', 'Pod', trialPod(tools.fleet.spec, node) as V1Pod);
  try {
    await awaitLookups(ctx, tools, node, pod.metadata?.name ?? '');
  } finally {
    // A pod that stays ends at its deadline, and the next trial deletes it.
    await deletePod(kube, pod).catch(() => {});
  }
}

/** A node that runs CoreDNS has a working pod network. */
async function chooseNode(ctx: Context, tools: Toolbox): Promise<string> {
  let chosen: string | undefined;
  const condition = 'a node can run the trial pod of CoreDNS';
  await waitFor(ctx, { condition, deadlineMs: START_DEADLINE_MS, intervalMs: 2_000 }, async () => {
    const kube = await tools.kube(ctx);
    const [nodes, withDns, { machines }] = await Promise.all([
      readNodes(kube),
      readDnsNodes(kube),
      tools.observe(ctx, []),
    ]);
    const usable = nodes.filter(({ name, ready, pressures }) => ready && !pressures?.length && machines[name]?.facts);
    chosen = (usable.find(({ name }) => withDns.includes(name)) ?? usable[0])?.name;
    return chosen !== undefined || 'no reachable node is Ready and free of pressure';
  });
  return chosen ?? '';
}

async function awaitLookups(ctx: Context, tools: Toolbox, node: string, name: string): Promise<void> {
  const { dnsDomain, apiServiceIP } = tools.fleet.spec.networking;
  const service = `kubernetes.default.svc.${dnsDomain}`;
  const rejected = (why: string, hint = HINT) => {
    const text = escapeControlCharacters(ctx.redactor.redact(hideSecrets(why)));
    return new QuorateError('CONFIG_REJECTED', `${text}\nthe cluster's DNS keeps its configuration`, { hint });
  };
  let [good, bad] = [0, 0];
  const wait = {
    condition: `the trial pod of CoreDNS on ${node} resolves ${service}`,
    deadlineMs: START_DEADLINE_MS,
    intervalMs: 1_000,
    isFinal: (error: unknown) => hasCode(error, 'CONFIG_REJECTED'),
  };
  await waitFor(ctx, wait, async () => {
    const kube = await tools.kube(ctx);
    const pod = await kube.get('Pod', { namespace: DNS_TRIAL.namespace, name });
    const exit = pod.status?.containerStatuses?.[0]?.state?.terminated;
    if (exit)
      throw rejected(`CoreDNS exits with the new configuration: ${lastLine(exit.message ?? exit.reason ?? '')}`);
    if (hasEnded(pod))
      throw rejected(`${node} does not run the trial pod: ${pod.status?.message}`, 'find the cause: quorate diagnose');
    const [uid = '', address] = [pod.metadata?.uid, pod.status?.podIP];
    if (!isReady(pod) || address === undefined) return podNotReadyReason(kube, pod);
    const request = { families: [], names: [service], dnsPods: [{ uid, name, node, address }] };
    const { records, errors } = await readCopies(ctx, tools.fleet.machine(node), request);
    const [answer] = records[uid] ?? [];
    if (answer === undefined) return errors.join('; ');
    if (answer.split(',').includes(apiServiceIP)) return ++good >= GOOD_LOOKUPS || 'it has only just started';
    if (++bad < BAD_LOOKUPS) return `the response is: ${answer}`;
    throw rejected(`with the new configuration, CoreDNS does not resolve ${service} to ${apiServiceIP}: ${answer}`);
  }).catch((error: unknown) => {
    throw hasCode(error, 'WAIT_TIMED_OUT') ? rejected(messageOf(error)) : error;
  });
}
