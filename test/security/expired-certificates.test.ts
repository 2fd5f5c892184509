// Certificates expire: those of machines that were off for more than a year, and that of a person.
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, it } from 'vitest';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { CONTROL_PLANES, json, mustOnMachine, onCluster, WORKERS } from '../support/cli.ts';
import { as, give, type Person, revokeAfterwards } from '../support/clients/people.ts';
import { expireCertificates } from '../support/faults/expire.ts';
import { takeWayOut, untilSituation } from '../support/faults/recover.ts';
import { kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();
revokeAfterwards();

let alice: Person;
const isSignedOut = async () => (await as(alice, 'get', 'pods', '-A')).includes('You must be logged in to the server');

// Kubernetes signs for ten minutes at least, and the other tests run meanwhile.
beforeAll(async () => {
  alice = await give('alice', '--expires', '10m');
  expect(await as(alice, 'get', 'pods', '-A')).toContain('kube-apiserver-cp1');
});

it('all of them: recover names the way out, which brings back workers too', async () => {
  await expireCertificates([...CONTROL_PLANES, ...WORKERS]);
  await onCluster('machine', 'stop', '--yes');
  await onCluster('machine', 'start');
  const situation = await untilSituation('certificates-expired');
  expect(situation.command).toBe('quorate certs renew');
  await takeWayOut(situation);
  await expectHealthy();
});

it("a worker's kubelet alone: up is enough", async () => {
  await expireCertificates(['w1']);
  await mustOnMachine('w1', 'systemctl restart kubelet');
  await untilSituation('certificates-expired', 'w1');
  await onCluster('up', '--yes');
  await expectHealthy();
});

it("a person's: alice is signed out, and the next change removes what is left", async () => {
  await sleep(Math.max(0, alice.access.expiresMs - Date.now()));
  await until('alice is signed out', isSignedOut);
  const { access } = await json<{ access: Person['access'][] }>('kubeconfig', 'list');
  expect(access.map(({ user }) => user)).not.toContain('alice');
  await give('dave');
  expect(await kubectl(['get', 'clusterrolebindings', '-o', 'name'])).not.toContain(alice.access.id);
});
