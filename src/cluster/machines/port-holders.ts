// Foreign processes on the ports of a machine's components. Pure.

import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { MachineFacts, PortHolder } from '../../node/facts/facts.ts';
import { type ComponentLayout, flagOf, type Layout, type LayoutComponentName } from '../../node/facts/layout.ts';
import {
  API_SERVER_PORT,
  CONTROLLER_MANAGER_PORT,
  KUBELET_HEALTH_PORT,
  KUBELET_PORT,
  SCHEDULER_PORT,
} from '../../spec/network/ports.ts';
import type { ObservedEtcd } from '../etcd/types.ts';

interface Socket {
  readonly host: string;
  readonly port: number;
}

const ANY = ['*', '0.0.0.0', '::'];

function socketOf(text: string): Socket {
  const at = text.lastIndexOf(':');
  const host = text.slice(0, at).replace(/^\w+:\/\/|^\[(::ffff:)?|\[|\]|%.*/g, '');
  return { host: host === 'localhost' ? '127.0.0.1' : host, port: Number.parseInt(text.slice(at + 1), 10) };
}

const secure = (port: number) => (component: ComponentLayout) => [
  { host: flagOf(component, 'bind-address') ?? '*', port: Number(flagOf(component, 'secure-port') ?? port) },
];

const SOCKETS: Readonly<Record<LayoutComponentName, (component: ComponentLayout) => readonly Socket[]>> = {
  etcd: (component) =>
    ['client', 'peer', 'metrics']
      .flatMap((kind) => flagOf(component, `listen-${kind}-urls`)?.split(',') ?? [])
      .map(socketOf),
  'kube-apiserver': secure(API_SERVER_PORT),
  'kube-controller-manager': secure(CONTROLLER_MANAGER_PORT),
  'kube-scheduler': secure(SCHEDULER_PORT),
  kubelet: (component) => [
    { host: flagOf(component, 'address') ?? '*', port: Number(flagOf(component, 'port') ?? KUBELET_PORT) },
    { host: '127.0.0.1', port: Number(flagOf(component, 'healthz-port') ?? KUBELET_HEALTH_PORT) },
  ],
};

const collides = (a: Socket, b: Socket): boolean =>
  a.port === b.port && (a.host === b.host || ANY.includes(a.host) || ANY.includes(b.host));

/** A younger process may be the component itself, which has started since the layout was read. */
const SETTLED_TICKS = 500;

/** `records`: of port-holders.sh. `nowTicks`: when the script started. One holder for each component and process. */
export function parsePortHolders(
  records: readonly (readonly string[])[],
  { components }: Layout,
  nowTicks: number,
): Pick<MachineFacts, 'portHolders'> {
  const holders = records.flatMap(([place = '', id, program = '', group = '', ticks]) => {
    const [socket, pid] = [socketOf(place), Number(id)];
    const unit = /\/([^/]+\.service)$/.exec(group)?.[1];
    const isInPod = group.includes('kubepods');
    if (unit?.startsWith('quorate-')) return [];
    return (Object.keys(SOCKETS) as LayoutComponentName[]).flatMap((name): PortHolder[] => {
      const component = components[name];
      if (component === undefined || !SOCKETS[name](component).some((one) => collides(one, socket))) return [];
      // While a static pod is replaced, it has two processes.
      const mayBeOwn = nowTicks - Number(ticks) < SETTLED_TICKS || (isInPod && component.pid !== undefined);
      const isOwnUnit = unit !== undefined && unit === component.unit;
      if (pid === component.pid || isOwnUnit || (program === name.slice(0, 15) && mayBeOwn)) return [];
      const owner = { ...(unit !== undefined && { unit }), ...(isInPod && { isInPod }) };
      return [escapeControlCharacters({ component: name, port: socket.port, pid, program, ...owner })];
    });
  });
  const portHolders = holders
    .toSorted((a, b) => a.port - b.port)
    .filter((one, at, all) => all.findIndex((same) => same.component === one.component && same.pid === one.pid) === at);
  return portHolders.length === 0 ? {} : { portHolders };
}

/** `a foreign etcd (etcd.service) holds port 2379` */
export function describeHolder({ program, unit, isInPod, pid, port }: PortHolder): string {
  return `a foreign ${program} (${isInPod ? `process ${pid}, in a pod` : (unit ?? `process ${pid}`)}) holds port ${port}`;
}

/** Says of each member that is down what has its port. */
export function withConflicts(
  etcd: ObservedEtcd,
  machines: Readonly<Record<string, { readonly facts?: MachineFacts }>>,
): ObservedEtcd {
  const members = etcd.members.map((member) => {
    const holder = machines[member.name]?.facts?.portHolders?.find(({ component }) => component === 'etcd');
    return holder === undefined || member.status ? member : { ...member, conflict: describeHolder(holder) };
  });
  return { ...etcd, members };
}
