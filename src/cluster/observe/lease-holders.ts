import type { Context } from '../../core/context.ts';
import { ifPresent } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { COMPONENT_LEASES } from '../kube/elections.ts';
import type { Observation } from '../observed.ts';
import type { KubeState } from '../observed-kube.ts';

/** By machine, as an observation has them. */
export type HostNames = Readonly<Record<string, { readonly facts?: { readonly hostname?: string } }>>;

/** Empty unless every control plane responds: one that does not may share its host name. Throws only ABORTED. */
export async function readHostNames(ctx: Context, { provider, controlPlanes: planes }: Fleet): Promise<HostNames> {
  // Local machines have their own name.
  if (provider !== undefined) return {};
  const read = planes.map(async (plane) => {
    const { stdout } = await plane.exec(ctx, ['cat', '/proc/sys/kernel/hostname']);
    return [plane.name, { facts: { hostname: stdout.trim() } }] as const;
  });
  const entries = await Promise.all(read).catch(() => []);
  throwIfAborted(ctx);
  return Object.fromEntries(entries);
}

/** A lease names its holder's host, which over SSH can differ from the node name. */
export function withMachineNames<K extends Pick<KubeState, 'leases'>>(
  spec: ClusterSpec,
  kube: K,
  machines: HostNames = {},
): K {
  const leases = Object.entries(kube.leases).map(([name, lease]) => [
    name,
    { ...lease, holder: machineOfHost(spec, lease.holder, machines) },
  ]);
  return { ...kube, leases: Object.fromEntries(leases) };
}

/** The holder of a component's lease, if that is no machine and no node: a program that uses the same name. */
export function foreignHolder(
  spec: ClusterSpec,
  { kube, machines, leaving = [] }: Observation,
  component: string,
): string | undefined {
  const { leases, nodes = [] } = ifPresent(kube) ?? {};
  const holder = leases?.[component]?.holder;
  const isKnown = [...spec.machines, ...leaving, ...nodes].some(({ name }) => name === holder);
  // Hosts from one image can share their host name.
  const isHost = Object.values(machines).some(({ facts }) => facts?.hostname === holder);
  return holder && !isKnown && !isHost ? escapeControlCharacters(holder) : undefined;
}

/** The control plane with this host name; the name itself if there is none. */
export function machineOfHost(spec: ClusterSpec, host: string, machines: HostNames = {}): string {
  const names = controlPlanes(spec).map(({ name }) => name);
  const [named, twin] = names.filter((name) => machines[name]?.facts?.hostname === host);
  if (named !== undefined && twin === undefined) return named;
  if (isOurs(spec, 'host')) return host;
  return (
    names.find((name) => name === host.toLowerCase()) ??
    names.find((name) => name.split('.')[0] === host.toLowerCase().split('.')[0]) ??
    host
  );
}

/** Leases are renewed every 2 s and expire after 15 s (Kubernetes' defaults). */
const LEASE_DURATION_MS = 15_000;

/** Leases that the scheduler or the controller-manager does not renew, with the reason. */
export function staleLeases({ kube, takenAtMs }: Observation): Readonly<Record<string, string>> {
  const free = COMPONENT_LEASES.flatMap((name): [string, string][] => {
    const lease = ifPresent(kube)?.leases[name];
    if (!lease || lease.holder === '') return [[name, `no machine holds ${name}`]];
    const ageMs = takenAtMs - lease.renewedMs;
    return ageMs > LEASE_DURATION_MS ? [[name, `${name} was last renewed ${Math.round(ageMs / 1000)} s ago`]] : [];
  });
  return Object.fromEntries(free);
}
