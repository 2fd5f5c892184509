// Registers and sets in the Kubernetes API: ConfigMaps that clients write and read through the virtual IP.
import type tls from 'node:tls';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { DRILL_NAMESPACE } from '../../node/addons/cilium/default-deny.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import type { OperationRecord, SeriesInfo } from '../history/history.ts';
import { connectionPerRequestClient, dialTls } from './http1.ts';
import { RECONNECT_MS, sharedConnectionClient } from './http2.ts';
import type { Client, HttpRequest, Operation } from './operation.ts';
import { INTERVALS, type RunningTask, type Series } from './ticker.ts';

export const NAMESPACE = DRILL_NAMESPACE;
export const API_REGISTERS = ['r1', 'r2', 'r3', 'r4', 'r5'] as const;
export const CONFIG_MAPS = `/api/v1/namespaces/${NAMESPACE}/configmaps`;
/** Prefix of set names; no other name has it. */
export const SET_PREFIX = 'set-';
const SET_LABEL = 'quorate/drill-set';
const FIELD_MANAGER = 'fieldManager=quorate-drill';

/** Replaces the value of a register. The last write wins. */
export const writeRequest = (name: string, value: string): HttpRequest => patch(name, { value });

function patch(name: string, data: Record<string, string>): HttpRequest {
  const path = `${CONFIG_MAPS}/${name}?${FIELD_MANAGER}`;
  return { method: 'PATCH', path, contentType: 'application/merge-patch+json', body: JSON.stringify({ data }) };
}

function createSetQuestion(name: string): HttpRequest {
  const metadata = { name, namespace: NAMESPACE, labels: { [SET_LABEL]: 'true' } };
  const body = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata });
  return { method: 'POST', path: `${CONFIG_MAPS}?${FIELD_MANAGER}`, contentType: 'application/json', body };
}

/** Without a resourceVersion it reads from etcd, so it gets the newest value. */
const readQuestion = (name: string): HttpRequest => ({ method: 'GET', path: `${CONFIG_MAPS}/${name}` });

export interface ConfigMapBody {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
  readonly data?: Readonly<Record<string, string>>;
}

export function readRegister(body: string): Pick<OperationRecord, 'value' | 'revision'> {
  return { value: (JSON.parse(body) as ConfigMapBody).data?.value ?? null, ...parseWriteRevision(body) };
}

/** The revision that a write made. */
export function parseWriteRevision(body: string): Pick<OperationRecord, 'revision'> {
  const { resourceVersion } = (JSON.parse(body) as ConfigMapBody).metadata;
  const revision = Number(resourceVersion);
  if (Number.isSafeInteger(revision)) return { revision };
  throw new Error(`not a revision: ${resourceVersion}`);
}

const CONNECTIONS = [
  ['new', 'new connection'],
  ['reused', 'reused connection'],
] as const;

/** `host` has to be on the API server's certificate. */
export function apiClient(
  secureContext: tls.SecureContext,
  host: string,
  port: number,
  connection: 'new' | 'reused',
): Client {
  const target = { host, port, secureContext };
  if (connection === 'new') return connectionPerRequestClient(dialTls(target), host);
  return sharedConnectionClient(`https://${hostPort(host, port)}`, dialTls({ ...target, alpn: ['h2'] }));
}

/** `api-write-*`, `api-read-*`: what every client of the cluster sees. */
export function apiSeries({ endpoint }: ClusterSpec, secureContext: tls.SecureContext, prefix: string): Series[] {
  const intervalMs = INTERVALS.apiMs;
  return CONNECTIONS.flatMap(([connection, words]) => {
    const client = () => apiClient(secureContext, endpoint.host, endpoint.port, connection);
    return [
      {
        info: {
          name: `api-write-${connection}`,
          title: `write through the VIP, ${words}`,
          connection,
          intervalMs,
        },
        client: client(),
        next: writeOperations(API_REGISTERS, `${prefix}-${connection === 'new' ? 'n' : 'k'}`, (key, value) => ({
          question: writeRequest(key, value),
          read: parseWriteRevision,
        })),
      },
      {
        info: { name: `api-read-${connection}`, title: `read through the VIP, ${words}`, connection, intervalMs },
        client: client(),
        next: registerReads(),
      },
    ];
  });
}

/** `server-read-<machine>-*`: each API server, past the load balancers. */
export function serverSeries(spec: ClusterSpec, secureContext: tls.SecureContext): Series[] {
  return controlPlanes(spec).flatMap(({ name, address }) =>
    CONNECTIONS.map(([connection, words]) => {
      const info: SeriesInfo = {
        name: `server-read-${name}-${connection}`,
        title: `read from the API server of ${name}, ${words}`,
        connection,
        machine: name,
        intervalMs: INTERVALS.serverMs,
      };
      return {
        info,
        client: apiClient(secureContext, address, apiServerPortOf(spec), connection),
        next: registerReads(),
      };
    }),
  );
}

const registerReads = () =>
  readOperations(API_REGISTERS, (key) => ({ question: readQuestion(key), read: readRegister }));

type Asked = Pick<Operation, 'question' | 'read'>;

/** Writes to the registers in turn, each value once: `prefix-1`, `prefix-2`. */
export function writeOperations(keys: readonly string[], prefix: string, ask: (key: string, value: string) => Asked) {
  let count = 0;
  return (): Operation => {
    const key = keys[count % keys.length] ?? '';
    count += 1;
    const value = `${prefix}-${count}`;
    return { name: 'write', key, value, ...ask(key, value) };
  };
}

export function readOperations(keys: readonly string[], ask: (key: string) => Asked) {
  let count = 0;
  return (): Operation => {
    const key = keys[count % keys.length] ?? '';
    count += 1;
    return { name: 'read', key, ...ask(key) };
  };
}

/** A ConfigMap is written as a whole: larger ones make each addition slower. */
const ELEMENTS_PER_SET = 100;
const CREATE_DEADLINE_MS = 2_000;

/** Adds elements that are never removed, so that every acknowledged one can be checked at the end. */
export interface SetWriter extends RunningTask {
  /** The next addition; undefined until the first set exists. */
  next(): Operation | undefined;
  /** The sets so far. */
  readonly names: readonly string[];
}

export const setName = (prefix: string, number: number): string => `${SET_PREFIX}${prefix}-${number}`;

/** Creates the next set when the current set is half full. Keeps using the current set while the API is down. */
export function createSetWriter(prefix: string, client: Client): SetWriter {
  const names: string[] = [];
  let count = 0;
  let index = 0;
  let inSet = 0;
  let isCreating = false;
  let isStopped = false;
  const create = async (): Promise<void> => {
    if (isCreating) return;
    isCreating = true;
    const name = setName(prefix, names.length + 1);
    while (!isStopped) {
      const reply = await client.ask(createSetQuestion(name), CREATE_DEADLINE_MS);
      // 409: an earlier attempt worked, and its response was lost.
      if (reply.kind === 'answer' && (reply.status < 300 || reply.status === 409)) {
        names.push(name);
        break;
      }
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
    isCreating = false;
  };
  return {
    names,
    next: () => {
      const isLast = index >= names.length - 1;
      if (names.length === 0 || (isLast && inSet >= ELEMENTS_PER_SET / 2)) void create();
      if (names.length === 0) return undefined;
      if (inSet >= ELEMENTS_PER_SET && !isLast) {
        index += 1;
        inSet = 0;
      }
      count += 1;
      inSet += 1;
      const key = names[index] ?? '';
      const value = `${prefix}-${count}`;
      return { name: 'add', key, value, question: patch(key, { [value]: '' }), read: parseWriteRevision };
    },
    stop: async () => {
      isStopped = true;
      client.close();
    },
  };
}

/** Values of the registers that have one. */
export async function readApiRegisters(kube: KubeClient): Promise<Readonly<Record<string, string>>> {
  const { items } = await kube.list('ConfigMap', { namespace: NAMESPACE });
  const registers = items.filter(({ metadata }) => (API_REGISTERS as readonly string[]).includes(metadata?.name ?? ''));
  return Object.fromEntries(
    registers.flatMap(({ metadata, data }) => (data?.value === undefined ? [] : [[metadata?.name, data.value]])),
  );
}

/** Removes the sets of earlier drills. */
export async function removeSets(kube: KubeClient): Promise<void> {
  await kube.deleteAll('remove the sets of earlier drills', 'ConfigMap', {
    namespace: NAMESPACE,
    labelSelector: SET_LABEL,
  });
}

/** The elements of a set; none if it does not exist. */
export async function readSet(kube: KubeClient, name: string): Promise<readonly string[]> {
  try {
    const { data } = await kube.get('ConfigMap', { namespace: NAMESPACE, name });
    return Object.keys(data ?? {});
  } catch (error) {
    if (httpStatus(error) === 404) return [];
    throw error;
  }
}
