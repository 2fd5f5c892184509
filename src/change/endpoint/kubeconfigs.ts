// Points the kubeconfigs on machines away from old addresses.

import { addressOfUrl } from '../../cluster/addons/api-users.ts';
import { readNodeHeartbeat } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { apiPortOf } from '../../node/facts/layout.ts';
import { runScript } from '../../node/scripts/script.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { checkConnected } from '../load-balancers/api-connections.ts';
import { signalProgram } from '../machine/processes.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import {
  apiServerAddresses,
  isJoined,
  isNodeBalancerEnding,
  type Kubeconfig,
  type KubeconfigReader,
  kubeconfigsOf,
  oldAddresses,
  type SeenMachine,
  seenMachines,
} from './addresses.ts';
import { clearPending, markPending } from './marks.ts';
import { verifyOrRollBack } from './rollback.ts';
import setServerScript from './set-server.sh';

/** A kubelet renews its Lease as it starts, and restarts a static pod after up to 40 s. */
const RESTART_DEADLINE_MS = 120_000;
/** A tenth of the machines change at the same time. No pod is disturbed. */
const SHARE = 10;

export function kubeconfigSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const old = oldAddresses(spec, observed);
  const nodes = seenMachines(observed, spec.machines).filter(({ machine }) => isJoined(observed, machine));
  const work = nodes.map((seen) => stepsOf(spec, observed, seen, old)).filter((steps) => steps.length > 0);
  const lanes = Math.max(1, Math.floor(work.length / SHARE));
  return work.flatMap((steps, index) => steps.map((step) => ({ ...step, lane: `batch-${index % lanes}` })));
}

function stepsOf(
  spec: ClusterSpec,
  observed: Observed,
  seen: SeenMachine,
  old: readonly string[],
): Omit<Step, 'lane'>[] {
  const { machine, facts } = seen;
  const own = apiServerAddresses(observed, machine);
  const { apiServer } = facts.layout;
  const local = apiServer && `https://${hostPort(apiServer.bindAddress ?? machine.address, apiPortOf(facts.layout))}`;
  return kubeconfigsOf(facts).flatMap((file) => {
    const { path, url, reader, movingFrom } = file;
    const address = addressOfUrl(url) ?? '';
    const isNodeLocal = reader === 'kubelet' && spec.loadBalancer.nodeLocal;
    const isOld = isNodeLocal
      ? url !== NODE_BALANCER.url
      : isNodeBalancerEnding(spec, address) ||
        (old.includes(address) && (reader === undefined || !own.includes(address)));
    if (!isOld && movingFrom === undefined) return [];
    // A control plane's components use its own API server, which has their version during an upgrade.
    const direct = reader !== undefined && local !== undefined ? local : spec.endpoint.url;
    const to = !isOld ? url : isNodeLocal ? NODE_BALANCER.url : direct;
    const about = { id: `${machine.name}/${reader ?? path.split('/').at(-1)}`, machine: machine.name };
    return {
      ...about,
      title: `point ${path} to ${to}${reader === undefined ? '' : `, restart ${reader}`}`,
      why: isOld ? `it has ${url}` : 'the last run was interrupted',
      run: (ctx: Context, tools: Toolbox) =>
        reader === undefined
          ? setServer(ctx, tools.fleet.machine(machine.name), path, url, to)
          : moveReader(ctx, tools, seen, { ...file, reader }, to),
    };
  });
}

async function setServer(ctx: Context, machine: Machine, path: string, from: string, to: string): Promise<void> {
  await runScript(ctx, machine, setServerScript, [path, from, to]);
}

async function moveReader(
  ctx: Context,
  tools: Toolbox,
  { machine: { name }, facts }: SeenMachine,
  { path, url, reader, movingFrom = url }: Kubeconfig & { readonly reader: KubeconfigReader },
  to: string,
): Promise<void> {
  const machine = tools.fleet.machine(name);
  const unit = facts.layout.components.kubelet?.unit ?? 'kubelet.service';
  const restart = () =>
    reader === 'kubelet'
      ? machine.exec(ctx, ['systemctl', 'restart', unit])
      : signalProgram(ctx, machine, 'TERM', reader);
  await markPending(ctx, machine, reader, movingFrom);
  await setServer(ctx, machine, path, url, to);
  const read =
    reader === 'kubelet'
      ? `machine exec ${name} -- journalctl -u ${unit} -n 50`
      : `kubectl -n kube-system logs ${reader}-${name}`;
  await verifyOrRollBack(
    ctx,
    { what: `${path} on ${name}`, hint: `check firewalls and NO_PROXY on ${name}, and read the log: quorate ${read}` },
    async () => {
      await restart();
      // A Lease has the time of the node's own clock.
      const sinceMs = Number((await machine.exec(ctx, ['date', '+%s%N'])).stdout) / 1e6;
      const condition = `${reader} on ${name} works with ${to}`;
      await waitFor(ctx, { condition, deadlineMs: RESTART_DEADLINE_MS, intervalMs: 500 }, async () =>
        reader === 'kubelet'
          ? (await readNodeHeartbeat(await tools.kube(ctx), name)) > sinceMs || 'it has not renewed its Lease'
          : checkConnected(ctx, machine, reader, addressOfUrl(to) ?? ''),
      );
    },
    async () => {
      await setServer(ctx, machine, path, to, movingFrom);
      await restart();
      await clearPending(ctx, machine, reader);
    },
  );
  await clearPending(ctx, machine, reader);
}
