// What people should know about a cluster in which nothing has failed.
import { count } from '../../core/terminal/format.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { NextStep } from '../advice/next-step.ts';
import type { Observation } from '../observed.ts';

export interface Note {
  /** For scripts. */
  readonly id:
    | 'diagnosed'
    | 'workload-blocked'
    | 'limit-near'
    | 'lease-taken'
    | 'upgrade-staged'
    | 'record-unreadable'
    | 'host-clock'
    | 'job-unfinished'
    | 'backups-removed-early'
    | 'ca-expiring'
    | 'ca-differs'
    | 'ca-unchecked'
    | 'ca-rejected-by-clients'
    | 'mesh-peer'
    | 'mesh-certificates'
    | 'service-retry'
    | 'pod-retry'
    | 'network-displaced'
    | 'pods-starting'
    | 'application-unserved'
    | 'bgp-session'
    | 'bgp-withdrawn'
    | 'policies-not-enforced'
    | 'volumes-not-private'
    | 'backups-not-copied'
    | 'not-monitored'
    | 'alerts-not-sent'
    | 'virtual-ip-network'
    | 'api-unavailable'
    | 'differs-from-peers'
    | 'object-edited'
    | 'objects-unchecked'
    | 'unit-overridden'
    | 'host-file-unread'
    | 'admission-unchecked'
    | 'next-boot'
    | 'graceful-shutdown'
    | 'pinned-version'
    | 'plugins-not-bundled'
    | 'not-highly-available'
    | 'not-in-file'
    | 'stray-manifest'
    | 'reboot-required'
    | 'reboot-unfinished'
    | 'fence-check-failed'
    | 'node-down'
    | 'node-fenced';
  readonly text: string;
  /** Set in notes about a node that is down or out of service. */
  readonly machine?: string;
  /** The next command. */
  readonly fix?: string;
  /** Default: repair. */
  readonly fixKind?: NextStep['kind'];
  /** The manual page with details. */
  readonly more: string;
}

/** Namespaces to name; the rest are counted. */
const SHOWN = 3;

const NOT_ENFORCED = { id: 'policies-not-enforced', more: 'docs/guides/network-policies.md' } as const;

/** Notes about a running cluster. */
export function policyNotes({ inspection }: Observation): readonly Note[] {
  const unenforced = Object.entries(inspection?.unenforcedPolicies ?? {}).sort(([a], [b]) => a.localeCompare(b));
  if (unenforced.length === 0) return [];
  const total = unenforced.reduce((sum, [, number]) => sum + number, 0);
  const names = unenforced.slice(0, SHOWN).map(([namespace]) => namespace);
  const rest = unenforced.length - names.length;
  const where = `${names.join(', ')}${rest === 0 ? '' : ` and ${count(rest, 'more namespace')}`}`;
  return [{ ...NOT_ENFORCED, text: `flannel does not enforce your NetworkPolicies: ${total} in ${where}` }];
}

/** Notes about a cluster.yaml whose cluster does not exist yet. */
export function specPolicyNotes(spec: ClusterSpec): readonly Note[] {
  return spec.networking.cni === 'flannel'
    ? [{ ...NOT_ENFORCED, text: 'flannel does not enforce NetworkPolicies' }]
    : [];
}
