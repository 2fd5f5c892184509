// What uses the certificates of a machine: ports that present them, and programs that read theirs once.

import { hostPort } from '../core/network/host-port.ts';
import {
  API_SERVER_PORT,
  CONTROLLER_MANAGER_PORT,
  ETCD_CLIENT_PORT,
  ETCD_PEER_PORT,
  KUBELET_PORT,
  SCHEDULER_PORT,
} from '../spec/network/ports.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../spec/types.ts';
import { certificatePath, KUBELET_SERVER_LINK } from './names.ts';

/** A port of a machine that presents a certificate. */
export interface ServingPort {
  /** Whose it is: `kube-apiserver`, `etcd client`. */
  readonly name: string;
  /** Address and port, as the machine itself reaches it. */
  readonly target: string;
  /** The file that it should present; absent when the program makes its certificate in memory. */
  readonly path?: string;
}

/** The ports of a machine that present a certificate. Not the virtual IP: load balancers pass TLS through. */
export function servingPorts(spec: ClusterSpec, machine: MachineSpec): readonly ServingPort[] {
  const isMember = etcdMachines(spec).some(({ name }) => name === machine.name);
  const isPlane = machine.role === 'control-plane';
  const at = (port: number) => hostPort(machine.address, port);
  const own = (port: number) => `127.0.0.1:${port}`;
  return [
    ...(isPlane ? [{ name: 'kube-apiserver', target: at(API_SERVER_PORT), path: certificatePath('apiserver') }] : []),
    ...(isMember
      ? [
          { name: 'etcd client', target: at(ETCD_CLIENT_PORT), path: certificatePath('etcd/server') },
          { name: 'etcd peer', target: at(ETCD_PEER_PORT), path: certificatePath('etcd/peer') },
        ]
      : []),
    ...(isNode(machine) ? [{ name: 'kubelet', target: own(KUBELET_PORT), path: KUBELET_SERVER_LINK.path }] : []),
    ...(isPlane
      ? [
          { name: 'kube-controller-manager', target: own(CONTROLLER_MANAGER_PORT) },
          { name: 'kube-scheduler', target: own(SCHEDULER_PORT) },
        ]
      : []),
  ];
}

export function apiServerTarget(ports: readonly ServingPort[]): string | undefined {
  return ports.find(({ name }) => name === 'kube-apiserver')?.target;
}

/** Programs that read their client certificate only when they start, with its file. */
export const NEEDS_RESTART_TO_RELOAD: Readonly<Record<string, string>> = {
  'kube-controller-manager': '/etc/kubernetes/controller-manager.conf',
  'kube-scheduler': '/etc/kubernetes/scheduler.conf',
};
