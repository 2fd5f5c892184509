import { JOBS, MACHINE_METRICS } from '../../../src/node/addons/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, powerOff, type Series, series, turns } from './healthy.ts';

const ofW1 = (name: string, values: string, labels: Readonly<Record<string, string>> = {}): Series => ({
  [series(name, { job: JOBS.node, instance: 'w1', ...labels })]: values,
});
const condition = (name: string, values: string) => ofW1(MACHINE_METRICS.nodeCondition, values, { condition: name });
const disk = (metric: string, values: string, mountpoint = '/') =>
  ofW1(`node_filesystem_${metric}`, values, { mountpoint });

/** Machines that are up, and are not ready or short of something. */
export const NODE_CASES: readonly AlertCase[] = [
  {
    alert: 'NodeNotReady',
    when: condition('Ready', turns(1, 0)),
    firesAt: '6m',
    fires: [{ labels: { instance: 'w1' }, summary: 'Node w1 is not ready, but its machine is up' }],
    // One node starts for three minutes, and another has MachineDown.
    quietWhen: { ...condition('Ready', '1x3 0x12 1x223'), ...powerOff('w2') },
  },
  {
    alert: 'NodeUnderPressure',
    when: condition('DiskPressure', turns(0, 1)),
    firesAt: '2m',
    fires: [{ labels: { instance: 'w1', condition: 'DiskPressure' }, summary: 'Node w1 has DiskPressure' }],
    quietWhen: { ...condition('MemoryPressure', always(0)), ...condition('Ready', turns(1, 0)) },
  },
  {
    alert: 'MachineDiskNearlyFull',
    when: { ...disk('avail_bytes', turns(40e9, 4e9), '/opt'), ...disk('size_bytes', always(100e9), '/opt') },
    orWhen: disk('files_free', turns(5e6, 240e3)),
    firesAt: '6m',
    fires: [{ labels: { instance: 'w1' }, summary: 'A disk of w1 has only 4% of its space or inodes free' }],
    // The kubelet keeps images until 85 % are in use. Btrfs has no inodes to count, and nothing grows in /boot.
    quietWhen: {
      ...disk('avail_bytes', turns(40e9, 15e9)),
      ...disk('files_free', always(0)),
      ...disk('files', always(0)),
      ...disk('avail_bytes', always(1e6), '/boot'),
      ...disk('size_bytes', always(1e9), '/boot'),
    },
  },
  {
    alert: 'MachineMemoryLow',
    when: ofW1('node_memory_MemAvailable_bytes', turns(4e9, 400e6)),
    firesAt: '11m',
    fires: [{ labels: { instance: 'w1' }, summary: 'Machine w1 has only 5% of its memory available' }],
    quietWhen: ofW1('node_memory_MemAvailable_bytes', turns(4e9, 1e9)),
  },
  {
    alert: 'ConntrackTableNearlyFull',
    when: ofW1('node_nf_conntrack_entries', turns(2000, 180_000)),
    firesAt: '6m',
    fires: [{ labels: { instance: 'w1' }, summary: 'The conntrack table of w1 is 90% full' }],
    quietWhen: ofW1('node_nf_conntrack_entries', turns(2000, 150_000)),
  },
];
