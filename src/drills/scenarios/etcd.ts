// Killed, hung and damaged etcd members, and maintenance under load.
import {
  apiOutage,
  changes,
  FOLLOWER,
  healthy,
  inject,
  LEADER,
  NO_WRITES,
  newEtcdLeader,
  OTHERS_UNAFFECTED,
  outage,
  perProfile,
  signal,
  targetsUnavailable,
  writesRecover,
} from './common.ts';
import type { Expectation, Scenario } from './scenario.ts';

const ONE_FAILS = 'one etcd member fails, its data stays available while a quorum remains';
const THREE_TOLERATE_ONE = 'three etcd members tolerate one failure';
const ELECTION = 'etcd elects a new leader within seconds';
const RECOVERY = 'etcd recovers from an unhealthy member';

const base = { family: 'etcd', needs: { members: 3 }, observeMs: 4_000, deadlineMs: 40_000 } as const;
/** With stacked etcd, the API server on the same machine fails with the member. */
const FOLLOWER_GONE = apiOutage(2_500, 4_000, 'one API server fails with its member');
const LEADER_GONE = [
  outage(
    'api-write-new',
    perProfile(4_000, 2_200),
    'etcd tuning guide: one to two election timeouts, and a client that retries',
  ),
  outage(
    'api-write-reused',
    perProfile(5_000, 4_000),
    'one to two election timeouts, and a client that retries on a reused connection',
  ),
];
/** Proof that the disk is slow: even the fastest write takes long. */
const SLOW_DISK: Expectation = {
  title: 'fastest write to the member with the slow disk',
  metric: { name: 'quickest', series: 'etcd-write-*', on: 'targets' },
  atLeast: 50,
  source: 'ten writes a second take 100 ms each; on a normal disk one of a dozen takes less than 35 ms (measured)',
};
const REWRITE = apiOutage(2_500, 3_000, 'a small database is rewritten in less than a second');

export const ETCD_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'etcd-leader-kill',
    title: 'The etcd leader is killed',
    description:
      'SIGKILL: followers miss its heartbeats and elect another leader within one to two election timeouts. Writes wait meanwhile, and no acknowledged write is lost.',
    proves: [ONE_FAILS, ELECTION, THREE_TOLERATE_ONE],
    tags: ['ci', 'targets'],
    faults: [signal(LEADER, 'etcd', 'KILL')],
    expects: [newEtcdLeader, ...LEADER_GONE, healthy(90_000)],
  },
  {
    ...base,
    name: 'etcd-follower-kill',
    title: 'An etcd follower is killed',
    description:
      'SIGKILL: the leader continues with the others. The API server on that machine is not ready without its member, so load balancers remove it.',
    proves: [ONE_FAILS, THREE_TOLERATE_ONE],
    tags: ['ci'],
    faults: [signal(FOLLOWER, 'etcd', 'KILL')],
    expects: [...FOLLOWER_GONE, healthy(90_000)],
  },
  {
    ...base,
    name: 'etcd-leader-terminate',
    title: 'The etcd leader shuts down',
    description:
      'SIGTERM: the leader refuses new requests, but keeps leading while it waits for the watches of its API server, which never end. Then it transfers its leadership and exits, so there is no election timeout to wait for.',
    proves: [ONE_FAILS],
    faults: [signal(LEADER, 'etcd', 'TERM')],
    expects: [
      {
        ...newEtcdLeader,
        atMost: perProfile(10_000, 9_000),
        source: 'etcd waits for its clients for 5 s and two election timeouts (ReqTimeout)',
      },
      ...FOLLOWER_GONE,
      healthy(90_000),
    ],
  },
  {
    ...base,
    name: 'etcd-leader-pause',
    title: 'The etcd leader hangs and comes back',
    description:
      'SIGSTOP for 8 s: connections stay open, but the leader does not respond. When it resumes, it must not return stale data (etcd issue 20418: stale reads after a pause).',
    proves: [ONE_FAILS, ELECTION],
    faults: [signal(LEADER, 'etcd', 'STOP', 8_000)],
    expects: [
      newEtcdLeader,
      ...OTHERS_UNAFFECTED,
      outage('api-write-new', 8_000, 'an election, and health checks of an API server whose etcd member hangs'),
      healthy(90_000),
    ],
  },
  {
    ...base,
    name: 'etcd-follower-pause',
    title: 'An etcd follower hangs and comes back',
    description:
      'SIGSTOP for 8 s. The others keep writing; the API server on that machine does not answer until load balancers have removed it.',
    proves: [ONE_FAILS],
    faults: [signal(FOLLOWER, 'etcd', 'STOP', 8_000)],
    expects: [
      ...OTHERS_UNAFFECTED,
      ...apiOutage(8_000, 9_000, 'health checks of an API server whose etcd member hangs'),
      healthy(90_000),
    ],
  },
  {
    ...base,
    name: 'etcd-kill-all',
    title: 'All etcd members are killed at once',
    description:
      'SIGKILL of every member: none is left to take over. Each restarts with its data, they elect a leader, and every acknowledged write is still there.',
    proves: ['etcd keeps acknowledged data'],
    needs: {},
    beyondTolerance: true,
    faults: [signal({ pick: 'all', of: 'etcd' }, 'etcd', 'KILL')],
    deadlineMs: 90_000,
    expects: [outage('api-write-new', 60_000, 'members and API servers start within a minute'), healthy(120_000)],
  },
  {
    ...base,
    name: 'etcd-quorum-pause',
    title: 'A majority of etcd hangs and comes back',
    description:
      'SIGSTOP of more than half for 10 s: no quorum. No write may be acknowledged meanwhile, and writes work again soon afterwards. Reads through the VIP fail too, since no API server reaches a quorum. Reads from the cache of an API server are not probed.',
    proves: [THREE_TOLERATE_ONE, 'two of three control planes fail, etcd refuses writes'],
    needs: { members: 3, quorumLoss: true },
    beyondTolerance: true,
    faults: [signal({ pick: 'majority', of: 'etcd' }, 'etcd', 'STOP', 10_000)],
    expects: [...NO_WRITES, writesRecover(30_000, 'quorate'), healthy(120_000)],
  },
  {
    ...base,
    name: 'etcd-data-lost',
    title: 'An etcd member loses its data',
    description:
      'The data of one member is deleted, and the member restarts. It must not rejoin as if nothing had happened: the others refuse it, and `quorate etcd member replace` replaces it.',
    proves: ['a lost etcd member is replaced', RECOVERY],
    faults: [inject('data-damage', FOLLOWER, { what: 'all' }, 10_000)],
    deadlineMs: 120_000,
    expects: [...FOLLOWER_GONE, healthy(240_000)],
  },
  {
    ...base,
    name: 'etcd-database-damaged',
    title: 'The database of an etcd member is damaged',
    description:
      'Random bytes overwrite the two meta pages of its database. Their checksums do not match at the next start: the member does not start, and is replaced.',
    proves: [RECOVERY],
    faults: [inject('data-damage', FOLLOWER, { what: 'db' }, 10_000)],
    deadlineMs: 120_000,
    expects: [...FOLLOWER_GONE, healthy(240_000)],
  },
  {
    ...base,
    name: 'etcd-no-space',
    title: 'etcd raises NOSPACE',
    description:
      'etcd raises this alarm when its quota is full, and refuses writes until the alarm is disarmed. Reads still work.',
    proves: [RECOVERY],
    beyondTolerance: true,
    faults: [inject('etcd-no-space', LEADER, undefined, 6_000)],
    expects: [
      ...NO_WRITES,
      outage('api-read-new', 1_500, 'reads still work'),
      writesRecover(5_000, 'quorate'),
      healthy(90_000),
    ],
  },
  {
    ...base,
    name: 'etcd-defrag-leader',
    title: 'The etcd leader is defragmented under load',
    description:
      'The worst case of maintenance: a member does not answer while its database is rewritten. quorate itself defragments the leader last, after it has transferred its leadership.',
    proves: ['etcd can be defragmented while it serves'],
    faults: [inject('etcd-operation', LEADER, { operation: 'defrag' })],
    expects: [...REWRITE, healthy(60_000)],
  },
  {
    ...base,
    name: 'etcd-compact',
    title: 'etcd is compacted under load',
    description:
      'All revisions up to now are compacted, then the member is defragmented: watches that lag behind have to list again, and must not miss anything.',
    proves: [RECOVERY],
    faults: [inject('etcd-operation', FOLLOWER, { operation: 'compact' })],
    expects: [...REWRITE, healthy(60_000)],
  },
  {
    ...base,
    name: 'etcd-move-leader',
    title: 'The etcd leader transfers its leadership',
    description:
      'A planned change of leader with `etcdctl move-leader`, which fails if the other member does not take over. There is no election timeout to wait for.',
    proves: [ONE_FAILS],
    tags: ['ci'],
    faults: [inject('etcd-operation', LEADER, { operation: 'move-leader' })],
    expects: [
      newEtcdLeader,
      ...apiOutage(1_500, 1_500, 'etcd drops writes during the transfer, and a client waits 1 s for its answer'),
      healthy(60_000),
    ],
  },
  {
    ...base,
    name: 'etcd-certificate-expired',
    title: 'An etcd member has expired certificates',
    description:
      'Both of its certificates, for clients and for peers, expired a year ago: its peers and its API server refuse it. The others keep the quorum.',
    proves: ['an expired certificate of one etcd member does not stop etcd'],
    family: 'certificates',
    faults: [inject('certificate-expired', FOLLOWER, { component: 'etcd' }, 25_000)],
    deadlineMs: 60_000,
    expects: [
      targetsUnavailable(25_000, 'clients reject the member while its certificate is expired'),
      ...FOLLOWER_GONE,
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'etcd-disk-full',
    title: 'The disk of an etcd member is full',
    description:
      'The data of one member moves to a small filesystem, which is then filled to the last block. The member exits when it cannot write its log; the others continue. Afterwards it is replaced.',
    proves: [RECOVERY],
    family: 'disk',
    faults: [inject('disk-full', FOLLOWER, undefined, 15_000)],
    deadlineMs: 60_000,
    expects: [...FOLLOWER_GONE, healthy(180_000)],
  },
  {
    ...base,
    name: 'etcd-follower-disk-slow',
    title: 'The disk of an etcd follower is slow',
    description:
      'The follower is throttled to ten writes per second, so each fsync takes at least 100 ms. The leader and the other follower are a quorum: writes stay fast.',
    proves: ['one slow disk does not slow down etcd'],
    family: 'disk',
    faults: [inject('disk-slow', FOLLOWER, { iops: 10 }, 12_000)],
    expects: [SLOW_DISK, ...apiOutage(2_500, 3_000, 'the other members are a quorum'), healthy(90_000)],
  },
  {
    ...base,
    name: 'etcd-leader-disk-slow',
    title: 'The disk of the etcd leader is slow',
    description:
      'The leader is throttled to ten writes per second, and every write waits for it. No write is lost. Late heartbeats may cost it the leadership, but must not cause one election after another.',
    proves: ['a slow disk of the leader slows etcd down, and loses nothing'],
    family: 'disk',
    faults: [inject('disk-slow', LEADER, { iops: 10 }, 12_000)],
    expects: [
      SLOW_DISK,
      outage('api-write-new', perProfile(6_000, 5_000), 'an election, and an API server that fails with its member'),
      changes('etcd-leader', 2, 'quorate: the leader may lose the leadership once, and regain it'),
      healthy(90_000),
    ],
  },
];
