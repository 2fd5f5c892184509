import { describe, expect, it } from 'vitest';
import type { PlanReport } from '../../../src/change/engine/plan.ts';
import { Evidence, type Irreversible } from '../../../src/change/plan/irreversible.ts';
import { confirmEffects, type Question } from '../../../src/cli/irreversible.ts';
import { confirmSaved } from '../../../src/cli/operations/saved-plan.ts';
import { withConfirmHint } from '../../../src/cli/options/command-line.ts';
import type { GlobalOptions } from '../../../src/cli/options/global-options.ts';
import { openSession, type Session } from '../../../src/cli/session.ts';
import type { QuorateError } from '../../../src/core/errors.ts';
import { recordingContext } from '../../helpers/context.ts';
import { fakeIo } from './harness.ts';

const off = (name: string): Irreversible => ({ effect: 'frees-pods', name, text: `${name} may run` });
const lost = (claim: string): Irreversible => ({
  effect: 'deletes-data',
  name: claim,
  text: `${claim} is lost`,
  volume: { name: `pvc-${claim}`, claim, machine: 'w1' },
});
const SITE = { cluster: 'prod', irreversible: [off('w1'), off('w2')] };

/** `typed`: on a terminal. */
async function ask(question: Partial<Question>, options: Partial<GlobalOptions>, typed?: string) {
  const { io, stderr } = fakeIo({ isTTY: typed !== undefined, stdin: `${typed}\n` });
  const { session, close } = openSession(io, { output: 'plain', ...options } as GlobalOptions, false);
  const result = await confirmEffects(session, { text: 'Go on?', irreversible: [off('w1')], ...question })
    .catch((error: QuorateError) => error)
    .finally(close);
  return { result, shown: stderr() };
}

describe('without a terminal', () => {
  it('--yes is refused, and the hint is the whole command', async () => {
    const { result } = await ask(SITE, { yes: true, confirmed: ['w2'] });
    const argv = ['restore', 'my backup', '--confirm', 'w2'];
    expect(withConfirmHint(result as QuorateError, argv, {}).hint).toBe(
      "make sure that w1 is off, then run: quorate restore 'my backup' --confirm w2 --yes --confirm prod,w1",
    );
  });

  it('the hint does not ask to switch off the host that replaces a machine', async () => {
    const { result } = await ask({ irreversible: [{ ...off('w1'), isReplaced: true }, off('w2')] }, { yes: true });
    expect(result).toMatchObject({ hint: 'make sure that the former w1, w2 are off' });
  });

  it('the names pass, in any order, but do not replace --yes', async () => {
    expect((await ask(SITE, { confirmed: ['w2', 'prod', 'w1'] })).result).toEqual(expect.arrayContaining(['w1', 'w2']));
    expect((await ask({}, { yes: true, confirmed: ['w1'] })).result).toContain('w1');
    expect((await ask({}, { confirmed: ['w1'] })).result).toMatchObject({ code: 'CONFIRMATION_NEEDED' });
  });

  it("another cluster's name is refused first", async () => {
    expect((await ask(SITE, { confirmed: ['test', 'w1'] })).result).toMatchObject({ code: 'ABORTED' });
  });

  it.each([
    [['--confirm', 'w1'], '--confirm shop/b,shop/a'],
    [['--confirm=w1,shop/b'], '--confirm shop/b --confirm shop/a'],
  ])("a machine's name gives up no data, and the hint replaces it: %j", async (flags, expected) => {
    const confirmed = flags.join(' ').slice('--confirm '.length).split(',');
    const { result } = await ask({ irreversible: [lost('shop/b'), lost('shop/a')] }, { yes: true, confirmed });
    const { message, hint } = withConfirmHint(result as QuorateError, ['reset', 'w1', '--yes', ...flags], {});
    expect(message).toContain('--confirm w1 covers none of this: data is given up by claim');
    expect(hint).toBe(`copy the data that you still need, then run: quorate reset w1 --yes ${expected}`);
  });

  it('the name of the cluster does not say that a machine of that name is off', async () => {
    const question = { cluster: 'w1' };
    expect((await ask(question, { confirmed: ['w1'] })).result).toMatchObject({ data: { confirm: ['w1'] } });
    expect((await ask(question, { confirmed: ['w1', 'w1'] })).result).toEqual(['w1']);
  });

  it('a saved plan needs its names, and takes no others into the run', async () => {
    const plan = { phases: [{ steps: [{ irreversible: [lost('shop/a')] }] }] } as unknown as PlanReport;
    const [ctx, evidence] = [recordingContext(), new Evidence()];
    const apply = (...confirmed: string[]) =>
      confirmSaved({ ctx, options: { confirmed } } as unknown as Session)(plan, evidence);
    await expect(apply('w1')).rejects.toMatchObject({ data: { confirm: ['shop/a'], unused: ['w1'] } });
    await apply('shop/a', 'shop/b');
    const later = evidence.obtain(ctx, [lost('shop/a'), lost('shop/b')]);
    await expect(later).rejects.toMatchObject({ data: { confirm: ['shop/b'] } });
  });

  it('a trusted device needs no name', async () => {
    expect((await ask({ irreversible: [{ ...off('w1'), device: 'BMC' }] }, { yes: true })).result).toEqual([]);
  });
});

describe('on a terminal', () => {
  it('a lost site costs one question', async () => {
    const { result, shown } = await ask(SITE, {}, 'w2 w1, prod');
    expect(result).toEqual(['w1', 'w2']);
    expect(shown).toContain('If you have seen w1, w2 switched off, type prod,w1,w2:');
  });

  it('data needs each claim, and the prompt says what the names mean', async () => {
    const question = { irreversible: [off('w1'), lost('shop/a')] };
    expect((await ask(question, {}, 'w1')).result).toMatchObject({ code: 'ABORTED' });
    const { result, shown } = await ask(question, {}, 'shop/a w1');
    expect(result).toEqual(['w1', 'shop/a']);
    expect(shown).toContain('If you have seen w1 switched off, and give up this data, type w1,shop/a:');
  });

  it('a list that is too long for a terminal comes as a command, and none of it is left out', async () => {
    const claims = Array.from({ length: 200 }, (_, at) => `shop/data-${at}`);
    const { result } = await ask({ irreversible: claims.map(lost) }, {}, 'y');
    expect(result).toMatchObject({ message: expect.stringContaining('shop/data-199'), data: { confirm: claims } });
  });

  it.each(['y', 'w2', ''])('"%s" is not the name, also with --yes', async (typed) => {
    expect((await ask({}, { yes: true }, typed)).result).toMatchObject({ code: 'ABORTED' });
  });

  it('the prompt shows each warning once, whether its details have it or not', async () => {
    const question = { irreversible: [], details: () => 'plan\n! first', warnings: ['first', 'db stays down'] };
    const { shown } = await ask(question, {}, 'y');
    expect(shown.match(/first|db stays down/g)).toEqual(['first', 'db stays down']);
  });
});
