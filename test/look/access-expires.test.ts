import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { json } from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';
import { kubectl } from '../support/kubectl.ts';
import { as, give, type Person, revokeAfterwards } from '../support/people.ts';
import { until } from '../support/wait.ts';

useSharedCluster();
revokeAfterwards();

const SIGNED_OUT = 'You must be logged in to the server';

it('a person is signed out when the certificate expires, and the next change removes what is left', async () => {
  const alice = await give('alice', '--expires', '10m');
  expect(await as(alice, 'get', 'pods', '-A')).not.toContain(SIGNED_OUT);
  await sleep(Math.max(0, alice.access.expiresMs - Date.now()));
  await until('alice is signed out', async () =>
    (await as(alice, 'get', 'pods', '-A')).includes(SIGNED_OUT) ? true : undefined,
  );
  const { access } = await json<{ access: Person['access'][] }>('kubeconfig', 'list');
  expect(access.map(({ user }) => user)).not.toContain('alice');
  await give('dave');
  expect(await kubectl(['get', 'clusterrolebindings', '-o', 'name'])).not.toContain(alice.access.id);
});
