// A clock that was wrong is right again.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import { clockStep } from '../../../../src/drills/faults/clock.ts';
import { faultsHere } from '../../../helpers/machines/faults-here.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const IMITATED = `date() { if [ "$1" = -s ]; then echo "$2" >"$root/set"; else echo 1000000; fi; }
timedatectl() { if [ "$1" = show ]; then echo yes; fi; }
uname() { echo x86_64; }
perl() { if [ -n "\${4:-}" ]; then echo "$4" >"$root/var/tick"; fi; cat "$root/var/tick"; }
`;

it.each([
  ['jumps by 600 s', { seconds: 600 }, 10_000, 120],
  ['runs 5 % too slow', { percent: -5 }, 9_500, 119],
  ['runs 10 % too fast', { percent: 10 }, 11_000, 122],
])('%s, and 20 s later it shows them', async (title, options, tick, uptime) => {
  const spec = makeSpec();
  const { tools, at, remove } = faultsHere(spec, IMITATED);
  const fault = { id: 'r-1', targets: spec.machines.slice(0, 1), options, watchdogSeconds: 90 };
  const read = (path: string) => readFileSync(at(path), 'utf8').trim();
  try {
    for (const directory of ['/var', '/etc']) mkdirSync(at(directory), { recursive: true });
    mkdirSync(at('/proc/uptime').replace(/\/uptime$/, ''));
    writeFileSync(at('/var/tick'), '10000\n');
    writeFileSync(at('/proc/uptime'), '100.00 50.00\n');
    expect(clockStep.title(['cp1'], options, tools.fleet)).toBe(`the clock of cp1 ${title}`);
    await clockStep.prepare?.(silentContext(), tools, fault);
    await clockStep.inject(silentContext(), tools, fault);
    expect(Number(read('/var/tick'))).toBe(tick);
    if ('seconds' in options) expect(read('/var/../set')).toBe('600 seconds');
    writeFileSync(at('/proc/uptime'), `${uptime}.00 50.00\n`);
    await clockStep.heal(silentContext(), tools, fault);
    expect([read('/var/tick'), read('/var/../set')]).toEqual(['10000', '@1000020.000']);
  } finally {
    remove();
  }
});
