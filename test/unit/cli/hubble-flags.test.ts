import { describe, expect, it } from 'vitest';
import { readFlags } from '../../../src/cli/commands/hubble/flags.ts';

describe('the flags of quorate hubble observe', () => {
  it('are the filters, in their order, and the rest is for quorate', () => {
    const words = ['--verdict', 'DROPPED', '--not', '--pod=kube-system/', '-n', 'shop', '--last', '50', '--numeric'];
    expect(readFlags(words)).toEqual({
      isFollowing: false,
      isJson: false,
      limit: { end: 'last', flows: 50 },
      filters: ['--verdict', 'DROPPED', '--not', '--pod=kube-system/', '-n', 'shop'],
      printing: ['--numeric'],
    });
  });

  it.each([
    [['-o', 'json']],
    [['-ojson']],
    [['--output=jsonpb']],
    [['-f', '-o=json']],
    [['-fo', 'json']],
    [['flows', '--output', 'json']],
    [['-o', 'table', '-o', 'json']],
  ])('ask for JSON: %j', (words) => {
    expect(readFlags(words)).toMatchObject({ isJson: true, filters: [] });
    expect(readFlags(words).isFollowing).toBe(/^-f/.test(words[0] ?? ''));
  });

  it.each([
    [[], { end: 'last', flows: 20 }],
    [['--first=3'], { end: 'first', flows: 3 }],
    [['--since', '5m'], undefined],
    [['--since', '5m', '--last', '7'], { end: 'last', flows: 7 }],
    [['--all'], undefined],
    [['--follow'], undefined],
    [['--follow=false'], { end: 'last', flows: 20 }],
  ])('%j mean %j flows', (words, limit) => {
    expect(readFlags(words).limit).toEqual(limit);
  });

  it.each([
    [['--server', 'x:4245'], '--server: not supported, because quorate manages the connection'],
    [['-fo', 'table'], '-o table needs all flows at once'],
    [['--last', 'ten'], '--last ten: not a number'],
    [['agent-events'], 'agent-events can only be read on a single node'],
  ])('%j are refused: %s', (words, message) => {
    expect(() => readFlags(words)).toThrow(message);
  });
});
