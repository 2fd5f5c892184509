// Values that several kinds of objects have.
import type { V1ObjectMeta } from '../../cluster/kube/api-types.ts';
import { bareHost } from '../../core/network/host-port.ts';
import { parseQuantity } from '../../spec/upstream/kinds.ts';
import { ACCEPT_ANNOTATION, AVAILABILITY_ANNOTATION, type Named, type Resources } from '../recording.ts';

export function namedBy(metadata: V1ObjectMeta | undefined): Named {
  const reason = metadata?.annotations?.[ACCEPT_ANNOTATION]?.trim();
  const isAccepted = reason !== undefined && !/^(false|no)$/i.test(reason);
  // The schema refuses an object without a name.
  const { namespace, name } = (metadata ?? {}) as Named;
  const availability = metadata?.annotations?.[AVAILABILITY_ANNOTATION]?.trim().toLowerCase();
  return { namespace, name, accepted: isAccepted ? reason || 'no reason given' : undefined, availability };
}

export function controllerOf(metadata: V1ObjectMeta | undefined): { kind: string; name: string } | undefined {
  return metadata?.ownerReferences?.find(({ controller }) => controller);
}

/** An empty list is left out of the recording. */
export function some<T>(items: readonly T[] | undefined): T[] | undefined {
  return items?.length ? [...items] : undefined;
}

/** Rounds up, like the scheduler. Throws an Error for a value that is no Kubernetes quantity. */
export function resourcesOf(quantities: Readonly<Record<string, string | number>> = {}): Resources {
  return Object.fromEntries(
    Object.entries(quantities).map(([name, quantity]) => {
      const amount = parseQuantity(quantity);
      if (amount === undefined) throw new Error(`${name}: "${quantity}" is not a quantity`);
      const value = amount * (name === 'cpu' ? 1000 : 1);
      // In floating point, 1.1 * 1000 is slightly more than 1100.
      return [name, Math.ceil(Number(value.toPrecision(15)))];
    }),
  );
}

/** The host of a URL, of host:port or of an address. Credentials, paths and anything that is no host are dropped. */
export function hostOf(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined;
  const text = value.trim();
  const hostPort = /^[\da-f:.]*:[\da-f.]*:[\da-f:.]*$/i.test(text) ? `[${text}]` : text;
  const url = text.includes('://') ? text : `https://${hostPort}`;
  const host = URL.canParse(url) ? bareHost(new URL(url)) : '';
  return /^[\w.:-]+$/.test(host) ? host : undefined;
}

interface VolumeSource {
  readonly nfs?: { server: string };
  readonly iscsi?: { targetPortal: string; portals?: string[] };
  readonly csi?: { volumeAttributes?: Record<string, string> };
}

/** The one host that a volume needs. With several portals, iSCSI fails over. */
export function serverOf({ nfs, iscsi, csi }: VolumeSource): string | undefined {
  const share = /^\/\/([^/]+)/.exec(csi?.volumeAttributes?.source ?? '')?.[1];
  const portal = iscsi?.portals?.length ? undefined : iscsi?.targetPortal;
  return hostOf(nfs?.server ?? portal ?? csi?.volumeAttributes?.server ?? share);
}
