// The applications' namespace denies everything but what they need.

import { defaultDeny, policy, TO_API } from '../../applications/network-policy.ts';
import type { Admin } from '../../clients/admin.ts';
import { OPERATOR_NAMESPACE } from '../../clients/postgres.ts';
import { until } from '../../wait.ts';
import { NAMESPACE } from './applications.ts';
import type { Clients } from './clients.ts';

const pods = (matchLabels: Readonly<Record<string, string>>) => ({ podSelector: { matchLabels } });
const namespace = (name: string) => ({ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } } });

const ALL = pods({});
const WEB = pods({ app: 'web' });
const DATABASE = pods({ 'cnpg.io/cluster': 'db' });
const TO_DNS = { to: [namespace('kube-system')], ports: ['UDP', 'TCP'].map((protocol) => ({ port: 53, protocol })) };

const POLICIES = [
  // Two endpoints of the Service `forbidden` each lack one of the two permissions.
  policy(NAMESPACE, 'clients', { ...ALL, egress: [TO_DNS, { to: [WEB, DATABASE, pods({ app: 'no-ingress' })] }] }),
  policy(NAMESPACE, 'no-egress', { ...pods({ app: 'no-egress' }), ingress: [{ from: [ALL] }] }),
  policy(NAMESPACE, 'web', { ...WEB, ingress: [{ from: [ALL, namespace('traefik')] }] }),
  policy(NAMESPACE, 'db', { ...DATABASE, ingress: [{ from: [ALL, namespace(OPERATOR_NAMESPACE)] }], egress: [TO_API] }),
  defaultDeny(NAMESPACE),
];

/** Comes after the clients have started, who have shown that the forbidden connection works without policies. */
export async function denyByDefault(admin: Admin, clients: Clients): Promise<void> {
  const startMs = Date.now();
  await admin.apply(...POLICIES);
  if (admin.fleet.spec.networking.cni !== 'cilium') return;
  const isEnforced = async () => {
    const attempts = (await clients.attempts()).filter((one) => one.kind === 'forbidden' && one.startMs > startMs);
    return attempts.length >= 10 && attempts.slice(-10).every(({ isOk }) => !isOk);
  };
  await until('ten forbidden connections in a row have failed', isEnforced, { everyMs: 2000 });
}
