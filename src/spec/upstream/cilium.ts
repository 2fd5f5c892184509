// The keys of the ConfigMap cilium-config that the pinned Cilium reads. scripts/upstream/cilium.ts generates them.
import table from './cilium.json' with { type: 'json' };
import type { Entries } from './table.ts';

export const CILIUM_UPSTREAM: { readonly version: string; readonly settings: Entries } = table;

export const MAX_CLUSTERS_KEY = 'max-connected-clusters';
/** The values of that key, the default first (pkg/clustermesh/types). Each is also the highest cluster ID. */
export const MAX_CLUSTERS = ['255', '511'] as const;

export const SET_BY_CILIUM: Readonly<Record<string, string>> = {
  'kernel.timer_migration': '0',
  'kernel.unprivileged_bpf_disabled': '1',
  'net.core.bpf_jit_enable': '1',
  'net.ipv4.conf.all.rp_filter': '0',
  'net.ipv4.fib_multipath_use_neigh': '1',
};
