// Who holds which role, what load balancers and nodes report: recorded as states whenever a value changes.
import type { Duplex } from 'node:stream';
import { componentOfLease } from '../../cluster/kube/elections.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { lineReporter } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { HAPROXY_STATS_SOCKET } from '../../node/paths.ts';
import { renderScript, scriptArgv } from '../../node/scripts/script.ts';
import { loadBalancers } from '../../spec/types.ts';
import type { LeaseValue, StateRecord } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import { RECONNECT_MS } from './http2.ts';
import type { InformerHandler, WatchedObject } from './informer.ts';
import { INTERVALS } from './ticker.ts';
import watchAddresses from './watch-addresses.sh';

/** Writes a value unless it equals the subject's last value in the same term. */
export type WriteState = (what: StateRecord['what'], subject: string, value: string, term?: number) => void;

export function stateWriter(recorder: Recorder): WriteState {
  const last = new Map<string, string>();
  return (what, subject, value, term) => {
    const id = `${what} ${subject}`;
    const state = term === undefined ? value : `${value} ${term}`;
    if (last.get(id) === state) return;
    last.set(id, state);
    recorder.write({ kind: 'state', t: recorder.now(), what, subject, value, term });
  };
}

export interface LinesHandler {
  /** The command has started; the stream is its standard input. */
  started?(stream: Duplex): void;
  line(text: string): void;
  /** The command exited or failed to start; it is retried soon. */
  gone?(error: unknown): void;
}

/** A command on a machine that keeps printing lines. */
export interface LineStream {
  /** Its standard input while it runs. */
  stream(): Duplex | undefined;
  close(): void;
}

/** Runs a command on a machine again and again, until it is closed or the context is aborted. */
export function followLines(
  ctx: Context,
  machine: Machine,
  argv: readonly string[],
  handler: LinesHandler,
): LineStream {
  const controller = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, controller.signal]) };
  let stream: Duplex | undefined;
  let retry: NodeJS.Timeout | undefined;
  const again = (error: unknown) => {
    stream = undefined;
    if (own.signal.aborted) return;
    handler.gone?.(error);
    retry = setTimeout(start, RECONNECT_MS);
  };
  const start = () => {
    machine.open(own, argv).then((opened) => {
      stream = opened;
      readLines(opened, handler.line, again);
      handler.started?.(opened);
    }, again);
  };
  start();
  return {
    stream: () => stream,
    close: () => {
      controller.abort();
      clearTimeout(retry);
      stream?.destroy();
    },
  };
}

function readLines(stream: Duplex, line: (text: string) => void, ended: (error: unknown) => void): void {
  let problem: unknown = new Error('the command exited');
  stream.setEncoding('utf8');
  stream.on('data', lineReporter(line).add);
  stream.on('error', (error) => {
    problem = error;
  });
  stream.on('close', () => ended(problem));
}

/** Separates the existing addresses from later changes. */
const LISTED = 'listed';
const ADDRESS_SCRIPT = renderScript(watchAddresses, { END_OF_LIST: LISTED });

/** Whether a line of ip(8) adds or deletes the address; undefined: it is about another one. */
export function readAddressLine(line: string, address: string): boolean | undefined {
  return line.includes(` inet ${address}/`) ? !line.startsWith('Deleted ') : undefined;
}

/** State `vip` of each machine that may hold it. */
export function followVip(ctx: Context, fleet: Fleet, write: WriteState): readonly LineStream[] {
  const { vip } = fleet.spec.endpoint;
  if (vip === undefined) return [];
  return loadBalancers(fleet.spec).map(({ name }) => {
    let isListed = false;
    let wasThere = false;
    return followLines(ctx, fleet.machine(name), scriptArgv(ADDRESS_SCRIPT), {
      started: () => {
        isListed = false;
        wasThere = false;
      },
      line: (text) => {
        const isThere = text === LISTED ? wasThere : readAddressLine(text, vip);
        if (text === LISTED) isListed = true;
        wasThere = isThere ?? wasThere;
        if (isListed && isThere !== undefined) write('vip', name, isThere ? 'yes' : 'no');
      },
      gone: (error) => {
        // An unreachable local machine is powered off, so it does not hold the virtual IP.
        if (fleet.provider !== undefined && hasCode(error, 'MACHINE_UNREACHABLE')) write('vip', name, 'no');
      },
    });
  });
}

const BACKEND = 'kube-apiserver';

/** A server in `show servers state` of HAProxy; undefined for other lines. */
export function readServerLine(line: string): { readonly server: string; readonly isUp: boolean } | undefined {
  const [, backend, , server, , state] = line.split(' ');
  if (backend !== BACKEND || server === undefined || state === undefined) return undefined;
  // srv_op_state 2: running.
  return { server, isUp: state === '2' };
}

/** State `backend` of each HAProxy, read over one connection to its socket. NGINX does not report it. */
export function followBackends(ctx: Context, fleet: Fleet, write: WriteState): readonly LineStream[] {
  if (fleet.spec.loadBalancer.type !== 'haproxy') return [];
  return loadBalancers(fleet.spec).map(({ name }) =>
    followLines(ctx, fleet.machine(name), ['socat', '-', `UNIX-CONNECT:${HAPROXY_STATS_SOCKET}`], {
      started: (stream) => {
        stream.write('prompt\n');
        const asking = setInterval(() => {
          if (!stream.destroyed) stream.write(`show servers state ${BACKEND}\n`);
        }, INTERVALS.stateMs);
        stream.on('close', () => clearInterval(asking));
      },
      line: (text) => {
        const found = readServerLine(text);
        if (found !== undefined) write('backend', `${name}/${found.server}`, found.isUp ? 'up' : 'down');
      },
    }),
  );
}

interface Condition {
  readonly type: string;
  readonly status: string;
}

export interface NodeObject extends WatchedObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

export interface PodObject extends WatchedObject {
  readonly metadata: WatchedObject['metadata'] & { readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec?: { readonly nodeName?: string };
  readonly status?: { readonly conditions?: readonly Condition[] };
}

export interface LeaseObject extends WatchedObject {
  readonly spec?: {
    readonly holderIdentity?: string;
    readonly leaseDurationSeconds?: number;
    readonly acquireTime?: string;
    readonly renewTime?: string;
    readonly leaseTransitions?: number;
  };
}

function readiness({ status }: NodeObject): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}

/** State `node`. A deleted node is Unknown. */
export function nodeStates(write: WriteState): InformerHandler<NodeObject> {
  const tell = (node: NodeObject) => {
    const ready = readiness(node);
    write('node', node.metadata.name, ready === 'True' ? 'Ready' : ready === 'False' ? 'NotReady' : 'Unknown');
  };
  return {
    listed: (items) => items.forEach(tell),
    event: ({ type, object }) => tell(type === 'DELETED' ? { metadata: object.metadata } : object),
  };
}

/** State `pods`: ready pods on each of `nodes`, and on other nodes once they have had one. */
export function podStates(write: WriteState, nodes: readonly string[]): InformerHandler<PodObject> {
  const pods = new Map<string, PodObject>();
  const seen = new Set(nodes);
  const tell = () => {
    const counts = new Map<string, number>();
    for (const pod of pods.values()) {
      const node = pod.spec?.nodeName;
      if (node === undefined || pod.metadata.deletionTimestamp !== undefined || readiness(pod) !== 'True') continue;
      seen.add(node);
      counts.set(node, (counts.get(node) ?? 0) + 1);
    }
    for (const node of seen) write('pods', node, String(counts.get(node) ?? 0));
  };
  return {
    listed: (items) => {
      pods.clear();
      for (const item of items) pods.set(item.metadata.uid, item);
      tell();
    },
    event: ({ type, object }) => {
      if (type === 'DELETED') pods.delete(object.metadata.uid);
      else pods.set(object.metadata.uid, object);
      tell();
    },
  };
}

/**
 * State `lease`. The holder is the whole identity, `cp1_…`: a restarted leader is another holder. `machineOf`: the
 * machine with a host name.
 */
export function leaseStates(
  write: WriteState,
  machineOf = (host: string): string => host,
): InformerHandler<LeaseObject> {
  const ms = (time: string | undefined) => (time === undefined ? 0 : new Date(time).getTime());
  const tell = ({ metadata, spec = {} }: LeaseObject) => {
    const program = componentOfLease(metadata.name);
    if (program === undefined) return;
    const value: LeaseValue = {
      holder: (spec.holderIdentity ?? '').replace(/^[^_]+(?=_)/, machineOf),
      durationSeconds: spec.leaseDurationSeconds ?? 0,
      acquireMs: ms(spec.acquireTime),
      renewMs: ms(spec.renewTime),
      transitions: spec.leaseTransitions ?? 0,
    };
    write('lease', program, JSON.stringify(value));
  };
  return {
    listed: (items) => items.forEach(tell),
    event: ({ type, object }) => tell(type === 'DELETED' ? { metadata: object.metadata } : object),
  };
}
