// Runs etcdctl on hosts of adopted clusters, where its path, certificates and port have to be discovered.
import { libraryCall, scriptArgv } from '../node/scripts/script.ts';
import type { Machine } from './machine.ts';

const PKI = '/etc/kubernetes/pki/etcd';

/** etcdctl on a machine that quorate built, with the certificates that kubeadm makes for health checks. */
export const BUILT_ETCDCTL: readonly string[] = [
  ...['env', '-u', 'ETCDCTL_ENDPOINTS', 'etcdctl'],
  ...[`--cacert=${PKI}/ca.crt`, `--cert=${PKI}/healthcheck-client.crt`, `--key=${PKI}/healthcheck-client.key`],
];
export const BUILT_ENDPOINT = '--endpoints=https://127.0.0.1:2379';

/** argv of etcdctl for any machine's own member. */
export const PORTABLE_ETCDCTL: readonly string[] = scriptArgv(libraryCall('layout', 'run_etcdctl'));

/** The machine, with commands that begin with BUILT_ETCDCTL translated. */
export function withDiscoveredEtcdctl(machine: Machine): Machine {
  const exec: Machine['exec'] = (ctx, argv, options = {}) => {
    if (!BUILT_ETCDCTL.every((word, index) => argv[index] === word)) return machine.exec(ctx, argv, options);
    const args = argv.slice(BUILT_ETCDCTL.length).filter((word) => word !== BUILT_ENDPOINT);
    return machine.exec(ctx, [...PORTABLE_ETCDCTL, ...args], options);
  };
  return Object.assign(Object.create(machine) as Machine, { exec });
}
