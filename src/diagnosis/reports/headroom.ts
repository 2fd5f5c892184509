// What runs out first. Pure.

import type { Observation } from '../../cluster/observed.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { describeGauge, nearOf, worstShareOf } from './gauge-words.ts';
import { addressCheckOf, gaugesOf } from './gauges.ts';
import type { GaugeReports, Headroom } from './types.ts';

export function headroomOf(spec: ClusterSpec, observed: Observation, reports: GaugeReports): Headroom {
  const [first] = [...gaugesOf(spec, observed, reports)].sort((a, b) => worstShareOf(b) - worstShareOf(a));
  const isMeasured = (name: string) =>
    reports.machines.some(({ machine, gauges }) => machine === name && gauges.length > 0);
  const unread = [
    ...controlPlanes(spec).flatMap(({ name }) => (isMeasured(name) ? [] : name)),
    ...(reports.serviceAddresses ? [] : ['Service addresses']),
    ...(spec.services?.addresses && !addressCheckOf(observed)?.pool ? ['services.addresses'] : []),
  ];
  if (first === undefined) return { unread };
  const { pid: _pid, clients: _clients, ...gauge } = first;
  const share = worstShareOf(gauge);
  return { nearest: { ...gauge, share, isNear: share >= nearOf(gauge), text: describeGauge(gauge) }, unread };
}
