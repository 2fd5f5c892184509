// What stand-ins (ADR 0013) are made from in a kubeadm cluster: the survivor's own binary, and the owner's etcd CA.
import { isIPv4 } from 'node:net';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { distributionOf } from '../../machines/packages/distribution.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { flagOf } from '../../node/facts/layout.ts';
import type { KeyPair } from '../../pki/certificate.ts';
import type { MachineSpec } from '../../spec/types.ts';

export interface StandInSource {
  /** A path on the survivor's machine. */
  readonly program: string;
  readonly ca: KeyPair;
  readonly peerPort: number;
}

/** Throws ADOPTED_CLUSTER where stand-ins cannot work, and HOST_PACKAGES_MISSING. */
export async function kubeadmStandInSource(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  survivor: MachineSpec,
): Promise<StandInSource> {
  const { name } = survivor;
  const refusal = (why: string) =>
    new QuorateError('ADOPTED_CLUSTER', `quorate cannot start stand-ins for the lost members on ${name}: ${why}`, {
      hint: 'remove the lost machines from cluster.yaml, or put empty hosts at their addresses, then run: quorate restore latest',
    });
  const facts = observed.machines[name]?.facts;
  const why = facts === undefined ? 'the machine is unreachable' : whyNoStandIns(survivor, facts);
  if (facts === undefined || why !== undefined) throw refusal(why ?? '');
  const { member, components } = facts.layout;
  const caFile = flagOf(components.etcd, 'peer-trusted-ca-file') ?? '';
  const ca = await findCa(ctx, fleet, observed, name, caFile);
  if (ca === undefined) throw refusal(`no reachable machine has the key of ${caFile}`);
  if (facts.tables === undefined) {
    throw new QuorateError('HOST_PACKAGES_MISSING', `${name} has no nft, which sends etcd's packets to the stand-ins`, {
      hint: `on ${name}: ${distributionOf(facts.os).installHint(['nftables'])}`,
    });
  }
  return {
    program: `/proc/${components.etcd?.pid}/exe`,
    ca,
    peerPort: Number(new URL(member?.peerUrls[0] ?? '').port),
  };
}

export function whyNoStandIns({ address }: MachineSpec, { layout }: Pick<MachineFacts, 'layout'>): string | undefined {
  const { etcd } = layout.components;
  const urls = layout.member?.peerUrls ?? [];
  if (etcd?.pid === undefined) return 'its etcd member is not running';
  if (!isIPv4(address) || urls.length !== 1 || !urls[0]?.startsWith(`https://${address}:`)) {
    return `its peer URL is ${urls.join(', ')}, not https://${address} with a port`;
  }
  if (flagOf(etcd, 'peer-trusted-ca-file') === undefined) return 'etcd has no --peer-trusted-ca-file';
  const limit = ['peer-cert-allowed-cn', 'peer-cert-allowed-hostname'].find((flag) => flagOf(etcd, flag));
  return limit && `etcd accepts only the peers of --${limit}`;
}

/** kubeadm names the key ca.key, kubespray ca-key.pem. With external etcd, often only one machine has it. */
async function findCa(ctx: Context, fleet: Fleet, observed: Observation, survivor: string, caFile: string) {
  const read = async (name: string, path: string) =>
    Buffer.from((await fleet.machine(name).readFile(ctx, path)) ?? '').toString();
  const certificate = await read(survivor, caFile);
  const keyFile = caFile.replace(/\.crt$/, '.key').replace(/\.pem$/, '-key.pem');
  for (const { name, role } of fleet.spec.machines) {
    if (role === 'worker' || observed.machines[name]?.facts === undefined) continue;
    const privateKey = (await read(name, caFile)) === certificate ? await read(name, keyFile) : '';
    if (privateKey.includes('PRIVATE KEY')) return { certificate, privateKey };
  }
  return undefined;
}
