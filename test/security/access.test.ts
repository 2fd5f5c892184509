// Access for people, as they have it: kubectl with a kubeconfig of their own.
import { stat } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { useSharedCluster } from '../support/checks/health.ts';
import { ADDRESSES, CONTROL_PLANES, onCluster } from '../support/cli.ts';
import { as, give, revokeAfterwards } from '../support/clients/people.ts';
import { until } from '../support/wait.ts';

useSharedCluster();
revokeAfterwards();

const configMap = (name: string) => ['create', 'configmap', name, '--from-literal=a=b'];
const FORBIDDEN = 'is forbidden: User';

describe('a person with a role', () => {
  it('may read and not write, and is known by name', async () => {
    const alice = await give('alice');
    expect((await stat(alice.path)).mode & 0o777).toBe(0o600);
    expect(await as(alice, 'auth', 'whoami', '-o', 'jsonpath={.status.userInfo.username}')).toBe('alice');
    expect(await as(alice, 'get', 'pods', '-n', 'kube-system')).toContain('kube-apiserver-cp1');
    expect(await as(alice, ...configMap('by-alice'))).toContain(FORBIDDEN);
    expect(await as(alice, 'get', 'secrets', '-A')).toContain(FORBIDDEN);
  });

  it('may have it in one namespace only', async () => {
    const bob = await give('bob', '--role', 'edit', '--namespace', 'default');
    expect(await as(bob, ...configMap('by-bob'))).toContain('created');
    expect(await as(bob, 'delete', 'configmap', 'by-bob')).toContain('deleted');
    expect(await as(bob, ...configMap('by-bob'), '-n', 'kube-system')).toContain(FORBIDDEN);
  });

  it('loses it at once on every API server, and a second certificate does not bring it back', async () => {
    const lost = await give('carol');
    const servers = CONTROL_PLANES.map((name) => `--server=https://${ADDRESSES[name]}:6443`);
    for (const server of servers) expect(await as(lost, 'get', 'pods', '-A', server)).toContain('kube-apiserver-cp1');
    await onCluster('kubeconfig', 'revoke', 'carol');
    const found = await give('carol');
    for (const server of servers) {
      // API servers hear of it by a watch.
      await until(`carol is refused at ${server}`, async () =>
        (await as(lost, 'get', 'pods', '-A', server)).includes(FORBIDDEN) ? true : undefined,
      );
      expect(await as(found, 'get', 'pods', '-A', server)).toContain('kube-apiserver-cp1');
    }
  });

  it('leaves nothing to do for up', async () => {
    expect(await onCluster('up', '--yes')).toContain('nothing to do');
  });
});
