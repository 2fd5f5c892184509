// What is derived from the catalogue of components, tried with the real scripts: a change that fails leaves a machine
// as it was, and a reset leaves nothing.

import * as fc from 'fast-check';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { applyFileGroupDiff } from '../../../../src/change/files/managed-files.ts';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { writtenCopyPath } from '../../../../src/change/files/written.ts';
import { machineChange } from '../../../../src/change/own/machine-change.ts';
import { restoreRollbackState, saveRollbackState } from '../../../../src/change/own/rollback-state.ts';
import { wipeMachine } from '../../../../src/change/own/wipe-machine.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { allUnitsOf, CATALOGUE, pathsOf, ROLLING_UPDATE_COMPONENTS } from '../../../../src/node/catalogue.ts';
import { BINARIES_STAMP } from '../../../../src/node/facts/facts.ts';
import type { ClusterSpec, MachineSpec } from '../../../../src/spec/types.ts';
import { RootedMachine } from '../../../helpers/machines/rooted-machine.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { filesFrom } from '../../../helpers/system/files.ts';
import { sourcesBelow } from '../../repo/sources.ts';

const ctx = silentContext();
const spec = makeSpec({ etcdMachines: 3, workers: 1 });
const stacked = makeSpec({ workers: 0 });
const CLUSTERS = [spec, stacked];
const MACHINES = CLUSTERS.flatMap((of) => of.machines.map((machine) => [of, machine] as const));
const observations = new Map<ClusterSpec, Seen>();
beforeAll(async () => {
  for (const of of CLUSTERS) observations.set(of, await healthyCluster(of));
});

let rooted: RootedMachine | undefined;
const newMachine = () => {
  rooted?.remove();
  rooted = new RootedMachine();
  return rooted;
};
afterEach(() => rooted?.remove());

describe('the catalogue', () => {
  it('lists every component that there is', () => {
    const written = sourcesBelow('src/node').flatMap(
      ({ text }) => text.match(/^export const \w+: Component = /gm) ?? [],
    );
    expect(written).toHaveLength(CATALOGUE.length);
  });

  it('has each id and each path once, and a file for each unit', () => {
    for (const of of [CATALOGUE.map(({ id }) => id), CATALOGUE.flatMap(pathsOf)])
      expect(new Set(of).size).toBe(of.length);
    for (const component of CATALOGUE)
      for (const unit of component.units ?? [])
        expect(pathsOf(component).filter((path) => path.startsWith(`/etc/systemd/system/${unit}`))).not.toEqual([]);
  });
});

describe('a change that is rolled back', () => {
  /** A machine as a version of quorate left it that lacked some files and had others in another form. */
  function before(of: ClusterSpec, machine: MachineSpec, fates: readonly string[]): RootedMachine {
    const host = newMachine();
    const input = fileGroupInput(of, observations.get(of) ?? expect.fail(), machine) ?? expect.fail();
    const files = filesFrom(ROLLING_UPDATE_COMPONENTS, input);
    files.forEach(({ path, content, mode }, index) => {
      const fate = path.endsWith('/containerd.service') ? 'same' : fates[index % fates.length];
      if (fate === 'absent') return;
      for (const place of [path, writtenCopyPath(path)])
        host.put(place, fate === 'other' ? `older ${content}` : content, mode);
    });
    host.put(BINARIES_STAMP, '{}', 0o644);
    for (const { units = [] } of ROLLING_UPDATE_COMPONENTS)
      for (const unit of units) if (host.get(`/etc/systemd/system/${unit}`) !== undefined) host.start(unit);
    return host;
  }

  const withoutTimes = (host: RootedMachine) =>
    Object.entries(host.files())
      .filter(([path]) => !path.startsWith('/var/lib/quorate/last-good/'))
      .map(([path, { sha256, mode }]) => [path, sha256, mode]);
  const running = (host: RootedMachine) =>
    Object.entries(host.units()).flatMap(([unit, { active, enabled }]) => (active && enabled ? [unit] : []));

  it('restores every file, removes what came with it, and leaves no new unit running', async () => {
    const fate = fc.constantFrom('same', 'absent', 'other');
    const property = fc.property(
      fc.constantFrom(...MACHINES),
      fc.array(fate, { minLength: 7, maxLength: 40 }),
      async ([of, machine], fates) => {
        const host = before(of, machine, fates);
        const [files, units] = [withoutTimes(host), running(host)];
        const observed = observations.get(of) ?? expect.fail();
        const facts = { ...observed.machines[machine.name]?.facts, files: host.files(), units: host.units() };
        const machines = { ...observed.machines, [machine.name]: { name: machine.name, state: 'running', facts } };
        const input = fileGroupInput(of, { ...observed, machines } as Seen, machine) ?? expect.fail();
        const change = machineChange(input);
        fc.pre(change !== undefined);
        await saveRollbackState(ctx, host.machine, { machine: machine.name }, []);
        for (const { work } of change.parts) await applyFileGroupDiff(ctx, host.machine, work);
        expect(withoutTimes(host)).not.toEqual(files);
        await restoreRollbackState(ctx, host.machine);
        expect(withoutTimes(host)).toEqual(files);
        expect(running(host)).toEqual(units);
      },
    );
    await fc.assert(property, { seed: 17, numRuns: 20 });
  });
});

describe('a reset', () => {
  const OWNERS = [
    '/etc/hosts',
    '/etc/systemd/system/own.service',
    '/etc/haproxy/errors/503.http',
    '/var/lib/quorate/keys/a',
  ];

  async function wipe(host: RootedMachine): Promise<void> {
    const fleet = { spec, wipeForeign: [], machine: () => host.machine } as unknown as Fleet;
    expect(await wipeMachine(ctx, fleet, spec.machines[0] ?? expect.fail())).toBe(true);
  }

  it('removes every file of every component, stops its units, and keeps what is the owner’s', async () => {
    const host = newMachine();
    const data = CATALOGUE.flatMap(({ owns = [], data = [] }) => [
      ...owns,
      ...data.filter((path) => !path.includes('.')),
    ]);
    for (const path of [...CATALOGUE.flatMap(pathsOf), ...data.map((path) => `${path}/content`)]) host.put(path, 'x');
    host.put('/etc/quorate/cluster', `${spec.name}\n`);
    for (const unit of CATALOGUE.flatMap(allUnitsOf)) host.start(unit);
    for (const path of OWNERS) host.put(path, 'x');
    host.start('own.service');
    await wipe(host);
    expect(Object.keys(host.files())).toEqual([...OWNERS].sort());
    expect(Object.keys(host.units())).toEqual(['own.service']);
  });

  it('leaves a load balancer alone that quorate has not set up', async () => {
    const host = newMachine();
    host.put('/etc/quorate/cluster', `${spec.name}\n`);
    host.put('/etc/nginx/nginx.conf', 'x');
    host.start('nginx.service');
    await wipe(host);
    expect(Object.keys(host.files())).toEqual(['/etc/nginx/nginx.conf']);
    expect(host.units()['nginx.service']?.active).toBe(true);
  });
});
