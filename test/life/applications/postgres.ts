// PostgreSQL on a local volume of w2, with a client outside the cluster, and two pods that can run on any worker.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { expect } from 'vitest';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import { isReady } from '../../../src/cluster/pods/pods.ts';
import { importImage } from '../../support/applications/image.ts';
import { CLUSTER_FILE } from '../../support/cli.ts';
import { apply, get, kubectl, type List } from '../../support/kubectl.ts';
import { postgresImage } from '../../support/upstream/postgres-images.ts';
import { until } from '../../support/wait.ts';
import { print } from '../step.ts';

const SLOWLY = { everyMs: 2_000 };
/** A power cut can leave the lock file empty, and PostgreSQL then refuses to start. */
const START_POSTGRES = `[ -d /data/db ] || { rm -rf /data/new && initdb -A trust -D /data/new && mv /data/new /data/db && sync /data; }
echo 'host all all all trust' > /data/db/pg_hba.conf
rm -f /data/db/postmaster.pid
exec postgres -D /data/db -c listen_addresses='*' -c unix_socket_directories=`;

function workload(kind: string, name: string, replicas: number, container: object, more: object = {}): object {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, imagePullPolicy: 'Never', ...container }] } };
  const spec = { replicas, selector: { matchLabels: labels }, template, ...more };
  return { apiVersion: 'apps/v1', kind, metadata: { name }, spec };
}

/** It needs a volume named data. `first`: a script that runs before PostgreSQL. */
export function postgresContainer(image: string, first = ''): object {
  return {
    image,
    command: ['bash', '-ec', first + START_POSTGRES],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
    readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 2 },
    // On SIGTERM, PostgreSQL would wait for its clients.
    lifecycle: { preStop: { exec: { command: ['pg_ctl', 'stop', '-D', '/data/db', '-m', 'fast'] } } },
  };
}

/** Waits until a LoadBalancer Service has one. */
export function serviceAddress(name: string, namespace = 'default'): Promise<string> {
  const read = ['-n', namespace, 'get', 'service', name, '-o', 'jsonpath={..ingress[0].ip}'];
  return until(`the Service ${name} has an address`, async () => (await kubectl(read)) || undefined, SLOWLY);
}

/** Returns the address of the database's Service. */
export async function deployDatabase(node: string): Promise<string> {
  const { reference, archive } = await postgresImage();
  await importImage(CLUSTER_FILE, node, archive);
  const postgres = postgresContainer(reference);
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const service = { type: 'LoadBalancer', selector: { app: 'db' }, ports: [{ port: 5432 }] };
  await apply(
    workload('StatefulSet', 'db', 1, postgres, { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }] }),
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'db' }, spec: service },
  );
  await untilReadyOn('db', [node]);
  return serviceAddress('db');
}

export async function deployApplications(): Promise<void> {
  await kubectl(['cordon', 'w1']);
  await deployDatabase('w2');
  await kubectl(['uncordon', 'w1']);
  await apply(workload('Deployment', 'web', 2, { image: 'registry.k8s.io/pause:3.10.2' }), {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'web' },
    spec: { minAvailable: 1, selector: { matchLabels: { app: 'web' } } },
  });
}

export async function readyPods(app: string): Promise<readonly V1Pod[]> {
  const { items } = await get<List<V1Pod>>('pods', '-l', `app=${app}`);
  return items.filter((pod) => isReady(pod) && pod.metadata?.deletionTimestamp === undefined);
}

/** Those of the default namespace. */
export async function runningContainers(): Promise<readonly string[]> {
  const { items } = await get<List<V1Pod>>('pods');
  return items.flatMap(({ metadata, status }) =>
    (status?.containerStatuses ?? []).map(
      ({ restartCount, state }) => `${metadata?.name} ${metadata?.uid} ${restartCount} ${JSON.stringify(state)}`,
    ),
  );
}

export async function untilReadyOn(app: string, nodes: readonly string[]): Promise<void> {
  const check = async () => expect((await readyPods(app)).map(({ spec }) => spec?.nodeName).sort()).toEqual(nodes);
  await until(`the pods of ${app} are ready on ${nodes}`, () => check().then(() => true), SLOWLY);
}

/** Before a step that has to move them. */
export async function putWebPodsOnW1(): Promise<void> {
  await kubectl(['cordon', 'w2']);
  await kubectl(['delete', 'pods', '-l', 'app=web', '--field-selector', 'spec.nodeName!=w1']);
  await untilReadyOn('web', ['w1', 'w1']);
  await kubectl(['uncordon', 'w2']);
}

/** At its start, PostgreSQL logs how its last run ended. */
export async function expectCleanShutdown(sinceMs: number): Promise<void> {
  const read = async (): Promise<string | undefined> => {
    const log = await kubectl(['logs', 'db-0', `--since-time=${new Date(sinceMs).toISOString()}`]);
    return log.includes('ready to accept connections') ? log : undefined;
  };
  const log = await until('PostgreSQL has started again', read, SLOWLY);
  expect(log).toContain('database system was shut down at');
  expect(log).not.toContain('automatic recovery');
}

/** Like a connection pool of one, with a query timeout. */
export class DatabaseClient {
  #psql: readonly string[] = [];
  readonly #acknowledged: number[] = [];
  readonly #ending = new AbortController();
  readonly #running: Promise<void>;
  /** A kept cluster has the rows of earlier runs. */
  #next = Date.now();
  #longestGapMs = 0;
  #lastMs: number | undefined;

  constructor(address: string, port?: number) {
    this.connectTo(address, port);
    this.#running = this.#run();
  }

  /** When the latest row was acknowledged. */
  get lastWriteMs(): number {
    return this.#lastMs ?? expect.fail('the database has acknowledged no row');
  }

  /** For the next connection. */
  connectTo(address: string, port = 5432): void {
    const connection = `host=${address} port=${port} user=postgres sslmode=disable connect_timeout=2`;
    this.#psql = ['-XqAt', '-v', 'ON_ERROR_STOP=1', connection];
  }

  async #run(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      await this.#writeUntilBroken();
      await sleep(500);
    }
  }

  async #writeUntilBroken(): Promise<void> {
    const psql = execa('psql', this.#psql, { reject: false, buffer: false, cancelSignal: this.#ending.signal });
    const timeout = setTimeout(() => psql.kill('SIGKILL'), 10_000);
    const insert = () => psql.stdin.write(`insert into writes values (${this.#next++}) returning n;\n`);
    psql.stdin.write('create table if not exists writes (n bigint);\n');
    insert();
    for await (const line of createInterface(psql.stdout)) {
      this.#acknowledged.push(Number(line));
      this.#longestGapMs = Math.max(this.#longestGapMs, Date.now() - (this.#lastMs ?? Date.now()));
      this.#lastMs = Date.now();
      timeout.refresh();
      await sleep(250);
      if (psql.stdin.writable) insert();
    }
    await psql;
    clearTimeout(timeout);
  }

  async untilWritten(): Promise<void> {
    const { length } = this.#acknowledged;
    await until('the database acknowledges a row', async () => this.#acknowledged.length > length || undefined);
  }

  async expectNothingLost(): Promise<void> {
    await this.untilWritten();
    const acknowledged = [...this.#acknowledged];
    const select = () => execa('psql', [...this.#psql, '-c', 'select n from writes'], { timeout: 60_000 });
    const rows = new Set((await until('the rows are read', select, SLOWLY)).stdout.split('\n').map(Number));
    expect(acknowledged.filter((row) => !rows.has(row))).toEqual([]);
    print(`PostgreSQL: has all ${acknowledged.length} acknowledged rows, longest gap ${this.#longestGapMs} ms`);
    this.#longestGapMs = 0;
  }

  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#running;
  }
}
