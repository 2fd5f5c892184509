import { JOBS } from '../../../src/node/addons/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, crashes, ends, powerOff, type Series, series, turns, up } from './healthy.ts';

const GIB = 1024 ** 3;
const at = (instance: string) => ({ job: JOBS.etcd, instance });
const leaderOf = (value: string, ...names: readonly string[]): Series =>
  Object.fromEntries(names.map((name) => [series('etcd_server_has_leader', at(name)), value]));
const size = (value: string, name = 'etcd_mvcc_db_total_size_in_bytes'): Series => ({
  [series(name, at('cp2'))]: value,
});
const cp2 = { instance: 'cp2', job: 'etcd' };

/** Quorum, members, space. */
export const ETCD_CASES: readonly AlertCase[] = [
  {
    alert: 'EtcdQuorumLost',
    when: powerOff('cp1', 'cp2'),
    firesAt: '2m',
    fires: [{ summary: 'etcd has lost its quorum: 1 of 3 members are up, 2 are needed' }],
    quietWhen: powerOff('cp1'),
  },
  {
    alert: 'EtcdNoLeader',
    when: leaderOf(turns(1, 0), 'cp1', 'cp2', 'cp3'),
    firesAt: '2m',
    fires: [{ summary: 'etcd has had no leader for a minute' }],
    quietWhen: leaderOf('1x3 0x2 1x234', 'cp1', 'cp2', 'cp3'),
  },
  {
    alert: 'EtcdSurvivesNoFailure',
    when: powerOff('cp3'),
    orWhen: crashes(JOBS.etcd, 'cp3'),
    firesAt: '3m',
    fires: [{ summary: 'The next failure stops writes: only 2 of 3 etcd members are up, and 2 are needed' }],
    quietWhen: powerOff('w1', 'w2'),
  },
  {
    alert: 'EtcdMemberDown',
    when: ends(JOBS.etcd, 'cp2'),
    orWhen: crashes(JOBS.etcd, 'cp2'),
    firesAt: '4m',
    fires: [{ labels: cp2, summary: 'The etcd member on cp2 is down, but its machine is up' }],
    // cp1 is back after two and a half minutes.
    quietWhen: { ...powerOff('cp2'), [up(JOBS.etcd, 'cp1')]: '1x3 0x9 1x226' },
  },
  {
    alert: 'EtcdMemberCutOff',
    when: leaderOf(turns(1, 0), 'cp2'),
    firesAt: '3m',
    fires: [{ labels: cp2, summary: 'The etcd member on cp2 is cut off from the leader' }],
    quietWhen: leaderOf(turns(1, 0), 'cp1', 'cp2', 'cp3'),
  },
  {
    alert: 'EtcdClusterSize',
    when: { [series('etcd_network_known_peers', { ...at('cp1'), Local: 'cp1', Remote: 'stranger' })]: turns(0, 1) },
    firesAt: '11m',
    fires: [{ summary: 'etcd has 4 members instead of 3' }],
    // A member that is down is one all the same.
    quietWhen: powerOff('cp2'),
  },
  {
    alert: 'EtcdDatabasesDiffer',
    when: size(turns(200e6, 500e6), 'etcd_mvcc_db_total_size_in_use_in_bytes'),
    firesAt: '11m',
    fires: [{ summary: 'etcd members have different amounts of data: the largest has 2.5 times the smallest' }],
    quietWhen: size(turns(200e6, 240e6), 'etcd_mvcc_db_total_size_in_use_in_bytes'),
  },
  {
    alert: 'EtcdDatabaseNearlyFull',
    when: size(turns(6 * GIB, 7 * GIB)),
    firesAt: '6m',
    fires: [{ labels: cp2, summary: 'The etcd database on cp2 uses 87.5% of its quota' }],
    quietWhen: size(always(6 * GIB)),
  },
  {
    alert: 'EtcdDatabaseGrows',
    // 8 MiB in 15 seconds: 7.5 GiB in four hours. Two samples make a line.
    when: size(`${GIB}+${8 * 1024 ** 2}x240`),
    firesAt: '10m15s',
    fires: [{ labels: cp2, summary: 'The etcd database on cp2 will reach its quota within four hours' }],
    quietWhen: size(`${GIB}+${4 * 1024 ** 2}x240`),
  },
];
