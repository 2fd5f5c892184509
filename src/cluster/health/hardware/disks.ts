// Disks that take no writes, or take them slowly.

import { formatDuration } from '../../../core/terminal/format.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { type DiskWrites, describeStall, isFrozenForSnapshot, stalledDisk } from '../../../node/facts/disk-writes.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import type { NextStep } from '../../advice/next-step.ts';
import { type Condition, notApplicable, ok, requireAllMachines, unknown } from '../../findings/condition.ts';
import type { Situation, SituationRule } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { AWAIT_THAW, CHECK_SHARED_STORAGE, cutPower, takeOutOfService } from './advice.ts';

/** 25 times what etcd asks of a disk, and beyond the seek times of a busy hard disk. */
const SLOW_MS = 250;
/** Machines that share a busy disk are slow together, and none of them is to blame. */
const TIMES_SLOWER = 4;

function disksOf({ machines }: Observation, name: string): readonly DiskWrites[] {
  return (machines[name]?.facts ?? machines[name])?.diskWrites ?? [];
}

export const disksTakeWrites: Condition = {
  id: 'disk-writes',
  title: 'disks take writes',
  find: (spec, observed) => stalledDisks(spec, observed),
  summarize: (spec, observed) => {
    const names = spec.machines.map(({ name }) => name);
    const late = names.filter((name) => disksOf(observed, name).some(({ state }) => state === 'waiting'));
    if (late.length > 0) return unknown(`a write waits on ${abbreviateNames(late)}: the disk is busy or hangs`);
    const unprobed = names.filter((name) => disksOf(observed, name).length === 0);
    const result =
      unprobed.length === 0 ? ok('on every machine') : notApplicable(`no probe runs on ${abbreviateNames(unprobed)}`);
    return requireAllMachines(spec.machines, observed, result);
  },
};

const stalledDisks: SituationRule = (spec, observed) => {
  const stalled = spec.machines.flatMap((machine) => {
    const disk = stalledDisk(disksOf(observed, machine.name));
    return disk === undefined ? [] : { machine, disk };
  });
  const adviceFor = (machine: MachineSpec, disk: DiskWrites): NextStep => {
    if (isFrozenForSnapshot(disk)) return AWAIT_THAW;
    return stalled.length > 1 ? CHECK_SHARED_STORAGE : cutPower(spec, observed, machine);
  };
  return stalled.map(
    ({ machine, disk }): Situation => ({
      id: 'disk-stalled',
      where: machine.name,
      title: describeStall(disk, `a disk of ${machine.name}`),
      found: [`it holds ${disk.path}`],
      layer: 'host',
      fails: 'disk-writes',
      breaks: 'disk-writes',
      detail: `${machine.name}: ${describeStall(disk)}`,
      ...adviceFor(machine, disk),
    }),
  );
};

export const slowDisks: SituationRule = (spec, observed) => {
  const slowest = spec.machines.flatMap((machine) => {
    const disks = disksOf(observed, machine.name);
    const [disk] = disks.filter(({ state }) => state === 'ok').sort((a, b) => b.latencyMs - a.latencyMs);
    return disk === undefined || stalledDisk(disks) ? [] : { machine, ...disk };
  });
  return slowest
    .filter(({ latencyMs }) => latencyMs >= SLOW_MS)
    .flatMap(({ machine, path, latencyMs }): readonly Situation[] => {
      const others = slowest.flatMap((one) => (one.machine === machine ? [] : one.latencyMs)).sort((a, b) => a - b);
      const usualMs = others[Math.floor(others.length / 2)];
      if (usualMs === undefined || latencyMs < TIMES_SLOWER * usualMs) return [];
      return [
        {
          id: 'disk-slow',
          where: machine.name,
          title: `a disk of ${machine.name} is slow: a synced write takes ${formatDuration(latencyMs)}`,
          found: [
            `that is the fastest of the last three writes to ${path}`,
            `the median of the other machines is ${formatDuration(usualMs)}`,
          ],
          layer: 'host',
          breaks: 'disk-writes',
          ...takeOutOfService(spec, observed, machine, 'slow'),
        },
      ];
    });
};
