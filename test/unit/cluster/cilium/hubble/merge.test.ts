import { describe, expect, it } from 'vitest';
import { parseFlow } from '../../../../../src/cluster/cilium/hubble/flow.ts';
import { FlowMerger } from '../../../../../src/cluster/cilium/hubble/merge.ts';
import { type FlowFields, flowLine } from './flows.ts';

const SYN = { SYN: true };

function merge(...flows: readonly (readonly [second: string, fields?: FlowFields])[]): readonly string[] {
  const merger = new FlowMerger();
  for (const [second, fields] of flows) add(merger, second, fields);
  return merger.rest().map(({ node, time }) => `${node} ${time.slice(17, -1)}`);
}

function add(merger: FlowMerger, second: string, fields?: FlowFields): void {
  const flow = parseFlow(flowLine(second, fields));
  if (flow !== undefined) merger.add(flow);
}

describe('flows of several nodes', () => {
  it('are one list in the order of time, whatever the number of digits', () => {
    const node = (name: string, port: number) => ({ node: name, port });
    expect(
      merge(['02', node('a', 1)], ['01.5', node('a', 2)], ['01.123456789', node('b', 3)], ['01.123', node('c', 4)]),
    ).toEqual(['c 01.123', 'b 01.123456789', 'a 01.5', 'a 02']);
  });

  it('have a packet between two nodes once: where it arrived', () => {
    const sent = { node: 'a', point: 'TO_OVERLAY', flags: SYN };
    expect(merge(['01', sent], ['01.001', { node: 'b', flags: SYN }])).toEqual(['b 01.001']);
  });

  it('have a packet that never arrived', () => {
    const sent = { node: 'a', point: 'TO_OVERLAY', flags: SYN };
    // An answer, an old packet of the same ports, and one to a pod of the same node.
    const others = merge(
      ['01', sent],
      ['01.1', { node: 'b', flags: { SYN: true, ACK: true } }],
      ['20', { node: 'b', flags: SYN }],
      ['01.2', { node: 'a', flags: SYN }],
    );
    expect(others).toContain('a 01');
  });

  it('keep requests and events, which are no packets', () => {
    const line = JSON.stringify({
      lost_events: { source: 'HUBBLE_RING_BUFFER' },
      node_name: 'a',
      time: '2026-12-20T22:00:01Z',
    });
    expect(parseFlow(line)).toMatchObject({ node: 'a', line });
    expect(parseFlow('level=WARN msg="…"')).toBeUndefined();
  });
});

describe('streamed flows', () => {
  it('are given out after the next call, so that slower nodes can fall in', () => {
    const merger = new FlowMerger();
    const times = () => merger.settled().map(({ time }) => time.slice(17, -1));
    add(merger, '02', { port: 1 });
    expect(times()).toEqual([]);
    add(merger, '01', { port: 2 });
    add(merger, '03', { port: 3 });
    expect(times()).toEqual(['01', '02']);
    expect(times()).toEqual(['03']);
    expect(times()).toEqual([]);
  });
});
