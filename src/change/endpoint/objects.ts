import {
  type ApiUser,
  HOST_VARIABLE,
  MOVING_ANNOTATION,
  PORT_VARIABLE,
  SERVER_LINE,
} from '../../cluster/addons/api-users.ts';
import { addonKey } from '../../cluster/kube/addons.ts';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { strategicPatch } from '../../cluster/kube/resources.ts';
import type { Observed } from '../../cluster/observed.ts';
import { rolloutProblem } from '../../cluster/pods/stale-pods.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { awaitRollouts } from '../addons/cilium/rollout.ts';
import { checkConnected } from '../load-balancers/api-connections.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isNodeBalancerEnding, nameOf, oldAddresses, seenMachines, someOf } from './addresses.ts';
import { verifyOrRollBack } from './rollback.ts';

/** What `kubectl rollout restart` sets. */
const RESTART_ANNOTATION = 'kubectl.kubernetes.io/restartedAt';
const CONNECT_DEADLINE_MS = 60_000;

/** Helm or another manager would undo a change, so those objects are left to the owner. */
export function objectSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const old = oldAddresses(spec, observed);
  const targetOf = (user: ApiUser): string => {
    if (spec.loadBalancer.nodeLocal && isNodeAddon(observed, user)) return NODE_BALANCER.authority;
    const isOld = old.includes(user.address) || isNodeBalancerEnding(spec, user.address);
    return isOld ? spec.endpoint.authority : user.address;
  };
  const users = (observed.kube?.apiUsers ?? []).filter(
    (user) => user.manager === undefined && (user.moving !== undefined || targetOf(user) !== user.address),
  );
  return users.map((user) => {
    const to = targetOf(user);
    const isOld = to !== user.address;
    const restarts =
      user.readers.length === 0 ? '' : `, restart the pods of ${someOf(user.readers.map(({ name }) => name))}`;
    return {
      id: `${user.kind}/${user.namespace}/${user.name}`,
      lane: SERIAL_LANE,
      title: `point ${nameOf(user)} to ${to}${restarts}`,
      why: isOld ? `it has ${user.address}` : 'its pods may not have restarted yet',
      ...(restarts === '' ? {} : { replacesPods: true as const }),
      run: (ctx, tools) => move(ctx, tools, observed, user, to),
    };
  });
}

/** Pods of the user's own pod network may be outside the host's network, and cluster-info is for new nodes. */
function isNodeAddon({ kube }: Observed, { kind, namespace, name, readers }: ApiUser): boolean {
  return readers.length > 0 && kube?.addons[addonKey({ kind, metadata: { namespace, name } })] !== undefined;
}

async function move(ctx: Context, tools: Toolbox, observed: Observed, user: ApiUser, to: string): Promise<void> {
  if (user.readers.length === 0) return setAddress(await tools.kube(ctx), user, to, null);
  const now = () => new Date().toISOString();
  const from = user.moving?.from ?? user.address;
  // The same time again restarts nothing, so a resumed run only waits.
  const since = user.address === to && user.moving ? user.moving.since : now();
  const point = async (address: string, time: string) => {
    const kube = await tools.kube(ctx);
    await setAddress(kube, user, address, `${from} ${time}`);
    for (const reader of user.kind === 'ConfigMap' ? user.readers : []) await patch(kube, reader, restartAt(time));
  };
  const finish = async () =>
    patch(await tools.kube(ctx), user, { metadata: { annotations: { [MOVING_ANNOTATION]: null } } });
  await point(to, since);
  const stall = await whyStalled(await tools.kube(ctx), observed, user);
  if (stall !== undefined)
    return ctx.emit('warning', { text: `${nameOf(user)} has ${to}, but ${stall}`, isLeftUndone: true });
  const hint = `read why its pods fail: quorate kubectl -n ${user.namespace} get events`;
  await verifyOrRollBack(
    ctx,
    { what: nameOf(user), hint },
    async () => {
      await awaitRollouts(ctx, tools, user.readers, hint);
      if (user.name === 'kube-proxy') await awaitProxies(ctx, tools, observed, to);
    },
    () => point(from, now()).then(finish),
  );
  await finish();
}

function restartAt(time: string): Readonly<Record<string, object>> {
  return { spec: { template: { metadata: { annotations: { [RESTART_ANNOTATION]: time } } } } };
}

/** For an endpoint that has gone: kube-proxy reads its ConfigMap only when it starts. Does not wait for the rollout. */
export async function restartKubeProxy(spec: ClusterSpec, kube: KubeClient): Promise<void> {
  if (spec.loadBalancer.nodeLocal) return;
  const proxy: Named = { kind: 'DaemonSet', namespace: 'kube-system', name: 'kube-proxy' };
  await unlessMissing(patch(kube, proxy, restartAt(new Date().toISOString())));
}

/** A rollout that cannot finish stays marked, so that the old address counts as used and the next run checks again. */
async function whyStalled(kube: KubeClient, observed: Observed, { readers }: ApiUser): Promise<string | undefined> {
  // A node that only lacks its pod network is not Ready either, but its kubelet replaces pods.
  const lost = (observed.kube?.nodes ?? []).flatMap(({ name, ready }) =>
    ready || observed.machines[name]?.facts?.units['kubelet.service']?.active ? [] : [name],
  );
  for (const reader of readers.filter(({ kind }) => kind === 'DaemonSet')) {
    if (lost.length > 0) return `its pods restart only once these nodes are back: ${someOf(lost)}`;
    const isManual =
      reader.kind !== 'Deployment' && (await kube.get(reader.kind, reader)).spec?.updateStrategy?.type === 'OnDelete';
    if (isManual && (await rolloutProblem(kube, reader)) !== undefined)
      return `${nameOf(reader)} has the strategy OnDelete: delete its pods, then run quorate up`;
  }
  return undefined;
}

/** kube-proxy has no readiness probe, so only its connection shows that it works. */
async function awaitProxies(ctx: Context, { fleet }: Toolbox, observed: Observed, address: string): Promise<void> {
  for (const { machine, facts } of seenMachines(observed, fleet.spec.machines)) {
    if (facts.startedMs?.['kube-proxy'] === undefined) continue;
    const condition = `kube-proxy on ${machine.name} uses ${address}`;
    await waitFor(ctx, { condition, deadlineMs: CONNECT_DEADLINE_MS, intervalMs: 1_000 }, () =>
      checkConnected(ctx, fleet.machine(machine.name), 'kube-proxy', address),
    );
  }
}

type Named = Pick<ApiUser, 'kind' | 'namespace' | 'name'>;

/** A strategic merge patch. */
export async function patch(kube: KubeClient, object: Named, fields: Readonly<Record<string, object>>): Promise<void> {
  await kube.patch(`change ${nameOf(object)}`, object.kind, object, strategicPatch(fields));
}

/** One request changes the address and the mark. */
async function setAddress(kube: KubeClient, user: ApiUser, address: string, mark: string | null): Promise<void> {
  const { host, port } = splitEndpoint(address);
  const variables = { [HOST_VARIABLE]: host, [PORT_VARIABLE]: String(port) };
  const metadata = { annotations: { [MOVING_ANNOTATION]: mark } };
  if (user.kind === 'ConfigMap') {
    const { data = {} } = await kube.get('ConfigMap', user);
    const kubeconfigs = Object.entries(data)
      .filter(([key]) => key.startsWith('kubeconfig'))
      .map(([key, text]) => [key, text.replace(SERVER_LINE, `$1https://${address}`)]);
    return patch(kube, user, { metadata, data: data[HOST_VARIABLE] ? variables : Object.fromEntries(kubeconfigs) });
  }
  const pod = (await kube.get(user.kind, user)).spec?.template.spec;
  const changed = (['initContainers', 'containers'] as const).flatMap((field) => {
    const all = pod?.[field] ?? [];
    const holders = all.filter(({ env }) => env?.some(({ name, value }) => name === HOST_VARIABLE && value));
    const env = Object.entries(variables).map(([name, value]) => ({ name, value }));
    return holders.length === 0 ? [] : [[field, holders.map(({ name }) => ({ name, env }))]];
  });
  await patch(kube, user, { metadata, spec: { template: { spec: Object.fromEntries(changed) } } });
}
