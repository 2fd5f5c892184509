import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import type { StateRecord } from '../../../../src/drills/history/history.ts';
import { createSetWriter } from '../../../../src/drills/probes/api.ts';
import type { Client, HttpRequest, Reply } from '../../../../src/drills/probes/operation.ts';
import { leaseStates, nodeStates, podStates, stateWriter } from '../../../../src/drills/probes/states.ts';
import { reduceRate } from '../../../../src/drills/probes/ticker.ts';
import { workloadObjects } from '../../../../src/drills/probes/workload.ts';
import { failoverClient, workloadSeries } from '../../../../src/drills/probes/workload-series.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { DEADLINE_MS, eventually } from '../../../helpers/eventually.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { memoryRecorder } from './recording.ts';

function writing() {
  const recorder = memoryRecorder();
  const seen = () =>
    (recorder.records as StateRecord[]).map(({ what, subject, value }) => `${what} ${subject} ${value}`);
  return { write: stateWriter(recorder), seen };
}

const ready = (status: string) => ({ conditions: [{ type: 'Ready', status }] });

describe('states', () => {
  it('follow the Ready condition of nodes', () => {
    const { write, seen } = writing();
    const handler = nodeStates(write);
    const node = (status: string) => ({ metadata: { name: 'w1', resourceVersion: '1' }, status: ready(status) });
    handler.listed([node('True')], 1);
    for (const status of ['True', 'Unknown', 'False', 'True'])
      handler.event({ type: 'MODIFIED', object: node(status) }, 2);
    handler.event({ type: 'DELETED', object: node('True') }, 3);
    expect(seen()).toEqual([
      'node w1 Ready',
      'node w1 Unknown',
      'node w1 NotReady',
      'node w1 Ready',
      'node w1 Unknown',
    ]);
  });

  it('count pods that are ready and not terminating', () => {
    const { write, seen } = writing();
    const handler = podStates(write, ['w1', 'w2']);
    const pod = (uid: string, node: string, status: string, deletionTimestamp?: string) => ({
      metadata: {
        name: uid,
        uid,
        resourceVersion: '1',
        ...(deletionTimestamp === undefined ? {} : { deletionTimestamp }),
      },
      spec: { nodeName: node },
      status: ready(status),
    });
    handler.listed([pod('a', 'w1', 'True')], 1);
    expect(seen()).toEqual(['pods w1 1', 'pods w2 0']);
    handler.event({ type: 'ADDED', object: pod('b', 'w2', 'False') }, 2);
    handler.event({ type: 'MODIFIED', object: pod('b', 'w2', 'True') }, 3);
    handler.event({ type: 'MODIFIED', object: pod('a', 'w1', 'True', '2026-01-01T00:00:00Z') }, 4);
    handler.event({ type: 'ADDED', object: pod('c', 'w3', 'True') }, 5);
    handler.event({ type: 'DELETED', object: pod('b', 'w2', 'True') }, 6);
    expect(seen().slice(2)).toEqual(['pods w2 1', 'pods w1 0', 'pods w3 1', 'pods w2 0']);
  });

  it('record the content of the watched leases only', () => {
    const { write, seen } = writing();
    const spec = {
      holderIdentity: 'cp1_x',
      leaseDurationSeconds: 15,
      renewTime: '2026-11-21T21:46:46.500000Z',
      leaseTransitions: 2,
    };
    leaseStates(write).listed(
      [
        { metadata: { name: 'kube-scheduler', resourceVersion: '1' }, spec },
        { metadata: { name: 'apiserver-x', resourceVersion: '1' }, spec },
      ],
      1,
    );
    const renewMs = Date.UTC(2026, 10, 21, 21, 46, 46, 500);
    const value = { holder: 'cp1_x', durationSeconds: 15, acquireMs: 0, renewMs, transitions: 2 };
    expect(seen()).toEqual([`lease kube-scheduler ${JSON.stringify(value)}`]);
  });
});

describe('the ledger', () => {
  function ledgerOf(reply: () => Promise<Reply>) {
    const made: string[] = [];
    const ask = async ({ body }: HttpRequest) => {
      made.push(JSON.parse(body ?? '').metadata.name);
      return reply();
    };
    return { made, ledger: createSetWriter('p', { ask, close: () => {} }) };
  }

  it('begins a set every hundred elements, made beforehand, and each element is new', async () => {
    const { made, ledger } = ledgerOf(async () => ({ kind: 'answer', status: 201, body: '' }));
    expect(ledger.next()).toBeUndefined();
    await eventually(() => expect(ledger.names).toHaveLength(1));
    const added: string[][] = [];
    for (let count = 0; count < 250; count += 1) {
      const { key = '', value = '' } = ledger.next() ?? {};
      added.push([key, value]);
      await delay(0);
    }
    const sizes = ['set-p-1', 'set-p-2', 'set-p-3'].map((name) => added.filter(([key]) => key === name).length);
    expect(sizes).toEqual([100, 100, 50]);
    expect(new Set(added.map(([, value]) => value)).size).toBe(250);
    expect(made).toEqual(['set-p-1', 'set-p-2', 'set-p-3']);
  });

  it('goes on with the old set while the next one cannot be made, and takes a conflict for a lost answer', async () => {
    const replies: Reply[] = [
      { kind: 'answer', status: 409, body: '' },
      { kind: 'none', wasSent: true, error: 'no answer in time' },
      { kind: 'answer', status: 409, body: '' },
    ];
    const { ledger } = ledgerOf(async () => replies.shift() ?? { kind: 'none', wasSent: false, error: 'none left' });
    ledger.next();
    await eventually(() => expect(ledger.names).toHaveLength(1));
    for (let count = 0; count < 130; count += 1) expect(ledger.next()?.key).toBe('set-p-1');
    await eventually(() => expect(ledger.names).toHaveLength(2));
    expect(ledger.next()?.key).toBe('set-p-2');
    await ledger.stop();
  });
});

describe('the workload', () => {
  it('goes to the next address after one that does not answer, and stays there', async () => {
    const asked: string[] = [];
    const client = (name: string, reply: Reply): Client => ({
      ask: async () => {
        asked.push(name);
        return reply;
      },
      close: () => {},
    });
    const both = failoverClient([
      client('dead', { kind: 'none', wasSent: false, error: 'connect ECONNREFUSED' }),
      client('alive', { kind: 'answer', status: 503, body: '' }),
    ]);
    for (let count = 0; count < 3; count += 1) await both.ask({ method: 'GET', path: '/' }, 100);
    expect(asked).toEqual(['dead', 'alive', 'alive']);
  });

  it('is probed over one connection from a node until it breaks; a connect timeout is a failure', async () => {
    const server = createServer((_request, response) => void response.end('OK')).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const connections: Socket[] = [];
    const open: Machine['open'] = async (ctx, argv) => {
      expect(argv.join(' ')).toBe('socat - TCP:10.96.0.9:80,nodelay');
      if (connections.length === 2) return new Promise((_, reject) => ctx.signal.addEventListener('abort', reject));
      return connections[connections.push(connect((server.address() as AddressInfo).port, '127.0.0.1')) - 1] as Socket;
    };
    const fleet = { spec: makeSpec({ workers: 1 }), machine: () => ({ open }) } as unknown as Fleet;
    const series = workloadSeries(silentContext(), fleet, { clusterIp: '10.96.0.9', port: 80, nodePort: 30_000 });
    const reused = series.find(({ info }) => info.name === 'service-reused')?.client;
    const ask = async (deadlineMs = DEADLINE_MS) =>
      (await reused?.ask({ method: 'GET', path: '/health' }, deadlineMs))?.kind;
    expect([await ask(), await ask(), connections.length]).toEqual(['answer', 'answer', 1]);
    const breakIt = async () => {
      const connection = connections.at(-1) ?? expect.fail('there is one');
      await once(connection.destroy(), 'close');
    };
    await breakIt();
    expect([await ask(), connections.length]).toEqual(['answer', 2]);
    await breakIt();
    expect(await ask(50)).toBe('none');
    reused?.close();
    server.close();
  });

  it('is asked by light probes before CoreDNS closes an idle connection', () => {
    const fleet = { spec: makeSpec({ workers: 1 }), machine: () => ({}) } as unknown as Fleet;
    const series = workloadSeries(silentContext(), fleet, { clusterIp: '10.96.0.9', port: 80, nodePort: 30_000 });
    expect(Object.fromEntries(series.map(reduceRate).map(({ info }) => [info.name, info.intervalMs]))).toEqual({
      'nodeport-new': 2_500,
      'nodeport-reused': 2_500,
      'service-new': 5_000,
      'service-reused': 2_500,
    });
  });

  it('runs once a worker, at least twice, and keeps its registers when it is applied again', () => {
    const objects = (workers: number) => workloadObjects(makeSpec({ controlPlanes: 3, workers }));
    for (const [workers, replicas] of [
      [0, 2],
      [1, 2],
      [2, 2],
      [5, 5],
    ] as const)
      expect(objects(workers)).toContainEqual(
        expect.objectContaining({ kind: 'Deployment', spec: expect.objectContaining({ replicas }) }),
      );
    const registers = objects(2).filter(({ metadata }) => /^r\d$/.test(metadata.name));
    expect(registers).toHaveLength(5);
    for (const register of registers) expect(register).not.toHaveProperty('data');
  });
});
