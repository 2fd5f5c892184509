// Blocked connections of a shop with network policies.
import type { BlockedConnection } from '../../../src/cluster/cilium/hubble/blocked-text.ts';
import type { Connections } from '../../../src/dashboard/monitor/connections.ts';

const ROWS: readonly (Omit<BlockedConnection, 'lastMs'> & { readonly agoMs: number })[] = [
  {
    ...{ from: 'shop/web', to: 'shop/payments', port: '8443/TCP', side: 'ingress', why: 'closed' },
    ...{
      policies: ['shop/payments-from-api'],
      nodes: ['w2'],
      perMinute: [0, 0, 0, 4, 9, 12, 11, 14, 12, 13],
      agoMs: 2_000,
    },
  },
  {
    ...{ from: 'batch/report', to: 'api.example.com', port: '443/TCP', side: 'egress', why: 'closed' },
    ...{
      policies: ['batch/default-deny'],
      nodes: ['w1', 'w3'],
      perMinute: [2, 2, 2, 2, 2, 2, 2, 2, 2, 1],
      agoMs: 21_000,
    },
  },
  {
    ...{ from: '203.0.113.77', to: 'shop/web', port: '22/TCP', side: 'ingress', why: 'denied' },
    ...{ policies: ['no-ssh-from-outside'], nodes: ['w4'], perMinute: [0, 0, 0, 0, 0, 0, 7, 0, 0, 0], agoMs: 210_000 },
  },
  {
    ...{ from: 'dev/scanner', to: 'shop/orders', port: '5432/TCP', side: 'ingress', why: 'closed' },
    ...{ policies: [], nodes: ['w1'], perMinute: [0, 1, 0, 0, 0, 0, 0, 0, 0, 0], agoMs: 500_000 },
  },
];

export function blockedConnections(nowMs: number): Connections {
  const blocked = ROWS.map(({ agoMs, ...row }) => ({ ...row, lastMs: nowMs - agoMs }));
  return { isReady: true, blocked, others: 0, silent: [{ node: 'cp3', reason: 'its agent is not ready' }] };
}

/** Names of workloads, policies and nodes as an attacker would choose them. */
export function hostileConnections(nowMs: number, words: readonly string[]): Connections {
  const [from = '', to = '', policy = '', node = ''] = words;
  const row = { from, to, port: to, side: 'ingress', why: 'denied', policies: [policy], nodes: [node] } as const;
  const blocked = [{ ...row, perMinute: [1], lastMs: nowMs }];
  return { isReady: true, problem: from, blocked, others: 1, silent: [{ node, reason: to }] };
}
