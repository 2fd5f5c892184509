// A control plane is dead for good, the one that holds the virtual IP; a new one takes its place.
import { describe, expect, it } from 'vitest';
import { CLUSTER_FILE, json, onCluster, onMachine, quorate } from '../support/cli.ts';
import { expectHealthy, untilStatus, useSharedCluster } from '../support/health.ts';
import { get, type List } from '../support/kubectl.ts';
import { underLoad } from '../support/load.ts';
import { losePermanently } from '../support/loss.ts';

useSharedCluster();

const nodes = async () =>
  (await get<List<{ metadata: { name: string } }>>('nodes')).items.map(({ metadata }) => metadata.name);

describe('the holder of the virtual IP, dead for good', () => {
  it('is replaced by one command: a new member under its name, the old one gone', async () => {
    const before = await untilStatus({ endpoint: { vipHolders: [expect.any(String)] }, quorum: { up: 3 } });
    const [holder = ''] = before.endpoint.vipHolders;
    const old = before.etcd.find(({ name }) => name === holder)?.id;
    await losePermanently([holder]);
    const refused = await quorate(['up', '--yes', '-f', CLUSTER_FILE]);
    expect(refused.exitCode).toBe(6);
    expect(refused.stderr).toContain('code: ETCD_MEMBER_LOST');
    expect(refused.stderr).toContain(`quorate machine replace ${holder}`);
    await underLoad('replace', async () => void (await onCluster('machine', 'replace', holder, '--yes')));
    const after = await untilStatus({ quorum: { voters: 3, up: 3 } });
    expect(after.etcd.map(({ id }) => id)).not.toContain(old);
    expect(await nodes()).toContain(holder);
  });

  it('leads, and another control plane that starts twice knows that it votes (ADR 0014)', async () => {
    const { members } = await json<{ members: { name: string }[] }>('etcd', 'members');
    const joined = await Promise.all(
      members.map(async ({ name }) => {
        const { exitCode } = await onMachine(name, 'grep -q state=existing /etc/kubernetes/manifests/etcd.yaml');
        return exitCode === 0 ? [name] : [];
      }),
    );
    const newest = joined.flat()[0] ?? expect.fail('no member has joined the running cluster');
    const other = members.find(({ name }) => name !== newest)?.name ?? '';
    await onCluster('etcd', 'move-leader', newest);
    for (let start = 1; start <= 2; start++) {
      await onCluster('machine', 'kill', other, '--yes');
      await onCluster('machine', 'start', other);
      await expectHealthy();
    }
  });
});

it('reset takes a worker out and cleans it; the next up lets it join again', async () => {
  await onCluster('reset', 'w2', '--yes');
  expect(await nodes()).not.toContain('w2');
  await onCluster('up', '--yes');
  expect(await nodes()).toContain('w2');
});
