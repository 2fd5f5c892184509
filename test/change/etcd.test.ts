// etcd, member by member: what an operator does when one is lost, stuck or full, or when another one should lead. The
// commands are those of docs/runbooks/etcd-*.md.
import { describe, expect, it } from 'vitest';
import { useSharedCluster } from '../support/checks/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/checks/journal.ts';
import {
  ADDRESSES,
  addressOf,
  CLUSTER_FILE,
  CONTROL_PLANES,
  json,
  mustOnMachine,
  onCluster,
  onMachine,
  quorate,
} from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

interface Member {
  readonly name: string;
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'learner' | 'down';
  readonly dbSizeBytes?: number;
}

interface Status {
  readonly quorum: { readonly voters: number; readonly up: number };
  readonly members: readonly Member[];
  readonly alarms: readonly { readonly alarm: string }[];
}

const status = () => json<Status>('etcd', 'status');

async function memberWithRole(role: Member['role']): Promise<Member> {
  return (await status()).members.find((member) => member.role === role) ?? expect.fail(`no ${role}`);
}

describe('etcd status and members', () => {
  it('describe every member with size, quota and machine', async () => {
    const report = await status();
    expect(report.quorum).toMatchObject({ voters: 3, up: 3, needed: 2, survives: 1 });
    expect(report.alarms).toEqual([]);
    expect(report.members.map(({ name }) => name)).toEqual([...CONTROL_PLANES]);
    for (const member of report.members) {
      expect(member).toMatchObject({ machine: member.name, quotaBytes: 8 * 1024 ** 3, errors: [] });
      expect(member.dbSizeBytes).toBeGreaterThan(0);
    }
    const { members } = await json<{ members: { name: string; peerURLs: string[] }[] }>('etcd', 'members');
    expect(members.map(({ name, peerURLs }) => [name, ...peerURLs])).toEqual(
      CONTROL_PLANES.map((name) => [name, `https://${ADDRESSES[name]}:2380`]),
    );
  });
});

describe('etcd compact, defrag and move-leader', () => {
  it('defragment one member after the other, the leader last, and clients go on', async () => {
    const leader = await memberWithRole('leader');
    await underLoad('defrag', async () => {
      await onCluster('etcd', 'compact', '--yes');
      expect((await onMachine('cp1', 'etcdctl get / --rev 2')).stderr).toContain('has been compacted');
      const report = await json<{ defragmented: { name: string; beforeBytes: number; afterBytes: number }[] }>(
        ...['etcd', 'defrag', '--force', '--yes'],
      );
      expect(report.defragmented.map(({ name }) => name).sort()).toEqual([...CONTROL_PLANES]);
      expect(report.defragmented.at(-1)?.name).toBe(leader.name);
      for (const { beforeBytes, afterBytes } of report.defragmented)
        expect(afterBytes).toBeLessThanOrEqual(beforeBytes);
      const steps = stepsOf(await lastRun(), 'defragment');
      expect(steps).toHaveLength(3);
      expectOneAfterAnother(steps);
      const next = await memberWithRole('follower');
      await onCluster('etcd', 'move-leader', next.name);
      expect((await memberWithRole('leader')).name).toBe(next.name);
    });
  });
});

describe('a learner that never started', () => {
  it('is shown, and removed by its address; a voter that cluster.yaml names is not', async () => {
    const address = addressOf(99);
    await mustOnMachine('cp1', `etcdctl member add stuck --learner --peer-urls=https://${address}:2380`);
    expect(await onCluster('etcd', 'members')).toMatch(/learner +not in cluster\.yaml/);
    const refused = await quorate(['etcd', 'member', 'remove', 'cp2', '--yes', '-f', CLUSTER_FILE]);
    expect(refused.exitCode).toBe(6);
    expect(refused.stderr).toContain('code: ETCD_MEMBER_IN_USE');
    await onCluster('etcd', 'member', 'remove', address, '--yes');
    expect((await status()).members).toHaveLength(3);
  });
});

describe('NOSPACE', () => {
  it('makes etcd read-only; one command makes room, clears the alarm, and proves that a write works', async () => {
    await raise('NOSPACE');
    expect((await onMachine('cp1', 'etcdctl put /full x')).exitCode).not.toBe(0);
    expect(await onCluster('etcd', 'alarms')).toContain('alarm NOSPACE');
    const report = await json<{ writable: boolean; defragmented: unknown[] }>('etcd', 'alarms', 'clear', '--yes');
    expect(report).toMatchObject({ writable: true });
    expect(report.defragmented).toHaveLength(3);
    expect((await status()).alarms).toEqual([]);
    await mustOnMachine('cp1', 'etcdctl put /full x && etcdctl del /full');
  });
});

describe('a member that has lost its data', () => {
  it('is refused as it is, and replaced on its machine by one command, and clients go on', async () => {
    const follower = await memberWithRole('follower');
    await underLoad('member-replace', async () => {
      await mustOnMachine(follower.name, 'rm -rf /var/lib/etcd/member; pkill -KILL -x etcd; exit 0');
      await until('its member is down', async () =>
        (await status()).members.some(({ name, role }) => name === follower.name && role === 'down') ? true : undefined,
      );
      const refused = await quorate(['up', '--yes', '-f', CLUSTER_FILE]);
      expect(refused.exitCode).toBe(6);
      expect(refused.stderr).toContain(`quorate etcd member replace ${follower.name}`);
      await onCluster('etcd', 'member', 'replace', follower.name, '--yes');
    });
    const after = await status();
    expect(after.quorum).toMatchObject({ voters: 3, up: 3 });
    expect(after.members.map(({ id }) => id)).not.toContain(follower.id);
  });
});

/** Raises an alarm through etcd's HTTP gateway, as a member itself would: etcdctl can only list and disarm. */
async function raise(alarm: 'NOSPACE'): Promise<void> {
  const pki = '/etc/kubernetes/pki/etcd';
  const certificates = `--cacert ${pki}/ca.crt --cert ${pki}/healthcheck-client.crt --key ${pki}/healthcheck-client.key`;
  const { members } = await status();
  const memberID = BigInt(`0x${members[0]?.id}`).toString();
  const body = JSON.stringify({ action: 'ACTIVATE', memberID, alarm });
  await mustOnMachine('cp1', `curl -fsS ${certificates} https://127.0.0.1:2379/v3/maintenance/alarm -d '${body}'`);
}
