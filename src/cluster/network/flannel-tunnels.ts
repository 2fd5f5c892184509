// flannel's tunnels: a VXLAN device on each node, and kernel entries that locate the pods of other nodes.
import type { Rows } from '../../core/processes/script.ts';
import { parseJson } from '../../core/text.ts';
import type { V1Node } from '../kube/api-types.ts';
import type { KubeClient } from '../kube/client.ts';
import askByArp from './ask-by-arp.pl';
import compareEntries from './flannel-entries.pl';
import type { ProbedConnection } from './network.ts';
import type { TunnelCheckFactory } from './tunnels.ts';

/** A node's tunnel endpoint, which every other node has to know. */
interface TunnelEnd {
  readonly node: string;
  /** The node's pod CIDR: 10.42.1.0/24 */
  readonly subnet: string;
  /** MAC address of the VXLAN device. */
  readonly mac: string;
  /** The machine's IP address. */
  readonly address: string;
}

/** See pkg/subnet/kube/annotations.go of flannel. */
const ANNOTATION = 'flannel.alpha.coreos.com';
const SCRIPT = compareEntries + askByArp;

/**
 * Compares the entries of every pair with one command per node. All nodes should have identical entries, so a node
 * prints them only if their digest is wrong. Throws the errors of KubeClient.
 */
export async function flannelChecks(kube: KubeClient): Promise<TunnelCheckFactory> {
  const nodes = await kube.list('Node');
  const ends = nodes.items.flatMap(tunnelEnd);
  const digest = digestOf(ends);
  return (from, others) => {
    const own = ends.find(({ node }) => node === from);
    if (own === undefined) return { targets: [], read: () => [] };
    const asked = ends.filter(({ node }) => others.includes(node));
    const peers = asked.map((end) => `${deviceAddress(end)}/${end.mac}`);
    return {
      targets: [],
      command: ['perl', '-e', SCRIPT, digest, own.subnet, 'flannel.1', ...peers],
      read: (records) => readAnswers(records, own, ends, asked),
    };
  };
}

/** Empty until flannel has run on the node. */
function tunnelEnd({ metadata, spec }: V1Node): readonly TunnelEnd[] {
  const { [`${ANNOTATION}/backend-data`]: data, [`${ANNOTATION}/public-ip`]: address } = metadata?.annotations ?? {};
  const { VtepMAC: mac } = (parseJson(data) ?? {}) as { readonly VtepMAC?: string };
  const { name: node } = metadata ?? {};
  const { podCIDR: subnet } = spec ?? {};
  return node && subnet && mac && address ? [{ node, subnet, mac, address }] : [];
}

const lineOf = ({ subnet, mac, address }: TunnelEnd): string => `${subnet} ${mac} ${address}`;

/** FNV-1a, as in flannel-entries.pl: perl-base has no SHA-256. */
function digestOf(ends: readonly TunnelEnd[]): string {
  const bytes = Buffer.from(ends.map(lineOf).sort().join('\n'));
  return String(bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0);
}

/** The first address of its subnet: flannel gives it to the VXLAN device. */
const deviceAddress = ({ subnet }: TunnelEnd): string => subnet.replace(/\/.*/, '');

function readAnswers(
  records: Rows,
  own: TunnelEnd,
  ends: readonly TunnelEnd[],
  asked: readonly TunnelEnd[],
): readonly ProbedConnection[] {
  const path = (end: TunnelEnd, about: Pick<ProbedConnection, 'answer' | 'cause' | 'at'>): ProbedConnection => ({
    from: own.node,
    to: end.node,
    what: 'tunnel',
    ...about,
  });
  const known = records.flatMap(([kind, ...fields]) => (kind === 'entry' ? [fields.join(' ')] : []));
  const isListed = known.length > 0;
  const isMissing = (end: TunnelEnd) => isListed && !known.includes(lineOf(end));
  // Other nodes send to the address that this node published. If its own entry differs, it receives nothing.
  const missing = ends.filter((end) => end !== own && (isMissing(own) || isMissing(end)));
  const answers = asked
    .filter((end) => !missing.includes(end))
    .flatMap((end): ProbedConnection[] => {
      const [, , answer] = records.find(([kind, ip]) => kind === 'tunnel' && ip === deviceAddress(end)) ?? [];
      if (answer === undefined) return [];
      if (answer === 'reached') return [path(end, { answer })];
      return [path(end, { answer: 'silent', cause: answer === 'small' ? 'size' : 'blocked' })];
    });
  return [...missing.map((end) => path(end, { answer: 'silent', cause: 'entry', at: own.node })), ...answers];
}
