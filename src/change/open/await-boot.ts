// After a power cut, hosts accept logins long before their cluster runs. A plan from that moment would repair what is
// only starting, on all control planes at once.

import { clocksOf } from '../../cluster/machines/clocks.ts';
import type { Observation } from '../../cluster/observed.ts';
import { findMove, swappedHosts } from '../../cluster/view/moved-hosts.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { waitFor } from '../../core/time/wait.ts';
import { API_SERVER_MANIFEST, FORMED_PATH } from '../../node/paths.ts';
import { KUBELET_CONF_PATH } from '../../pki/names.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec } from '../../spec/types.ts';

/** Counted from the boot. What does not run by then needs a repair. */
const BOOT_MS = 180_000;

type Needs = 'etcd' | 'cluster';

/** Observes until a cluster that has just booted runs, or has had its time. Throws only ABORTED. */
export async function observeAfterBoot(
  ctx: Context,
  spec: ClusterSpec,
  needs: Needs,
  read: () => Promise<Observation>,
): Promise<Observation> {
  let observed = await read();
  if (whyBooting(spec, observed, needs) === undefined) return observed;
  const wait = { condition: 'the cluster runs after its boot', deadlineMs: BOOT_MS, intervalMs: 2_000 };
  await waitFor(ctx, wait, async () => {
    observed = await read();
    return whyBooting(spec, observed, needs) ?? true;
  }).catch((error: unknown) => {
    if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
  });
  return observed;
}

/** What has yet to start, if most etcd members have just booted. Pure. */
export function whyBooting(spec: ClusterSpec, observed: Observation, needs: Needs): string | undefined {
  const members = etcdMachines(spec);
  const booted = members.filter(
    (one) => hasJustBooted(observed, one) && observed.machines[one.name]?.facts?.hasEtcdData,
  );
  if (booted.length <= members.length / 2) return undefined;
  // Hosts at new addresses do not start by themselves.
  if (findMove(spec, observed) !== undefined || swappedHosts(spec, observed).length > 0) return undefined;
  const view = clusterView(spec, observed);
  if (view.leader === undefined) return 'etcd has no leader';
  const late = booted.find(({ name }) => !view.machine(name).member?.isUp);
  if (late !== undefined) return `etcd on ${late.name} does not respond`;
  if (needs === 'etcd') return undefined;
  return spec.machines.flatMap((machine) => whyMachineBoots(spec, observed, machine) ?? [])[0];
}

/** True if the machine belonged to the cluster before its recent boot, and starts its part by itself. */
function hasJustBooted({ machines, takenAtMs }: Observation, { name }: MachineSpec): boolean {
  const facts = machines[name]?.facts;
  const bootMs = facts?.startedMs?.init;
  if (facts === undefined || bootMs === undefined) return false;
  const wasMember = [FORMED_PATH, KUBELET_CONF_PATH].some((path) => (facts.files[path]?.mtimeMs ?? bootMs) < bootMs);
  const isEnabled = ['kubelet.service', 'etcd.service'].some((unit) => facts.units[unit]?.enabled);
  // takenAtMs is the cluster's time, but the skew is measured against this host.
  const machineNowMs = takenAtMs - clocksOf({ machines }).offsetMs + facts.clockSkewMs;
  return wasMember && isEnabled && machineNowMs - bootMs < scaled(BOOT_MS);
}

function whyMachineBoots(spec: ClusterSpec, observed: Observation, machine: MachineSpec): string | undefined {
  const { name } = machine;
  const { state, facts, node } = clusterView(spec, observed).machine(name);
  if (state === 'unreachable') return `${name} is unreachable`;
  if (facts === undefined || !hasJustBooted(observed, machine)) return undefined;
  if (machine.role === 'control-plane') {
    // An interrupted change has removed the manifest, and only its next run writes it again.
    if (facts.files[API_SERVER_MANIFEST] === undefined) return undefined;
    const isReady = observed.apiServers.some((server) => server.machine === name && server.ready);
    if (!isReady) return `the API server on ${name} is not ready`;
  }
  if (node === undefined || (node.ready && node.bootId === facts.bootId)) return undefined;
  return `node ${name} has not been Ready since its boot`;
}
