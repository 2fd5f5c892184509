// Each input of `doctor` is taken away in turn: a check that needs it is not ok.
import { describe, expect, it } from 'vitest';
import { renderDoctor } from '../../../src/cli/commands/doctor.ts';
import type { HostInspection } from '../../../src/cluster/observe/inspect-host.ts';
import type { ObservedMachine } from '../../../src/cluster/observe/observed.ts';
import { silentContext } from '../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { HOST_CHECKS, type Host, runHostCheck } from '../../../src/doctor/host/index.ts';
import { runMachineChecks } from '../../../src/doctor/machines/index.ts';
import type { MachineFacts } from '../../../src/node/facts.ts';
import { fakeHost, SPEC } from '../../helpers/host.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec.ts';

const spec = makeSpec({ driver: 'ssh' });

describe('a check of this host', () => {
  /** They use this host itself. */
  const REAL = ['disk-latency', 'hostname', 'sources'];
  const blind: Host = {
    ...fakeHost(),
    read: async () => undefined,
    run: async () => ({ exitCode: 127, stdout: '', stderr: 'not found' }),
    freeBytes: () => Promise.reject(new Error('EIO')),
  };

  /** Notes whether a file was read, a command run or a disk measured. */
  const watched = (uses: string[]): Host => ({
    ...blind,
    read: (path) => blind.read(path).finally(() => uses.push(path)),
    run: (ctx, argv) => blind.run(ctx, argv).finally(() => uses.push(argv.join(' '))),
    freeBytes: (path) => blind.freeBytes(path).finally(() => uses.push(path)),
  });

  it.each([
    ['local machines', SPEC],
    ['hosts over SSH', spec],
  ])('for %s neither passes nor counts as irrelevant if all its inputs fail', async (_what, spec) => {
    const wrong: string[] = [];
    let asked = 0;
    for (const check of HOST_CHECKS.filter(({ id }) => !REAL.includes(id))) {
      const uses: string[] = [];
      const { state, unchecked } = await runHostCheck(silentContext(), check, { host: watched(uses), spec });
      if (uses.length > 0) asked += 1;
      if (uses.length > 0 && (state === 'ok' || (state === 'skipped' && !unchecked))) wrong.push(check.id);
    }
    expect(wrong).toEqual([]);
    expect(asked).toBeGreaterThan(5);
  });
});

describe('a check of machines', () => {
  const inspection: HostInspection = {
    ...{ nameServers: { '/etc/resolv.conf': ['192.0.2.53'] }, firewalls: [], dropping: [], missing: [] },
    ...{ listeners: {}, connectFailures: {}, disk: { writes: 500, p50Ms: 1, p99Ms: 4 } },
  };

  async function uncheckedIf(change: Partial<ObservedMachine>, facts: Partial<MachineFacts> = {}) {
    const { machines } = await healthyCluster(spec);
    const all = Object.entries(machines).map(([name, machine]) => {
      const own = name === 'cp2' ? { facts: { ...machine.facts, ...facts }, ...change } : {};
      return [name, { ...machine, inspection, ...own }];
    });
    const results = runMachineChecks({ spec, observed: { machines: Object.fromEntries(all) } });
    const open = results.filter(({ unchecked }) => unchecked);
    expect(results.filter(({ id, state }) => state === 'ok' && open.some((other) => other.id === id))).toEqual([]);
    return open.map(({ id, machines }) => `${id.replace('machine-', '')} ${machines}`);
  }

  it.each<[string, Partial<ObservedMachine>, Partial<MachineFacts>, string]>([
    ['nothing', {}, {}, ''],
    [
      'the inspection',
      { inspection: undefined },
      {},
      'system disk-latency ports reachability forwarding clients name-servers outside',
    ],
    ['the speed of the disk', { inspection: { ...inspection, disk: undefined } }, {}, 'disk-latency'],
    ['its file systems', {}, { disks: [] }, 'disk'],
    ['its addresses', {}, { addresses: [] }, 'address virtual-ip virtual-ip-network'],
    ['its ids', {}, { bootId: '', machineId: '' }, 'identity'],
    ['its kernel', {}, { kernel: '' }, 'system'],
    ['nft', {}, { tables: undefined }, 'forwarding'],
  ])('names the machine that lacks %s', async (_what, change, facts, ids) => {
    const expected = ids.split(' ').flatMap((id) => (id === '' ? [] : `${id} cp2`));
    expect(await uncheckedIf(change, facts)).toEqual(expected);
  });

  it('claims nothing about a machine that is off, and needs nothing of one that does not exist yet', async () => {
    expect(await uncheckedIf({ state: 'stopped', facts: undefined })).toEqual(
      expect.arrayContaining(['cpu cp2', 'clock cp2']),
    );
    expect(await uncheckedIf({ state: 'absent', facts: undefined })).toEqual([]);
  });
});

it('the last line says how much is unknown', () => {
  const checks = [{ id: 'a', title: 'a', state: 'skipped', evidence: '', unchecked: true }] as const;
  const report = { cluster: 'demo', verdict: 'warning', checks } as const;
  expect(renderDoctor(report, PLAIN_THEME)).toMatch(/can be built as far as checked: .* 0 skipped, 1 not checked$/);
  expect(renderDoctor({ ...report, uninspected: ['cp1'] }, PLAIN_THEME)).toContain('demo could not be checked');
});
