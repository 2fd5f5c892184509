import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { expect, it } from 'vitest';
import script from '../../../src/fence-watcher/vitals.sh';
import { parseVitals } from '../../../src/fence-watcher/vitals.ts';

it.runIf(process.platform === 'linux')('reads the boot of this host', () => {
  const vitals = parseVitals(execFileSync('sh', ['-c', script], { encoding: 'utf8' }));
  expect(vitals?.bootId).toBe(readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
  expect(vitals?.uptimeMs).toBeLessThanOrEqual(uptime() * 1000);
});

it.each([
  ['40.50 9.00 3.00 38/900 77', 'a load of 40.50 on 4 CPUs'],
  // Tasks wait for a dead mount.
  ['400.00 400.00 400.00 1/900 77', undefined],
  ['0.50 0.50 0.50 30/900 77', undefined],
])('takes %s for: %s', (load, overload) => {
  expect(parseVitals(`id 60 4 ${load}\n`)).toEqual({ bootId: 'id', uptimeMs: 60_000, overload });
});
