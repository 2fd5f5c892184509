import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { createFleet } from '../../../src/machines/fleet.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { writeSupportBundle } from '../../../src/support/support-bundle.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

it('the support bundle of a cluster that is gone is private, says what it lacks, and overwrites nothing', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-support-'));
  vi.stubEnv('QUORATE_STATE_DIR', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const overrides = {
    proxy: { http: 'http://me:first-word@proxy.test' },
    powerOffCommand: ['ipmitool', '-P', 'second-word'],
    addons: [{ name: 'shop', chart: 'shop', values: { a: 'third-word' } }],
  };
  const fail = () => Promise.reject(new QuorateError('MACHINE_UNREACHABLE', 'no route to host'));
  const machine = (_spec: unknown, { name }: { name: string }) =>
    ({ name, exec: fail, readFile: fail }) as unknown as Machine;
  const fleet = createFleet(makeSpec({ prefix: '127.0.0', controlPlanes: 1, workers: 1, overrides }), (kind) => ({
    kind,
    machine,
  }));
  const options = {
    path: join(directory, 'bundle.tar.gz'),
    lines: 10,
    diagnose: async () => ({ situations: [] }),
    version: { quorate: 'test' },
  };
  const { files, unread } = await writeSupportBundle(silentContext(), fleet, options);
  expect(files).toEqual(expect.arrayContaining(['cluster.yaml', 'health.yaml', 'status.yaml', 'version.yaml']));
  expect(unread).toContainEqual({ what: 'machines/w1', why: 'no route to host' });
  expect(statSync(options.path).mode & 0o777).toBe(0o600);
  const text = execFileSync('tar', ['-xzOf', options.path]).toString();
  expect(text).toMatch(/Could not be read:.*the Secrets in the API.*proxy\.test/s);
  expect(text).not.toContain('-word');
  await expect(writeSupportBundle(silentContext(), fleet, options)).rejects.toThrow('exists');
});
