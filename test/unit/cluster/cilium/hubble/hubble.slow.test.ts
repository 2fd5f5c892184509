// quorate's side of Hubble against an API server with a `hubble` in each agent's pod.
import { afterEach, describe, expect, it } from 'vitest';
import { type Hubble, hubbleOf, requireHubble } from '../../../../../src/cluster/cilium/hubble/hubble.ts';
import { followFlows, readFlows } from '../../../../../src/cluster/cilium/hubble/observe.ts';
import { openPrinter } from '../../../../../src/cluster/cilium/hubble/print.ts';
import { readHubbleStatus } from '../../../../../src/cluster/cilium/hubble/status.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import type { ProgramRun } from '../../../../helpers/api/exec-server.ts';
import { type FakeApi, startApi } from '../../../../helpers/api/kube-server.ts';
import { eventually } from '../../../../helpers/eventually.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { flowLine } from './flows.ts';

let api: FakeApi | undefined;
afterEach(() => api?.close());

const ctx = silentContext();
const podOf = (node: string, ready = true) => ({
  metadata: { name: `cilium-${node}`, namespace: 'kube-system' },
  spec: { nodeName: node },
  status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
});

interface Setting {
  readonly pods?: readonly object[];
  readonly hubble: (run: ProgramRun, words: readonly string[]) => void | Promise<void>;
}

async function start({ pods = [podOf('a'), podOf('b')], hubble }: Setting): Promise<Hubble> {
  const answer = () => ({ body: { kind: 'PodList', items: pods } });
  const started = await startApi(ctx, answer, (run) => hubble(run, run.argv.slice(2)));
  api = started;
  return hubbleOf(['a', 'b'], async () => started.kube);
}

const printing = (lines: Readonly<Record<string, readonly string[]>>) => (run: ProgramRun) => {
  for (const line of lines[run.pod] ?? []) run.print(`${line}\n`);
  run.exit(0);
};
const nodesOf = (flows: readonly { readonly node: string; readonly time: string }[]) =>
  flows.map(({ node, time }) => `${node} ${time.slice(17, -1)}`);

describe('recorded flows', () => {
  const flows = {
    'cilium-a': [flowLine('01', { node: 'a', port: 1 }), flowLine('04', { node: 'a', port: 2 })],
    'cilium-b': [flowLine('02', { node: 'b', port: 3 }), flowLine('03', { node: 'b', port: 4 })],
  };

  it('come from the agents of all nodes, and the limit is for all of them together', async () => {
    const asked: string[][] = [];
    const hubble = await start({
      hubble: (run) => {
        asked.push([...run.argv]);
        printing(flows)(run);
      },
    });
    const found = await readFlows(ctx, hubble, { filters: ['--port', '80'], limit: { end: 'last', flows: 3 } });
    expect(nodesOf(found.flows)).toEqual(['b 02', 'b 03', 'a 04']);
    expect(found.silent).toEqual([]);
    const words = ['observe', '--port', '80', '--last=6', '--output=json'];
    expect(asked).toEqual(Array(2).fill(['hubble', '--server=unix:///var/run/cilium/hubble.sock', ...words]));
  });

  it('are shown without those of nodes that do not answer, which are named', async () => {
    const hubble = await start({
      pods: [podOf('a'), podOf('b', false), podOf('c')],
      hubble: (run) => (run.pod === 'cilium-c' ? run.refuse('no route to host') : printing(flows)(run)),
    });
    const { flows: found, silent } = await readFlows(ctx, hubble, { filters: [] });
    expect(nodesOf(found)).toEqual(['a 01', 'a 04']);
    expect(silent).toEqual([
      { node: 'b', reason: 'its agent is not ready' },
      { node: 'c', reason: 'no route to host' },
    ]);
  });

  it('are an error when every node refuses, in the words of upstream', async () => {
    const hubble = await start({ hubble: (run) => run.exit(1, 'unknown flag: --nonsense\n') });
    const reading = readFlows(ctx, hubble, { filters: ['--nonsense'] });
    await expect(reading).rejects.toMatchObject({
      code: 'COMMAND_FAILED',
      message: expect.stringMatching(/^hubble on [ab]: unknown flag: --nonsense$/),
    });
  });
});

describe('flows that are followed', () => {
  it('go on after a connection breaks, without losing or repeating one', async () => {
    const seen: string[] = [];
    const silent: string[] = [];
    let isBroken = false;
    const hubble = await start({
      pods: [podOf('a')],
      hubble: (run, words) => {
        if (words.includes('--print-raw-filters')) return run.exit(0);
        const since = words.find((word) => word.startsWith('--since='));
        run.print(`${flowLine('01.5', { node: 'a', port: 1 })}\n`);
        if (since === undefined) return void setTimeout(() => run.cut(), 50);
        isBroken = since === '--since=2026-12-20T22:00:01.5Z';
        run.print(`${flowLine('02', { node: 'a', port: 2 })}\n`);
      },
    });
    const stop = new AbortController();
    const following = followFlows(
      { ...ctx, signal: stop.signal },
      hubble,
      { filters: [] },
      {
        onFlows: (flows) => seen.push(...nodesOf(flows)),
        onUnreachable: (nodes) => silent.push(...nodes.map(({ node }) => node)),
      },
    );
    await eventually(() => expect(seen).toEqual(['a 01.5', 'a 02']));
    stop.abort();
    await following;
    expect(isBroken).toBe(true);
    // Nothing of the first node was missed.
    expect(silent).toEqual(['b']);
  });

  it('do not begin with a flag that upstream refuses', async () => {
    const hubble = await start({ hubble: (run) => run.exit(1, 'unknown flag: --nonsense') });
    const follower = { onFlows: () => {}, onUnreachable: () => {} };
    await expect(followFlows(ctx, hubble, { filters: ['--nonsense'] }, follower)).rejects.toThrow('unknown flag');
  });
});

describe('upstream’s printer', () => {
  it('gets the flows on another node if the first one fails', async () => {
    const pods: string[] = [];
    const hubble = await start({
      hubble: async (run, words) => {
        pods.push(run.pod);
        expect(words).toEqual(['observe', '--input-file=-', '--numeric']);
        if (pods.length === 1) return run.cut();
        run.print(`printed ${(await run.input).split('\n').length - 1}`);
        run.exit(0);
      },
    });
    let text = '';
    const printer = openPrinter(ctx, hubble, ['--numeric'], (chunk) => {
      text += chunk.toString();
    });
    const flow = { line: flowLine('01'), node: 'a', time: '', atMs: 0, order: '' };
    printer.print([flow, flow]);
    printer.end();
    await printer.done;
    expect({ text, pods }).toEqual({ text: 'printed 2', pods: ['cilium-a', 'cilium-b'] });
  });
});

describe('what nodes have recorded', () => {
  it('has a line for each, also for those without an agent', async () => {
    const status = {
      num_flows: '4095',
      max_flows: '4095',
      seen_flows: '90000',
      uptime_ns: '3600000000000',
      version: 'v',
    };
    const hubble = await start({
      pods: [podOf('a')],
      hubble: (run) => {
        run.print(JSON.stringify(status));
        run.exit(0);
      },
    });
    expect(await readHubbleStatus(ctx, hubble)).toEqual([
      { node: 'a', recorded: 4095, capacity: 4095, flowsPerSecond: 25, uptimeSeconds: 3600, version: 'v' },
      { node: 'b', problem: 'it has no agent' },
    ]);
  });
});

describe('a cluster that records nothing', () => {
  const cilium = { routing: 'tunnel', kubeProxyReplacement: false, hubble: false } as const;
  const { networking } = makeSpec();

  it.each([
    ['flannel', networking, 'flannel'],
    ['Hubble off', { ...networking, cni: 'cilium', cilium } as const, 'networking.cilium.hubble: false'],
  ])('says so: %s', (_name, own, message) => {
    expect(() => requireHubble(makeSpec({ overrides: { networking: own } }))).toThrow(message);
  });

  it('has no agents', async () => {
    const hubble = await start({ pods: [], hubble: () => {} });
    await expect(hubble.agents()).rejects.toMatchObject({ code: 'HUBBLE_OFF' });
  });
});
