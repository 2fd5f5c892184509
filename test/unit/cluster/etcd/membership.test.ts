import { expect, it, vi } from 'vitest';
import { readMemberStatus, removeMember } from '../../../../src/cluster/etcd/membership.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';

/** A machine whose etcdctl fails with these errors, and then succeeds. */
function failingWith(...errors: readonly string[]) {
  const exec = vi.fn(async (): Promise<{ exitCode: number; stderr: string }> => {
    const stderr = errors[exec.mock.calls.length - 1];
    return { exitCode: stderr === undefined ? 0 : 1, stderr: stderr ?? '' };
  });
  return { exec, via: { exec } as unknown as Machine };
}

it('retries a removal that etcd refuses because a member has just reconnected', async () => {
  const { exec, via } = failingWith('Error: etcdserver: unhealthy cluster');
  await removeMember(silentContext(), via, 'a1');
  expect(exec).toHaveBeenCalledTimes(2);
});

it('does not retry a removal that would cost the quorum', async () => {
  const { exec, via } = failingWith('Error: etcdserver: re-configuration failed due to not enough started members');
  await expect(removeMember(silentContext(), via, 'a1')).rejects.toMatchObject({ code: 'ETCD_QUORUM_AT_RISK' });
  expect(exec).toHaveBeenCalledTimes(1);
});

it("names a member that does not answer, without etcdctl's log", async () => {
  const { exec } = failingWith(
    '{"level":"warn","logger":"etcd-client"}\nFailed to get the status (deadline exceeded)\n',
  );
  await expect(readMemberStatus(silentContext(), { exec, name: 'cp1' } as unknown as Machine)).rejects.toMatchObject({
    code: 'COMMAND_FAILED',
    message: 'the etcd member on cp1 does not answer: Failed to get the status (deadline exceeded)',
  });
});
