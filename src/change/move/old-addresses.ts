// Probes the old addresses of moved hosts. Other people's hosts may have them by now, so only an identity counts.

import { readServingFacts } from '../../cluster/certificates/served.ts';
import { runProbe } from '../../cluster/failover/probe.ts';
import type { Move, MovingHost } from '../../cluster/view/moved-hosts.ts';
import { runsEtcd } from '../../cluster/view/view.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import { certificatesIn, isIssuedBy, tryParseCertificate } from '../../pki/inspect.ts';
import { certificatePath } from '../../pki/names.ts';
import { API_SERVER_PORT, ETCD_CLIENT_PORT, KUBELET_PORT } from '../../spec/network/ports.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { isStopped } from './host.ts';
import sameHostKey from './same-host-key.sh';

interface OldAddress {
  readonly host: MovingHost;
  readonly address: string;
}

export interface Original extends OldAddress {
  /** What shows that it runs: `port 10250 serves its certificate`. */
  readonly sign: string;
}

/** Probes from this host, from every control plane and member, and from each moved host. Throws COMMAND_FAILED. */
export async function probeOldAddresses(
  ctx: Context,
  { fleet, probe }: Pick<Toolbox, 'fleet' | 'probe'>,
  { hosts, others }: Move,
): Promise<readonly Original[]> {
  const all = [...hosts, ...others];
  const holders = (address: string) => all.filter(({ facts }) => facts.addresses.includes(address));
  // A host that has the address and runs would respond itself.
  const old = hosts
    .flatMap((host) => host.former.map((address) => ({ host, address })))
    .filter(({ address }) => holders(address).every(({ facts }) => isStopped(facts)));
  if (old.length === 0) return [];
  const pems = all.flatMap(({ facts }) => ['ca', 'etcd/ca'].map((name) => facts.certificates[certificatePath(name)]));
  const cas = [...new Set(pems)].flatMap((pem = '') => certificatesIn(pem));
  const probers = all.filter(({ machine }) => machine.role === 'control-plane' || runsEtcd(fleet.spec, machine));
  const planes = old.filter(
    ({ host, address }) => host.machine.role === 'control-plane' && address !== fleet.spec.endpoint.host,
  );
  const unused = old.filter(({ address }) => holders(address).length === 0);
  const found = await Promise.all([
    ...probers.map(({ machine }) => servingCertificates(ctx, fleet.spec, fleet.machine(machine.name), old, cas)),
    ...planes.map(async (one) => {
      // Any HTTP status has come from a server that the cluster's CA has certified.
      const { ready, status } = await probe(ctx, one.address);
      return ready || status !== undefined ? [{ ...one, sign: 'its API server responds to this host' }] : [];
    }),
    mapLimit(unused, MACHINES_AT_ONCE, (one) => behindFirewall(ctx, fleet, one)).then((lists) => lists.flat()),
  ]);
  return found.flat();
}

/** The original's firewall opens these only to hosts that have not moved. etcd's peer port may be redirected. */
function internalPorts(spec: ClusterSpec, machine: MachineSpec): readonly number[] {
  return [...(runsEtcd(spec, machine) ? [ETCD_CLIENT_PORT] : []), ...(isNode(machine) ? [KUBELET_PORT] : [])];
}

/** Those with a port that serves a certificate of one of the CAs, for the machine's name. */
async function servingCertificates(
  ctx: Context,
  spec: ClusterSpec,
  from: Machine,
  old: readonly OldAddress[],
  cas: readonly string[],
): Promise<readonly Original[]> {
  const places = old.flatMap(({ host, address }) =>
    [...(host.machine.role === 'control-plane' ? [API_SERVER_PORT] : []), ...internalPorts(spec, host.machine)].map(
      (port) => ({ host, address, port, name: address, target: hostPort(address, port) }),
    ),
  );
  const answerOf = await probePorts(ctx, from, places);
  const open = places.filter((place) => answerOf(place) === 'reached');
  if (open.length === 0) return [];
  const { presented } = await readServingFacts(ctx, from, open);
  return open.flatMap(({ host, address, port, target }) => {
    const pem = presented[target] ?? '';
    const isOwn = tryParseCertificate(pem)?.sans.includes(host.machine.name) && cas.some((ca) => isIssuedBy(pem, ca));
    return isOwn ? { host, address, sign: `port ${port} serves its certificate` } : [];
  });
}

/** Hosts from one template may share an SSH host key, so the key counts only if quorate's ports are filtered too. */
async function behindFirewall(ctx: Context, fleet: Fleet, old: OldAddress): Promise<readonly Original[]> {
  const { address, host } = old;
  if (host.machine.ssh === undefined) return [];
  const from = fleet.machine(host.machine.name);
  const ssh = { address, port: host.machine.ssh.port };
  const internal = internalPorts(fleet.spec, host.machine).map((port) => ({ address, port }));
  const answerOf = await probePorts(ctx, from, [ssh, ...internal]);
  if (answerOf(ssh) !== 'reached' || !internal.some((place) => answerOf(place) === 'silent')) return [];
  const { stdout } = await runScript(ctx, from, sameHostKey, [address, String(ssh.port)], { timeoutMs: 30_000 });
  return stdout.trim() === 'same' ? [{ ...old, sign: 'a host with its SSH host key and its firewall responds' }] : [];
}

interface Place {
  readonly address: string;
  readonly port: number;
}

async function probePorts(ctx: Context, from: Machine, places: readonly Place[]): Promise<(place: Place) => unknown> {
  const targetOf = ({ address, port }: Place) => `${address} ${port}`;
  const answers = await runProbe(ctx, from, places.map(targetOf));
  if (places.every((place) => answers.has(targetOf(place)))) return (place) => answers.get(targetOf(place));
  throw new QuorateError('COMMAND_FAILED', `${from.name} could not probe the old addresses`, {
    hint: 'check the host: quorate doctor; then: quorate up',
  });
}
