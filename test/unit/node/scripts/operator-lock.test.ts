// The lock that operators and machines share, as its script keeps it in a directory of the test's own.
import { spawnSync } from 'node:child_process';
import { readFileSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import script from '../../../../src/change/records/operator-lock.sh';
import { LOCK_STALE_SECONDS, libraryCall, renderScript } from '../../../../src/node/scripts/script.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const dir = useDirectory();

function lock(...args: readonly string[]) {
  const text = renderScript(script).replaceAll('/run/quorate', dir);
  const { status, stdout } = spawnSync('sh', ['-c', text, 'lock', ...args], { encoding: 'utf8' });
  return [status, stdout];
}
const FREE = [0, ''];
/** Sets when the last heartbeat was. */
const age = (seconds: number) => {
  const time = Date.now() / 1000 - seconds;
  utimesSync(join(dir, 'operator.lock'), time, time);
};

it('has one holder, who is named to others', () => {
  expect(lock('take', 'a', '{"who":"ann"}')).toEqual(FREE);
  age(-3600);
  expect(lock('take', 'b', '{"who":"bob"}')).toEqual([75, '{"who":"ann"}\n']);
  expect(lock('beat', 'b')).toEqual([75, '']);
  expect(lock('drop', 'b')).toEqual(FREE);
  // Released versions read this file.
  expect(readFileSync(join(dir, 'operator.lock'), 'utf8')).toBe('a\n{"who":"ann"}\n');
  expect(lock('drop', 'a')).toEqual(FREE);
  expect(lock('take', 'b', '{}')).toEqual(FREE);
});

it('is taken over from a holder that is known to be dead, or has missed its heartbeats', () => {
  lock('take', 'a', '{}');
  expect(lock('take', 'b', '{}', 'a')).toEqual(FREE);
  age(-3600);
  expect(lock('take', 'c', '{}')).toEqual([75, '{}\n']);
  age(LOCK_STALE_SECONDS + 1);
  expect(lock('take', 'c', '{}')).toEqual(FREE);
});

it('keeps the time of the last heartbeat', () => {
  lock('take', 'a', '{}');
  age(3600);
  const start = Date.now();
  expect(lock('beat', 'a')).toEqual(FREE);
  expect(statSync(join(dir, 'operator.lock')).mtimeMs).toBeGreaterThan(start - 1000);
});

it('takes a new description only from its holder, and prints it with its age', () => {
  lock('describe', 'a', '{"serial":0}');
  const script = libraryCall('lock-record', 'lock_record').replaceAll('/run/quorate', dir);
  const record = () => spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout.trimEnd().split('\t');
  expect(record()).toEqual(['']);
  lock('take', 'a', '{"serial":1}');
  lock('describe', 'a', '{"serial":2}');
  age(3600);
  lock('describe', 'b', '{"serial":3}');
  const [kind, seconds, holder] = record();
  expect([kind, Number(seconds) >= 3599, holder]).toEqual(['lock', true, '{"serial":2}']);
});
