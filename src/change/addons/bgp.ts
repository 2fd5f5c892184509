// What BGP needs besides MetalLB's objects: its password, and a session before an old announcement goes.
import { bgpPasswordPath, readBgpPassword } from '../../cluster/addons/metallb/password.ts';
import { hasSession, readSessions } from '../../cluster/addons/metallb/sessions.ts';
import { MANAGED_BY } from '../../cluster/kube/addons.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { ObjectName } from '../../node/addons/addon.ts';
import { peersOf, RECONNECT_MS } from '../../node/addons/metallb/bgp.ts';
import { BGP_SECRET, METALLB_NAMESPACE, metallb } from '../../node/addons/metallb/metallb.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

const NEW_PASSWORD = 'all BGP sessions restart, and Services are unreachable until the routers have the same password';

/** Adds the password to the steps of MetalLB's objects. Throws CREDENTIALS_UNREADABLE. */
export function withBgpPassword(spec: ClusterSpec, observed: Observed, steps: readonly Step[]): readonly Step[] {
  const path = bgpPasswordPath(spec);
  const { state = 'missing', problem } = observed.bgpPassword ?? {};
  if (path === undefined || state === 'current' || state === 'kept') return steps;
  if (problem !== undefined) {
    const hint = 'write the password into the first line of that file, or change services.bgp.passwordFile';
    throw new QuorateError('CREDENTIALS_UNREADABLE', problem, { hint, data: { file: path } });
  }
  const step: Step = {
    id: 'bgp-password',
    lane: metallb.step.lane,
    title: `store the BGP password from ${spec.services?.bgp?.passwordFile}`,
    why: state === 'missing' ? 'not present yet' : 'the cluster has another password',
    ...(state === 'differs' && { explain: async () => [{ warning: NEW_PASSWORD }] }),
    run: (ctx, tools) => storePassword(ctx, tools, path),
  };
  // Speakers reject a peer whose Secret is missing, but the Secret needs its namespace.
  const hasNamespace = observed.kube?.addons[`Namespace//${METALLB_NAMESPACE}`] !== undefined;
  return hasNamespace ? [step, ...steps] : [...steps, step];
}

async function storePassword(ctx: Context, tools: Toolbox, path: string): Promise<void> {
  const secret = {
    ...BGP_SECRET,
    metadata: { ...BGP_SECRET.metadata, labels: MANAGED_BY },
    data: { password: await readBgpPassword(ctx, path) },
  };
  await applyObject(await tools.kube(ctx), secret);
}

/** ARP or a removed peer keeps serving until a peer of cluster.yaml has a session. Throws WAIT_TIMED_OUT. */
export async function awaitBgpTakeover(ctx: Context, tools: Toolbox, retired: readonly ObjectName[]): Promise<void> {
  const { fleet } = tools;
  const bgp = fleet.spec.services?.bgp;
  if (bgp === undefined || !retired.some(({ kind }) => kind === 'L2Advertisement' || kind === 'BGPPeer')) return;
  const condition = 'a BGP session can replace the previous announcements';
  await waitFor(ctx, { condition, deadlineMs: RECONNECT_MS, intervalMs: 2_000 }, async () => {
    for (const { name, ready, labels } of await readNodes(await tools.kube(ctx))) {
      const peers = peersOf(fleet.spec, labels).map(({ address }) => address);
      if (ready && hasSession(await readSessions(ctx, fleet, name), peers)) return true;
    }
    return `no node has a session with ${bgp.peers.map(({ address }) => address).join(' or ')}`;
  });
}
