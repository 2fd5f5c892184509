// Compares a node's copies with the API. Whether a difference is a fault is decided in judge.ts.
import { abbreviateNames } from '../../core/text.ts';
import type { Copies } from './copies.ts';
import type { Frontend, Wanted } from './wanted.ts';

export interface StaleEntry {
  /** proxy: kube-proxy's own health. */
  readonly copy: 'proxy' | 'rules' | 'records' | 'resolvers' | 'addresses';
  /** The same in two reads of the same difference. */
  readonly key: string;
  /** Reads after the name of the program that keeps the copy. */
  readonly text: string;
  /** The change that the copy lacks, in epoch milliseconds. Absent if waiting does not help. */
  readonly changedMs?: number;
  /** The CoreDNS pod. */
  readonly pod?: string;
}

export function differencesOn(node: string, copies: Copies, wanted: Wanted): readonly StaleEntry[] {
  return [
    ...ofProxy(copies),
    ...wanted.frontends.flatMap((frontend) => ofRules(node, copies, frontend)),
    ...ofRecords(copies, wanted),
    ...ofResolvers(copies, wanted),
    ...ofAddresses(node, wanted),
  ];
}

function ofProxy({ proxy }: Copies): readonly StaleEntry[] {
  if (proxy !== 'hangs' && proxy !== 'overdue') return [];
  const text = proxy === 'hangs' ? 'does not respond at /livez' : 'reports at /livez that its sync is overdue';
  return [{ copy: 'proxy', key: proxy, text }];
}

const lacking = (all: readonly string[], some: readonly string[]): readonly string[] => {
  const present = new Set(some);
  return [...new Set(all)].filter((one) => !present.has(one));
};

function ofRules(node: string, { rules }: Copies, frontend: Frontend): readonly StaleEntry[] {
  const { key, service, backends, uses, isExternal, changedMs } = frontend;
  const isIPv6 = key.startsWith('[');
  const table = rules[isIPv6 ? 'ip6' : 'ip'];
  // IPVS has a NodePort once for each address of the node.
  if (table === undefined || (table.mode === 'ipvs' && (isExternal || isIPv6))) return [];
  const used = table.backends.get(key) ?? [];
  const ready = backends.filter((one) => one.isReady && (uses !== 'local' || one.node === node));
  const gone = lacking(
    used,
    backends.map(({ target }) => target),
  );
  const missing =
    uses === 'some' && used.length > 0
      ? []
      : lacking(
          ready.map(({ target }) => target),
          used,
        );
  if (gone.length + missing.length === 0) return [];
  const what = `${service} (${key.replace(/^(0\.0\.0\.0|\[::\]):/, 'NodePort ')})`;
  const instead = missing.length > 0 ? `not to ${abbreviateNames(missing)}` : 'which is no endpoint';
  const text =
    used.length === 0
      ? `has no rule for ${what}`
      : `sends ${what} to ${abbreviateNames(gone.length > 0 ? gone : [...new Set(used)])}, ${instead}`;
  return [{ copy: 'rules', key, text, changedMs }];
}

/** The pods that were asked, and are still ready. */
const podsOf = ({ request }: Copies, { dnsPods }: Wanted) =>
  request.dnsPods.filter(({ uid }) => dnsPods.some((pod) => pod.uid === uid));

function ofRecords(copies: Copies, wanted: Wanted): readonly StaleEntry[] {
  return podsOf(copies, wanted).flatMap(({ uid, name: pod }) =>
    copies.request.names.flatMap((name, index): StaleEntry[] => {
      const [record, result] = [wanted.records.find((one) => one.name === name), copies.records[uid]?.[index]];
      if (record === undefined || result === undefined) return [];
      const about = { copy: 'records', key: `${pod} ${name}`, pod, changedMs: record.changedMs } as const;
      const isEmpty = result === 'NXDOMAIN' || result === 'no address';
      if (!isEmpty && !/^\d/.test(result)) return [{ ...about, text: `does not resolve ${name} (${result})` }];
      const [found, right] = [isEmpty ? [] : result.split(','), record.addresses].map(
        (addresses) => addresses.toSorted().join(', ') || 'no address',
      );
      return found === right ? [] : [{ ...about, text: `resolves ${name} to ${found}, not to ${right}` }];
    }),
  );
}

/** The kubelet gives a pod no more. */
const MOST_RESOLVERS = 3;

/** A pod keeps the resolv.conf that it started with. */
function ofResolvers(copies: Copies, wanted: Wanted): readonly StaleEntry[] {
  const { path, servers: listed = [] } = copies.machineResolvers ?? {};
  const servers = listed.slice(0, MOST_RESOLVERS);
  // With these, a new CoreDNS pod would not start.
  if (servers.length === 0 || servers.some((address) => /^(127\.|::1$)/.test(address))) return [];
  return podsOf(copies, wanted).flatMap(({ uid, name: pod }): StaleEntry[] => {
    const used = copies.resolvers[uid];
    if (used === undefined || lacking(used, servers).length + lacking(servers, used).length === 0) return [];
    const text = `forwards to ${used.join(', ')}, but ${path} of the machine has ${servers.join(', ')}`;
    return [{ copy: 'resolvers', key: pod, pod, text }];
  });
}

function ofAddresses(node: string, { announcements }: Wanted): readonly StaleEntry[] {
  return announcements
    .filter((one) => one.node === node && one.isMisplaced)
    .map(({ service, address, changedMs }) => ({
      copy: 'addresses',
      key: address,
      text: `announces ${service} (${address}), which has externalTrafficPolicy Local and no endpoint there`,
      changedMs,
    }));
}
