import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { parseAlerts } from '../../../../src/dashboard/monitor/links/alerts.ts';
import { parseLease, parseNodes } from '../../../../src/dashboard/monitor/links/api-answers.ts';
import { parseSample, SAMPLE_SCRIPT } from '../../../../src/dashboard/monitor/links/sample.ts';

const METRICS = `etcd_disk_wal_fsync_duration_seconds_sum 1.25
etcd_disk_wal_fsync_duration_seconds_count 500
etcd_mvcc_db_total_size_in_bytes 4.194304e+06
etcd_mvcc_db_total_size_in_use_in_bytes 2.097152e+06
etcd_server_has_leader 1
etcd_server_id{server_id="0a3b37b8f0e23083"} 1
etcd_server_is_leader 0
etcd_server_is_learner 0
etcd_server_leader_changes_seen_total 3
etcd_server_proposals_applied_total 1234
curl 0`.split('\n');

describe('the sample of a machine', () => {
  it('contains the address, the etcd member and the load balancer', () => {
    const stat = [
      'haproxy',
      '# pxname,svname,status,',
      'kube-apiserver,FRONTEND,OPEN,',
      'kube-apiserver,cp1,UP 1/2,',
      'kube-apiserver,cp2,DOWN,',
      'any-kube-apiserver,cp2,no check,',
      '',
    ];
    expect(parseSample(['beat', 'vip held', ...METRICS, ...stat])).toEqual({
      holdsVip: true,
      backends: { cp1: 'UP 1/2', cp2: 'DOWN' },
      member: {
        id: 'a3b37b8f0e23083',
        hasLeader: true,
        isLeader: false,
        isLearner: false,
        leaderChanges: 3,
        fsyncs: 500,
        fsyncSeconds: 1.25,
        dbSizeBytes: 4_194_304,
        dbInUseBytes: 2_097_152,
        appliedIndex: 1234,
      },
    });
  });

  it('is absent for a heartbeat', () => {
    expect(parseSample(['beat'])).toBeUndefined();
  });

  it.each([
    ['refused', ['beat', 'vip none', 'curl 7'], 'down'],
    ['silent', ['beat', 'vip none', 'curl 28'], 'down'],
    ['not to be asked, for there is no curl', ['beat', 'vip none', 'curl 127'], undefined],
  ])('reports a member that is %s', (_what, lines, member) => {
    expect(parseSample(lines)).toEqual({ holdsVip: false, ...(member === undefined ? {} : { member }) });
  });

  it('comes line by line from the script, which sends a heartbeat first', () => {
    const argv = ['-c', SAMPLE_SCRIPT, 'quorate-look', '-', '-', '-'];
    expect(execFileSync('sh', argv, { input: 'beat\nlook\n' }).toString()).toBe('beat\nend\nbeat\nsample\nend\n');
  });
});

describe('parsing API responses', () => {
  it('reads nodes as kubectl prints them', () => {
    const body = JSON.stringify({
      columnDefinitions: [
        { name: 'Name' },
        { name: 'Status' },
        { name: 'Roles' },
        { name: 'Age' },
        { name: 'Version' },
      ],
      rows: [
        { cells: ['cp1', 'Ready', 'control-plane', '3d', 'v1.36.3'] },
        { cells: ['w1', 'NotReady,SchedulingDisabled', 'worker', '3d', 'v1.36.2'] },
      ],
    });
    expect(parseNodes(body)).toEqual([
      { name: 'cp1', ready: true, schedulable: true, version: 'v1.36.3' },
      { name: 'w1', ready: false, schedulable: false, version: 'v1.36.2' },
    ]);
  });

  it('reads a lease', () => {
    const spec = { holderIdentity: 'cp2_8d1', renewTime: '2026-11-20T12:00:00.500000Z', leaseTransitions: 4 };
    expect(parseLease(JSON.stringify({ spec }))).toEqual({
      holder: 'cp2',
      renewedMs: Date.parse('2026-11-20T12:00:00.500Z'),
      transitions: 4,
    });
  });

  it.each(['', '{}', 'null', '[]', '{"kind":"Status"}'])('returns nothing for %j', (body) => {
    expect(parseNodes(body)).toBeUndefined();
    expect(parseLease(body)).toBeUndefined();
  });
});

describe('alerts', () => {
  const alert = (alertname: string, severity: string, more: object = {}) => ({
    labels: { alertname, severity },
    annotations: { summary: '<b>x</b>', runbook_url: 'https://example.org/a.md', ...more },
    state: 'firing',
    activeAt: '2026-11-20T12:00:00Z',
  });

  it('are sorted by severity, and keep only https links', () => {
    const alerts = [alert('B', 'warning', { runbook_url: 'javascript:alert(1)' }), alert('A', 'critical')];
    const parsed = parseAlerts(['', JSON.stringify({ status: 'success', data: { alerts } })]);
    expect(parsed?.map(({ name, runbookUrl }) => [name, runbookUrl])).toEqual([
      ['A', 'https://example.org/a.md'],
      ['B', undefined],
    ]);
  });

  it('omit the Watchdog, which always fires', () => {
    const unlabelled = { ...alert('Own', ''), labels: { alertname: 'Own' } };
    const alerts = [alert('Watchdog', 'none'), unlabelled];
    expect(parseAlerts([JSON.stringify({ data: { alerts } })])?.map(({ name }) => name)).toEqual(['Own']);
  });

  it.each([[['']], [['', '{"status":"error"}']], [['', '<html>']]])(
    'without an answer there is nothing to tell: %j',
    (lines) => {
      expect(parseAlerts(lines)).toBeUndefined();
    },
  );
});
