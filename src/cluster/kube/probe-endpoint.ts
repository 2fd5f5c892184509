import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { Context } from '../../core/context.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import { soonest } from './connect.ts';
import { probeTcp } from './connects.ts';
import { type ApiProbe, probeApiServer } from './probe.ts';

const RECORDS_TIMEOUT_MS = 2_000;

/** How the A records of the endpoint differ from the control planes, on this host. */
export interface EndpointRecords {
  readonly missing: readonly string[];
  readonly stale: readonly string[];
}

export interface EndpointProbe extends ApiProbe {
  /** Only without a load balancer, and only if the name resolves. */
  readonly records?: EndpointRecords;
}

/** Without a load balancer, any ready control plane counts: a repair must not wait for DNS. Never throws. */
export async function probeEndpoint(ctx: Context, fleet: Fleet, ca: string): Promise<EndpointProbe> {
  const { endpoint } = fleet.spec;
  if (!endpoint.isRoundRobin) return probeApiServer(ctx, fleet, endpoint, ca);
  const probes = fleet.controlPlanes.map(({ address }) =>
    probeApiServer(ctx, fleet, { host: address, port: endpoint.port }, ca),
  );
  const [index, records] = await Promise.all([soonest(probes, 'ready'), readRecords(fleet.spec)]);
  return { ready: index >= 0, ...(index < 0 ? { detail: 'no control plane is ready' } : {}), records };
}

async function readRecords(spec: ClusterSpec): Promise<EndpointRecords | undefined> {
  const { host, port } = spec.endpoint;
  const { signal, end } = scaledTimeout(RECORDS_TIMEOUT_MS);
  try {
    const found = await Promise.race([
      lookup(host, { all: true, family: 4 }).catch(() => []),
      once(signal, 'abort').then(() => []),
    ]);
    if (found.length === 0) return undefined;
    const isOpen = (address: string) =>
      probeTcp({ host: address, port }, signal).then(
        () => true,
        () => false,
      );
    return await compareRecords(spec, [...new Set(found.map(({ address }) => address))], isOpen);
  } finally {
    end();
  }
}

/** An unknown address that accepts connections stands for one control plane, such as its public address. */
export async function compareRecords(
  spec: ClusterSpec,
  found: readonly string[],
  isOpen: (address: string) => Promise<boolean>,
): Promise<EndpointRecords> {
  const has = ({ address, ssh }: MachineSpec, one: string): boolean => one === address || one === ssh?.host;
  const planes = controlPlanes(spec);
  const unknown = found.filter((one) => !planes.some((plane) => has(plane, one)));
  const open = await Promise.all(unknown.map(isOpen));
  const stale = unknown.filter((_one, index) => !open[index]);
  const unlisted = planes.filter((plane) => !found.some((one) => has(plane, one)));
  return {
    missing: unlisted.length > unknown.length - stale.length ? unlisted.map(({ address }) => address) : [],
    stale,
  };
}
