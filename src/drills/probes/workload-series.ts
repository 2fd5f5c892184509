// The workload as clients see it: from outside through NodePorts, and from a node through the Service's address.
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { firstLine } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { type ClusterSpec, isNode, type MachineSpec, workloadMachines } from '../../spec/types.ts';
import { NAMESPACE } from './api.ts';
import askScript from './ask.sh';
import { connectionPerRequestClient, type Dial, dialTcp, keepAliveClient } from './http1.ts';
import { type Client, notSent, type Operation, type Reply } from './operation.ts';
import { followLines, type LineStream } from './states.ts';
import { INTERVALS, type Series } from './ticker.ts';
import { HEALTH_IDLE_TIMEOUT_MS, HEALTH_PATH, WORKLOAD } from './workload.ts';

/** Where the Service can be reached. */
export interface ServiceAddress {
  readonly clusterIp: string;
  readonly port: number;
  readonly nodePort: number;
}

/** Throws KUBE_FAILED if there is no Service. */
export async function readServiceAddress(kube: KubeClient): Promise<ServiceAddress> {
  const { spec } = await kube.get('Service', { namespace: NAMESPACE, name: WORKLOAD });
  const port = spec?.ports?.[0];
  if (spec?.clusterIP === undefined || port?.nodePort === undefined)
    throw new QuorateError('KUBE_FAILED', `Service ${NAMESPACE}/${WORKLOAD} has no address or no NodePort`);
  return { clusterIp: spec.clusterIP, port: port.port, nodePort: port.nodePort };
}

/** Machines that run the workload: those that accept workloads, or every node if none does. */
export function workloadHosts(spec: ClusterSpec): readonly MachineSpec[] {
  const machines = workloadMachines(spec);
  return machines.length > 0 ? machines : spec.machines.filter(isNode);
}

/** Uses one client until it fails, then the next, like a user who knows several addresses. */
export function failoverClient(clients: readonly Client[]): Client {
  let index = 0;
  return {
    ask: async (question, deadlineMs) => {
      const used = index;
      const reply = (await clients[used]?.ask(question, deadlineMs)) ?? notSent('no address to probe');
      if (reply.kind === 'none' && index === used) index = (used + 1) % clients.length;
      return reply;
    },
    close: () => {
      for (const client of clients) client.close();
    },
  };
}

const next = (): Operation => ({ name: 'ask', question: { method: 'GET', path: HEALTH_PATH }, read: () => ({}) });

/** `nodeport-new`, `nodeport-reused`, `service-new`, `service-reused`. */
export function workloadSeries(ctx: Context, fleet: Fleet, place: ServiceAddress): Series[] {
  const machines = workloadHosts(fleet.spec);
  const fromOutside = (make: typeof connectionPerRequestClient) =>
    failoverClient(machines.map(({ address }) => make(dialTcp(address, place.nodePort), address)));
  const fromNode = (make: (machine: Machine) => Client) =>
    failoverClient(machines.map(({ name }) => make(fleet.machine(name))));
  const nodeport = { intervalMs: INTERVALS.nodeportMs, title: 'workload through a NodePort' };
  const service = { intervalMs: INTERVALS.serviceMs, title: "workload through the Service's address, from a node" };
  const series = (
    name: string,
    connection: 'new' | 'reused',
    { title, intervalMs }: typeof nodeport | typeof service,
  ) => ({
    info: { name: `${name}-${connection}`, title: `${title}, ${connection} connection`, connection, intervalMs },
    next,
    ...(connection === 'reused' ? { idleTimeoutMs: HEALTH_IDLE_TIMEOUT_MS } : {}),
  });
  return [
    { ...series('nodeport', 'new', nodeport), client: fromOutside(connectionPerRequestClient) },
    { ...series('nodeport', 'reused', nodeport), client: fromOutside(keepAliveClient) },
    {
      ...series('service', 'new', service),
      client: fromNode((machine) => insideClient(ctx, machine, place)),
    },
    {
      ...series('service', 'reused', service),
      client: fromNode((machine) => keepAliveClient(dialInside(ctx, machine, place), place.clusterIp)),
    },
  ];
}

/** A connection made by a machine, through a command that runs while it is open. */
function dialInside(ctx: Context, machine: Machine, { clusterIp, port }: ServiceAddress): Dial {
  return async (deadlineMs) => {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), deadlineMs);
    const own = { ...ctx, signal: AbortSignal.any([ctx.signal, late.signal]) };
    try {
      return await machine.open(own, ['socat', '-', `TCP:${hostPort(clusterIp, port)},nodelay`]);
    } finally {
      clearTimeout(timer);
    }
  };
}

/** Sends requests from inside a machine, on a new connection each time. */
function insideClient(ctx: Context, machine: Machine, { clusterIp, port }: ServiceAddress): Client {
  const waiting = new Map<string, (reply: Reply) => void>();
  const none = (error: string): Reply => ({ kind: 'none', wasSent: true, error });
  let lines: LineStream | undefined;
  let reason = 'no connection to the machine yet';
  let count = 0;
  const start = () =>
    followLines(ctx, machine, scriptArgv(askScript, [hostPort(clusterIp, port), HEALTH_PATH]), {
      line: (text) => {
        const [id = '', status = '0'] = text.split(' ');
        const answer: Reply = { kind: 'answer', status: Number(status), body: '' };
        waiting.get(id)?.(status === '0' ? none('no answer in time') : answer);
      },
      gone: (error) => {
        reason = firstLine(messageOf(error));
        for (const settle of waiting.values()) settle(none(reason));
      },
    });
  return {
    ask: async (_question, deadlineMs) => {
      lines ??= start();
      const stream = lines.stream();
      if (stream === undefined || stream.destroyed) return notSent(reason);
      count += 1;
      const id = String(count);
      return new Promise((resolve) => {
        const settle = (reply: Reply) => {
          clearTimeout(timer);
          waiting.delete(id);
          resolve(reply);
        };
        const timer = setTimeout(() => settle(none('no answer in time')), deadlineMs);
        waiting.set(id, settle);
        stream.write(`${id}\n`);
      });
    },
    close: () => lines?.close(),
  };
}
