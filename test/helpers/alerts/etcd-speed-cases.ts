import { JOBS } from '../../../src/node/addons/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, grows, measures, series, turns } from './healthy.ts';

const at = (instance: string) => ({ job: JOBS.etcd, instance });
const buckets = (name: string, above: number, le: number) => measures(name, at('cp2'), above, le);

/** Slowness and errors. */
export const ETCD_SPEED_CASES: readonly AlertCase[] = [
  {
    alert: 'EtcdSlowDisk',
    when: buckets('etcd_disk_wal_fsync_duration_seconds', 0.064, 0.128),
    firesAt: '5m15s',
    fires: [{ labels: { instance: 'cp2' }, summary: 'The etcd disk on cp2 is slow: a sync takes 127.4ms (p99)' }],
    quietWhen: buckets('etcd_disk_wal_fsync_duration_seconds', 0.032, 0.064),
  },
  {
    alert: 'EtcdMemoryHigh',
    when: { [series('go_memstats_sys_bytes', at('cp2'))]: always(1.9e9) },
    firesAt: '10m',
    fires: [{ labels: { instance: 'cp2' }, summary: 'etcd on cp2 uses 90% of its memory limit' }],
    // It has given the memory of a peak back to the kernel.
    quietWhen: {
      [series('go_memstats_sys_bytes', at('cp2'))]: always(1.9e9),
      [series('go_memstats_heap_released_bytes', at('cp2'))]: turns(100e6, 1e9),
    },
  },
  {
    alert: 'EtcdSlowCommits',
    when: buckets('etcd_disk_backend_commit_duration_seconds', 0.256, 0.512),
    firesAt: '10m15s',
    fires: [{ labels: { instance: 'cp2' }, summary: 'etcd on cp2 commits slowly: 509.4ms (p99)' }],
    quietWhen: buckets('etcd_disk_backend_commit_duration_seconds', 0.064, 0.128),
  },
  {
    alert: 'EtcdRequestsFail',
    when: {
      [series('grpc_server_handled_total', { ...at('cp2'), grpc_type: 'unary', grpc_code: 'Unavailable' })]: grows(25),
    },
    firesAt: '5m15s',
    fires: [{ labels: { instance: 'cp2' }, summary: '20% of the requests to etcd on cp2 fail' }],
    quietWhen: {
      [series('grpc_server_handled_total', { ...at('cp2'), grpc_type: 'unary', grpc_code: 'NotFound' })]: grows(25),
    },
  },
  {
    alert: 'EtcdRequestsSlow',
    when: buckets('etcd_server_apply_duration_seconds', 0.2048, 0.4096),
    firesAt: '10m15s',
    fires: [{ labels: { instance: 'cp2' }, summary: 'etcd on cp2 takes 407.6ms to apply a request (p99)' }],
    quietWhen: buckets('etcd_server_apply_duration_seconds', 0.0512, 0.1024),
  },
  {
    alert: 'EtcdLeaderChanges',
    when: { [series('etcd_server_leader_changes_seen_total', at('cp2'))]: '1x3 2x39 3x39 4x39 5x117' },
    firesAt: '31m',
    fires: [{ summary: 'etcd has changed its leader 4 times within an hour' }],
    quietWhen: { [series('etcd_server_leader_changes_seen_total', at('cp2'))]: '1x3 2x39 3x39 4x157' },
  },
  {
    alert: 'EtcdPeersSlow',
    when: measures('etcd_network_peer_round_trip_time_seconds', { ...at('cp2'), To: 'ab12' }, 0.2048, 0.4096),
    firesAt: '10m15s',
    fires: [{ labels: { instance: 'cp2', To: 'ab12' }, summary: 'An etcd peer answers cp2 only after 407.6ms (p99)' }],
    quietWhen: measures('etcd_network_peer_round_trip_time_seconds', { ...at('cp2'), To: 'ab12' }, 0.0512, 0.1024),
  },
  {
    alert: 'EtcdProposalsFail',
    when: { [series('etcd_server_proposals_failed_total', at('cp2'))]: turns(0, 8) },
    firesAt: '1m',
    fires: [{ labels: { instance: 'cp2' }, summary: 'etcd on cp2 has failed 8 writes within 15 minutes' }],
    quietWhen: { [series('etcd_server_proposals_failed_total', at('cp2'))]: turns(0, 3) },
  },
];
