// An address without any BGP session is a problem. A peer that is down beside others is a note.
import { mapLimit } from '../../../core/concurrency.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { isUnread, type Unread, unread } from '../../../core/reading.ts';
import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames, firstLine } from '../../../core/text.ts';
import { holdSecondsOf, peersOf } from '../../../node/addons/metallb/bgp.ts';
import { METALLB_NAMESPACE } from '../../../node/addons/metallb/metallb.ts';
import type { BgpPeer } from '../../../spec/settings/applications.ts';
import {
  type AddonCheckInput,
  type AddonCheckResult,
  type AddonNote,
  type AddonProblem,
  logsOf,
} from '../checks/check.ts';
import { type Offer, readOffers } from './offers.ts';
import { hasSession, readSessions, type Sessions } from './sessions.ts';
import { lastPeerError, readSpeakerLog } from './speaker-log.ts';

const NODES_AT_ONCE = 32;
const NOTE = { id: 'bgp-session', severity: 'note', more: 'docs/guides/bgp.md' } as const;

interface Speaker {
  readonly node: string;
  readonly pod: string;
  readonly peers: readonly BgpPeer[];
  readonly sessions: Sessions | Unread;
}

interface DownPeer {
  readonly address: string;
  readonly found: string;
  /** One of the speakers that lack the session. */
  readonly pod: string;
}

/** `addresses`: of the Services that depend on BGP, by `namespace/name`. Throws if an address cannot be judged. */
export async function checkBgpSessions(
  input: AddonCheckInput,
  addresses: ReadonlyMap<string, string | undefined>,
): Promise<AddonCheckResult> {
  const { spec } = input.fleet;
  const [speakers, offers] = await Promise.all([readSpeakers(input), readOffers(input.kube, spec)]);
  const relevant = offers.filter(({ service }) => addresses.has(service));
  const lost = lostOffers(speakers, relevant);
  const peers = spec.services?.bgp?.peers ?? [];
  const down = (await Promise.all(peers.map((peer) => describeIfDown(input, speakers, peer)))).flat();
  const causes = down.filter(({ address }) => lost.some((offer) => offer.peers.includes(address)));
  const names = [...new Set(lost.map(({ service }) => `${service} (${addresses.get(service)})`))];
  const states = speakers.flatMap((one) => one.peers.map(({ address }) => hasSession(one.sessions, [address])));
  return {
    summary: `${states.filter(Boolean).length} of ${count(states.length, 'BGP session')}`,
    problems: names.length === 0 ? [] : [withoutRoute(names, causes)],
    notes: [...down.filter((peer) => !causes.includes(peer)).map(noteOf), ...speakers.flatMap(noteIfUnread)],
  };
}

/** Omits dead nodes, which other conditions report. */
async function readSpeakers({ ctx, fleet, kube, observed, seen }: AddonCheckInput): Promise<readonly Speaker[]> {
  const pods = await kube.list('Pod', { namespace: METALLB_NAMESPACE, labelSelector: 'component=speaker' });
  const speakers = await mapLimit(pods.items, NODES_AT_ONCE, async ({ metadata, spec }): Promise<Speaker[]> => {
    const node = findByName(seen.nodes, spec?.nodeName ?? '');
    if (node === undefined) return [];
    const peers = peersOf(fleet.spec, node.labels);
    const isReachable = observed.machines[node.name]?.facts !== undefined;
    if (peers.length === 0 || !(isReachable || node.ready)) return [];
    const sessions = isReachable
      ? await readSessions(ctx, fleet, node.name)
      : unread(new QuorateError('MACHINE_UNREACHABLE', 'it is unreachable, or not in cluster.yaml'));
    return [{ node: node.name, pod: metadata?.name ?? '', peers, sessions }];
  });
  return speakers.flat();
}

/** The offers of Services that no session carries. Throws MACHINE_UNREACHABLE if an unread node may carry one. */
function lostOffers(speakers: readonly Speaker[], offers: readonly Offer[]): readonly Offer[] {
  const sessions = new Map(speakers.map((one) => [one.node, one.sessions]));
  const carried = new Set(offers.flatMap((one) => (hasSession(sessions.get(one.node), one.peers) ? one.service : [])));
  const open = offers.filter(({ node, service }) => sessions.has(node) && !carried.has(service));
  const unknown = open.filter(({ node }) => isUnread(sessions.get(node)));
  const lost = open.filter(({ service }) => !unknown.some((one) => one.service === service));
  if (lost.length > 0 || unknown.length === 0) return lost;
  const nodes = abbreviateNames([...new Set(unknown.map(({ node }) => node))]);
  const message = `the BGP sessions of ${nodes} are unknown, and no other carries ${unknown[0]?.service}`;
  throw new QuorateError('MACHINE_UNREACHABLE', message);
}

async function describeIfDown(
  { kube, fleet }: AddonCheckInput,
  speakers: readonly Speaker[],
  peer: BgpPeer,
): Promise<readonly DownPeer[]> {
  const { address, asn } = peer;
  const lacking = speakers
    .flatMap(({ node, pod, peers, sessions }) =>
      isUnread(sessions) || !peers.includes(peer) ? [] : { node, pod, state: sessions[address] },
    )
    .filter(({ state }) => state !== 'up')
    .sort((a, b) => a.node.localeCompare(b.node));
  const [first] = lacking;
  if (first === undefined) return [];
  const why =
    first.state === 'expired'
      ? `it has sent nothing for more than ${holdSecondsOf(fleet.spec)} s`
      : lastPeerError(await readSpeakerLog(kube, first.pod), address);
  const nodes = abbreviateNames(lacking.map(({ node }) => node));
  const found = `BGP peer ${address} (AS ${asn}) has no session with ${nodes}${why === undefined ? '' : `: ${why}`}`;
  return [{ address, found, pod: first.pod }];
}

function withoutRoute(services: readonly string[], causes: readonly DownPeer[]): AddonProblem {
  return {
    title: 'the routers have no route to the address of a Service',
    found: [`no BGP session carries ${abbreviateNames(services)}`, ...causes.map(({ found }) => found)].join('; '),
    ...logsOf(METALLB_NAMESPACE, causes[0]?.pod ?? 'daemonset/speaker'),
    does: "shows the speaker's errors; once the router is repaired, speakers reconnect within two minutes",
    isCertain: true,
  };
}

function noteOf({ found, pod }: Pick<DownPeer, 'found' | 'pod'>): AddonNote {
  return { ...NOTE, found, command: logsOf(METALLB_NAMESPACE, pod).command };
}

function noteIfUnread({ node, pod, sessions }: Speaker): readonly AddonNote[] {
  if (!isUnread(sessions)) return [];
  return [noteOf({ pod, found: `cannot check the BGP sessions of ${node}: ${firstLine(sessions.unread.message)}` })];
}
