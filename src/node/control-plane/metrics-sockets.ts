// Controller manager and scheduler only listen on 127.0.0.1. These sockets forward their ports from the machine's
// address, where Prometheus reads metrics. TLS and authorization stay with the programs.

import { hostPort } from '../../core/network/host-port.ts';
import { CONTROLLER_MANAGER_PORT, SCHEDULER_PORT } from '../../spec/network/ports.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { textFile } from '../file.ts';

export const controllerManagerMetrics: Component = passOn(
  'controller-manager',
  'controllerManager',
  CONTROLLER_MANAGER_PORT,
);
export const schedulerMetrics: Component = passOn('scheduler', 'scheduler', SCHEDULER_PORT);

function passOn(name: string, section: 'controllerManager' | 'scheduler', port: number): Component {
  const unit = `quorate-${name}-metrics`;
  const socket = `${unit}.socket`;
  const hasOwnAddress = (spec: ClusterSpec) => spec[section]?.extraArgs?.['bind-address'] !== undefined;
  return {
    id: `${name}-metrics`,
    part: 'monitoring',
    what: `${name} metrics socket`,
    about: `Forwards port ${port} of the machine's address to the ${name}, which listens on 127.0.0.1.`,
    runsOn: {
      name: `${PLACEMENTS.controlPlanes.name}, unless cluster.yaml sets its bind-address`,
      has: (spec, machine) => PLACEMENTS.controlPlanes.has(spec, machine) && !hasOwnAddress(spec),
    },
    files: [
      textFile(unitPath(`${unit}.service`), () => serviceUnit(name, socket, port), { restarts: socket }),
      textFile(unitPath(socket), ({ machine }: NodeInput) => socketUnit(name, hostPort(machine.address, port))),
    ],
    units: [socket],
    change: 'in place',
    retires: true,
  };
}

/**
 * FreeBind: at boot, the machine may have no address yet. ReusePort: the program can listen on all addresses, if people
 * change that.
 */
function socketUnit(name: string, address: string): string {
  return `[Unit]
Description=quorate: metrics of the ${name} at this machine's address

[Socket]
ListenStream=${address}
FreeBind=yes
ReusePort=yes

[Install]
WantedBy=sockets.target
`;
}

/** Not Type=notify: the proxy of Debian 12 never reports that it is ready. */
function serviceUnit(name: string, socket: string, port: number): string {
  return `[Unit]
Description=quorate: pass connections on to the ${name}
Requires=${socket}
After=${socket}

[Service]
Type=exec
User=nobody
Group=nogroup
NoNewPrivileges=yes
ExecStart=/usr/lib/systemd/systemd-socket-proxyd 127.0.0.1:${port}
TimeoutStopSec=3
`;
}
