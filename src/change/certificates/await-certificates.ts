// Waits until new certificates are in use: ports present them, and programs that read theirs only once have
// restarted.

import { readServingFacts } from '../../cluster/certificates/served.ts';
import type { Context } from '../../core/context.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { libraryCall, runScript } from '../../node/scripts/script.ts';
import type { ExpectedCertificate } from '../../pki/expected.ts';
import { servedPort } from '../../pki/inventory.ts';
import { apiServerTarget, NEEDS_RESTART_TO_RELOAD, type ServingPort, servingPorts } from '../../pki/serving.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/**
 * API servers check their files once a minute at the latest, etcd at each handshake. The kubelet restarts a program
 * after up to 40 s.
 */
const RELOAD_DEADLINE_MS = 150_000;
const RECONNECT_SCRIPT = libraryCall('kubelet-connections', 'reconnect_to_kubelets');

/**
 * `onUnresponsive`: whether to wait for ports that do not respond. 'let be' skips them, as when all certificates have
 * expired. Throws WAIT_TIMED_OUT.
 */
export async function awaitReloaded(
  ctx: Context,
  tools: Toolbox,
  spec: ClusterSpec,
  machine: MachineSpec,
  leaves: readonly Pick<ExpectedCertificate, 'path'>[],
  onUnresponsive: 'let be' | 'wait' = 'let be',
  served: readonly ServingPort[] = servingPorts(spec, machine),
): Promise<void> {
  const written = new Set(leaves.map(({ path }) => path));
  const ports = served.filter(({ path }) => path !== undefined && written.has(path));
  const programs = Object.entries(NEEDS_RESTART_TO_RELOAD).filter(([, path]) => written.has(path));
  const remote = tools.fleet.machine(machine.name);
  await reconnectToKubelets(ctx, remote, machine.name, leaves, served);
  if (ports.length + programs.length === 0) return;
  const onDisk = await readCertificates(ctx, remote, ports);
  const condition = `the components on ${machine.name} use their new certificates`;
  await waitFor(ctx, { condition, deadlineMs: RELOAD_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const seen = await readServingFacts(ctx, remote, ports);
    const behind = ports.flatMap((port) => {
      const { state } = servedPort(port, seen.presented[port.target], onDisk);
      if (state === 'silent') return onUnresponsive === 'wait' ? [`${port.name} does not answer`] : [];
      return state === 'same' ? [] : [`${port.name} still presents the old certificate`];
    });
    const old = programs.flatMap(([name]) => {
      if (seen.programs[name] === 'stale') return [`${name} still uses the old certificate`];
      return seen.programs[name] === undefined && onUnresponsive === 'wait' ? [`${name} is not running`] : [];
    });
    return [...behind, ...old].join(', ') || true;
  });
}

async function reconnectToKubelets(
  ctx: Context,
  remote: Machine,
  node: string,
  leaves: readonly Pick<ExpectedCertificate, 'path'>[],
  served: readonly ServingPort[],
): Promise<void> {
  const client = leaves.find(({ path }) => path.endsWith('/apiserver-kubelet-client.crt'));
  const server = apiServerTarget(served);
  if (client === undefined || server === undefined) return;
  await runScript(ctx, remote, RECONNECT_SCRIPT, [client.path, server, node]);
}

async function readCertificates(
  ctx: Context,
  remote: Machine,
  ports: readonly { readonly path?: string }[],
): Promise<Record<string, string>> {
  const paths = ports.flatMap(({ path }) => path ?? []);
  const entries = paths.map(async (path) => [path, Buffer.from((await remote.readFile(ctx, path)) ?? '').toString()]);
  return Object.fromEntries(await Promise.all(entries));
}
