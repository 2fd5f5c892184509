// What nodes say of each other, in large clusters of fake machines.

import { afterEach, describe, expect, it } from 'vitest';
import { inspectNetwork } from '../../../../src/cluster/network/network.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import type { Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

/** The place of a worker in the cluster is part of its addresses, so 10.42.7.x belongs to w7. */
const numberOf = (name: string) => Number(name.slice(1));

describe('the network inspection of a Cilium cluster', () => {
  let api: FakeApi | undefined;
  afterEach(() => api?.close());

  const cilium = { routing: 'tunnel', kubeProxyReplacement: false, hubble: true } as const;
  const specOf = (workers: number): ClusterSpec => {
    const base = makeSpec({ controlPlanes: 0, workers });
    return { ...base, networking: { ...base.networking, cni: 'cilium', cilium } };
  };

  /** `broken`: two workers whose packets to each other are lost. `idle`: nodes whose agents do not run. */
  async function probe(workers: number, broken: readonly string[], idle: readonly string[] = []) {
    const ctx = recordingContext();
    const spec = specOf(workers);
    const ends = spec.machines.map(({ name }) => ({
      metadata: { name },
      spec: {
        addresses: [{ type: 'CiliumInternalIP', ip: `10.42.${numberOf(name)}.2` }],
        health: { ipv4: `10.42.${numberOf(name)}.9` },
      },
    }));
    const agents = spec.machines.map(({ name }) => ({
      metadata: { name: `cilium-${name}` },
      spec: { nodeName: name },
      status: { conditions: [{ type: 'Ready', status: idle.includes(name) ? 'False' : 'True' }] },
    }));
    api = await startApi(ctx, ({ path }) => ({ body: { items: path.endsWith('/ciliumnodes') ? ends : agents } }));
    let dials = 0;
    const driver = createFakeDriver({
      power: 'running',
      rules: [
        {
          when: ['sh', '-c'],
          answer: ({ argv }, { spec: { name } }) => {
            const targets = [...(argv[2] ?? '').matchAll(/'(10\.42\.(\d+)\.\d+ \d+)'/g)];
            dials += targets.length;
            const isLost = (number: string) => broken.includes(name) && broken.includes(`w${number}`);
            const answers = targets.map(
              ([, target, number = '']) => `${isLost(number) ? 'silent' : 'reached'}\t${target}`,
            );
            const suspects = broken.includes(name) ? broken.map((other) => `suspect\t${other}`) : [];
            return { stdout: [...answers, ...suspects].join('\n') };
          },
        },
      ],
    });
    const nodes = spec.machines.map(({ name }) => ({ name, ready: true }));
    const machines = Object.fromEntries(spec.machines.map(({ name }) => [name, { name, state: 'running', facts: {} }]));
    const observed = { kube: { nodes }, machines } as unknown as Seen;
    const paths = await inspectNetwork(
      ctx,
      createFleet(spec, () => driver),
      observed,
      api.kube,
    );
    return { dials, unanswered: paths.filter(({ answer }) => answer !== 'reached'), paths };
  }

  it('sees one broken pair of 200 nodes, with a few connections for each node', async () => {
    const { unanswered, dials, paths } = await probe(200, ['w3', 'w150']);
    // Seven others each, at two addresses, and the pair that its agents suspect.
    expect(dials).toBeLessThanOrEqual(200 * 7 * 2 + 4);
    expect(new Set(paths.flatMap(({ from, to }) => [from, to])).size).toBe(200);
    expect(new Set(unanswered.flatMap(({ from, to }) => [from, to]))).toEqual(new Set(['w3', 'w150']));
    expect(unanswered[0]).toMatchObject({ what: 'tunnel', cause: 'blocked' });
  });

  it('blames an agent that does not run', async () => {
    const { unanswered } = await probe(3, ['w1', 'w2'], ['w2']);
    expect(unanswered).toEqual([expect.objectContaining({ cause: 'agent', at: 'w2' })]);
  });
});
