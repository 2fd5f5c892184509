// Why a speaker has no session. Only its log says so.
import { hasCode } from '../../../core/errors.ts';
import { METALLB_NAMESPACE } from '../../../node/addons/metallb/metallb.ts';
import type { KubeClient } from '../../kube/client.ts';
import { RESOURCES } from '../../kube/kinds.ts';
import { objectPath } from '../../kube/resources.ts';

const LINES = 300;

const CLOSED = /OPEN .*(EOF|reset by peer)/;

const CAUSES: readonly (readonly [error: RegExp, cause: string])[] = [
  [/unexpected peer ASN/, "correct the peer's asn"],
  [/Bad peer AS/i, 'the router expects another localASN'],
  [/Unacceptable hold time/i, 'raise services.bgp.holdSeconds'],
  [/connection refused/, 'the router does not listen on port 179, or not for this node'],
  [/^dial .*timeout/, 'the router is down, a firewall drops port 179, or the passwords differ'],
  [/setsockopt: protocol not available/, "the node's kernel lacks TCP MD5 signatures"],
  [CLOSED, 'the router has no active neighbour with this address, or waits after an error'],
];

/** The last error about the peer in a speaker's log, and what it usually means. */
export function lastPeerError(log: string, peer: string): string | undefined {
  const errors = log
    .split('\n')
    .filter((line) => /"peer":"([\d.]+)/.exec(line)?.[1] === peer)
    .flatMap((line) => /"error":"((?:[^"\\]|\\.)*)"/.exec(line)?.[1] ?? [])
    .map((error) => error.replaceAll('\\"', ''));
  // A router says once why it rejects a session, and then closes connections without a word for a while.
  const reason = errors.findLast((error) => !CLOSED.test(error));
  const error = reason !== undefined && /notification|ASN/.test(reason) ? reason : errors.at(-1);
  const cause = CAUSES.find(([pattern]) => pattern.test(error ?? ''))?.[1];
  return cause === undefined ? error : `${error} (${cause})`;
}

/** Empty if the kubelet is unreachable. */
export async function readSpeakerLog(kube: KubeClient, pod: string): Promise<string> {
  const path = objectPath(RESOURCES.Pod, { namespace: METALLB_NAMESPACE, name: pod, subresource: 'log' });
  try {
    const request = { query: { tailLines: LINES }, headers: { accept: '*/*' } };
    return (await kube.send(`read the log of ${pod}`, path, request)).text;
  } catch (error) {
    if (hasCode(error, 'KUBE_FAILED', 'API_UNREACHABLE')) return '';
    throw error;
  }
}
