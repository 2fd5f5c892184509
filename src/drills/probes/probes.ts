// All probes of one history: prepare them, start them, stop them, and read the final state.

import type tls from 'node:tls';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { readOperatorKubeconfig } from '../../cluster/kube/connect.ts';
import { apiIdentity } from '../../cluster/kube/credentials.ts';
import { type HostNames, machineOfHost, readHostNames } from '../../cluster/observe/lease-holders.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { etcdMachines } from '../../spec/types.ts';
import type { SeriesInfo } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import { type WatchPlan, watchedSeries } from '../watched/probes.ts';
import {
  API_REGISTERS,
  apiClient,
  apiSeries,
  CONFIG_MAPS,
  createSetWriter,
  NAMESPACE,
  readApiRegisters,
  readSet,
  removeSets,
  serverSeries,
} from './api.ts';
import { type Application, applicationSeries } from './application.ts';
import {
  connectToMember,
  ETCD_REGISTERS,
  ETCD_SET,
  etcdSeries,
  followLeader,
  readElements,
  readEtcdRegisters,
  readReplicas,
  removeFromEtcd,
} from './etcd.ts';
import { type EtcdAccess, readEtcdAccess } from './etcd-access.ts';
import { findPolicyTestPod, type PolicyTestPod, policySeries } from './guarded-pod.ts';
import { dialTls } from './http1.ts';
import { type Http2Link, http2Link } from './http2.ts';
import { listAndWatch, WATCH_SERIES, WATCHED_KEYS, watchRecorder } from './informer.ts';
import { followBackends, followVip, leaseStates, nodeStates, podStates, stateWriter } from './states.ts';
import {
  API_ADDS_PER_SECOND,
  clientIdAllocator,
  recordProbeOverhead,
  reduceRate,
  type Series,
  startTicking,
} from './ticker.ts';
import { type ProbeTools, WORKLOAD } from './workload.ts';
import { readServiceAddress, type ServiceAddress, workloadHosts, workloadSeries } from './workload-series.ts';

export interface ProbeOptions {
  /** Unique for each history of a cluster, so that no value is written twice. */
  readonly prefix: string;
  readonly isLight: boolean;
  readonly watched?: WatchPlan;
  readonly application?: Application;
}

export interface PreparedProbes {
  /** In the order in which reports show them. */
  readonly series: readonly SeriesInfo[];
  /** What each register holds; one without a value is missing. */
  readonly registers: Readonly<Record<string, string>>;
  /** Call once, after the header of the history is written. */
  start(recorder: Recorder): RunningProbes;
}

export interface RunningProbes {
  /** Lowers the rate, except for these series and states, and for probes of applications and policies. */
  slowDown(except: readonly string[]): Promise<void>;
  /** Records pending operations and closes everything, within three seconds. Idempotent. */
  stop(): Promise<void>;
  /**
   * Writes what all sets, registers and etcd members hold, after `stop` on a healthy cluster. Throws KUBE_FAILED,
   * API_UNREACHABLE, ETCD_UNAVAILABLE, WAIT_TIMED_OUT.
   */
  readFinals(ctx: Context): Promise<void>;
}

/** The prefix becomes part of Kubernetes object names (RFC 1123). */
const PREFIX = /^[a-z0-9]([a-z0-9-]{0,60}[a-z0-9])?$/;
/** How soon a watch notices that it has ended silently (http2.ts). */
const WATCH_INTERVAL_MS = 1_000;

/**
 * Reads credentials and registers; prepareWorkload comes first. The first operations may fail, until all connections
 * exist. Throws API_UNREACHABLE, KUBE_FAILED, ETCD_UNAVAILABLE.
 */
export async function prepareProbes(ctx: Context, tools: ProbeTools, options: ProbeOptions): Promise<PreparedProbes> {
  const { prefix } = options;
  if (!PREFIX.test(prefix)) throw new QuorateError('INTERNAL', `invalid object name: ${prefix}`);
  const { fleet } = tools;
  const kube = await tools.kube(ctx);
  await removeSets(kube);
  await removeFromEtcd(ctx, fleet, 'sets');
  const api = apiIdentity(await readOperatorKubeconfig(ctx, fleet));
  const etcd = await readEtcdAccess(ctx, fleet);
  const place = await readServiceAddress(kube);
  const guarded = await findPolicyTestPod(kube);
  const registers = await readRegisters(ctx, fleet, kube);
  const controller = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, controller.signal]) };
  let atFullRate: readonly string[] | undefined;
  const isSlow = (name: string) => atFullRate !== undefined && !atFullRate.includes(name);
  const hosts = await readHostNames(ctx, fleet);
  const parts = makeParts(own, fleet, options, { api, etcd, place, guarded }, isSlow);
  return {
    series: parts.infos,
    registers,
    start: (recorder) => {
      const end = startParts(own, fleet, parts, recorder, hosts);
      let stopping: Promise<void> | undefined;
      const stop = () => {
        stopping ??= end().finally(() => controller.abort());
        return stopping;
      };
      own.signal.addEventListener('abort', () => void stop(), { once: true });
      return {
        slowDown: async (except) => {
          atFullRate = except;
        },
        stop,
        readFinals: (finalCtx) => writeFinals(finalCtx, tools, prefix, parts.ledger.names, recorder),
      };
    },
  };
}

interface Access {
  readonly api: tls.SecureContext;
  readonly etcd: EtcdAccess;
  readonly place: ServiceAddress;
  readonly guarded: PolicyTestPod | undefined;
}

type Parts = ReturnType<typeof makeParts>;

/** Opens no connection yet. */
function makeParts(
  ctx: Context,
  fleet: Fleet,
  { prefix, isLight, watched, application }: ProbeOptions,
  { api, etcd, place, guarded }: Access,
  isSlow: (name: string) => boolean,
) {
  const { spec } = fleet;
  const { host, port, url } = spec.endpoint;
  const etcdLinks: ReadonlyMap<string, Http2Link> = new Map(
    etcdMachines(spec).map(({ name }) => [name, connectToMember(ctx, fleet, name, etcd)]),
  );
  const ledger = createSetWriter(prefix, apiClient(api, host, port, 'new'));
  const additions: Series = {
    info: {
      name: 'api-add',
      title: 'add through the VIP, reused connection',
      connection: 'reused',
      intervalMs: Math.round(1000 / API_ADDS_PER_SECOND),
    },
    client: apiClient(api, host, port, 'reused'),
    next: () => ledger.next(),
  };
  const ofCluster = [
    ...apiSeries(spec, api, prefix),
    additions,
    ...serverSeries(spec, api),
    ...etcdSeries(spec, etcdLinks, prefix),
    ...workloadSeries(ctx, fleet, place),
  ].map((one): Series => ({ ...one, isSlow: () => isSlow(one.info.name) }));
  const ofPolicies = guarded === undefined ? [] : policySeries(spec, guarded);
  const own = [...ofCluster, ...ofPolicies].map((one) => (isLight ? reduceRate(one) : one));
  const series = [
    ...own,
    ...(application === undefined ? [] : [applicationSeries(application)]),
    ...(watched === undefined ? [] : watchedSeries(ctx, fleet, watched)),
  ];
  const watch: SeriesInfo = {
    name: WATCH_SERIES,
    title: 'watch of registers and sets through the VIP',
    connection: 'stream',
    intervalMs: WATCH_INTERVAL_MS,
    keys: WATCHED_KEYS,
  };
  const infos: readonly SeriesInfo[] = [...series.map(({ info }) => info), watch];
  const watchLink = http2Link(url, dialTls({ host, port, secureContext: api, alpn: ['h2'] }));
  return { series, infos, ledger, watchLink, etcdLinks, members: etcd.members, isSlow };
}

/** Returns a function that stops everything. */
function startParts(ctx: Context, fleet: Fleet, parts: Parts, target: Recorder, hosts: HostNames): () => Promise<void> {
  const { series, watchLink, etcdLinks, ledger, members, isSlow } = parts;
  let isOver = false;
  // Drop errors caused by closing the connections: clients did not see them.
  const recorder: Recorder = {
    ...target,
    write: (record) => {
      if (!isOver) target.write(record);
    },
  };
  const write = stateWriter(recorder);
  const nodes = workloadHosts(fleet.spec).map(({ name }) => name);
  const pods = `/api/v1/namespaces/${NAMESPACE}/pods`;
  listAndWatch(watchLink, CONFIG_MAPS, {}, watchRecorder(recorder));
  listAndWatch(watchLink, '/api/v1/nodes', {}, nodeStates(write));
  listAndWatch(watchLink, pods, { labelSelector: `app=${WORKLOAD}` }, podStates(write, nodes));
  const leases = leaseStates(write, (host) => machineOfHost(fleet.spec, host, hosts));
  listAndWatch(watchLink, '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases', {}, leases);
  const lines = [...followVip(ctx, fleet, write), ...followBackends(ctx, fleet, write)];
  const links = [watchLink, ...etcdLinks.values()];
  for (const link of links) link.start();
  const numbers = clientIdAllocator();
  const running = [
    recordProbeOverhead(recorder),
    ...[...etcdLinks].map(([name, link]) => followLeader(link, name, write, members, () => isSlow('etcd-leader'))),
    // Stagger the series: if all started at once, they would delay each other.
    ...series.map((one, index) => startTicking(one, recorder, numbers, (one.info.intervalMs * index) / series.length)),
  ];
  return async () => {
    // A missing operation would look as if it had never been sent, so all are awaited.
    await Promise.all(running.map((each) => each.stop()));
    isOver = true;
    await ledger.stop();
    for (const { client } of series) client.close();
    for (const each of [...links, ...lines]) each.close();
  };
}

async function writeFinals(
  ctx: Context,
  { fleet, kube: connect }: ProbeTools,
  prefix: string,
  sets: readonly string[],
  recorder: Recorder,
): Promise<void> {
  const kube = await connect(ctx);
  const write = (key: string, present: readonly string[]) =>
    recorder.write({ kind: 'final', t: recorder.now(), key, present });
  for (const key of sets) write(key, await readSet(kube, key));
  write(ETCD_SET, await readElements(ctx, fleet, prefix));
  const registers = await readRegisters(ctx, fleet, kube);
  for (const key of [...API_REGISTERS, ...ETCD_REGISTERS])
    write(key, registers[key] === undefined ? [] : [registers[key]]);
  for (const replica of await readReplicas(ctx, fleet))
    recorder.write({ kind: 'replica', t: recorder.now(), ...replica });
}

async function readRegisters(ctx: Context, fleet: Fleet, kube: KubeClient): Promise<Record<string, string>> {
  return { ...(await readApiRegisters(kube)), ...(await readEtcdRegisters(ctx, fleet)) };
}
