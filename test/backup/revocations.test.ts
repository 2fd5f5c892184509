// People lose their access after a backup. No restore lets them in again, not even for a moment.
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, it, vi } from 'vitest';
import { expectError } from '../support/checks/errors.ts';
import { CLUSTER_FILE, json, onCluster, quorate, start } from '../support/cli.ts';
import { as, give, type Person } from '../support/clients/people.ts';
import { kubectl } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'revocations'));

const IN_SHOP = ['--role', 'edit', '-n', 'shop'];
/** dana and wide are revoked. older is revoked as ee2e4749 did it, without a mark. kept is never revoked. */
let people: Record<'dana' | 'wide' | 'older' | 'kept', Person>;
let token: string;

const nameOf = ({ access }: Person) => `quorate:access:${access.id}`;
const ask = (person: Person) => as(person, '-n', 'shop', 'get', 'serviceaccounts', '--request-timeout=3s');
const isLetIn = async (person: Person) => /^(NAME|No resources)/m.test(await ask(person));
const restoreObjects = (...args: string[]) => onCluster('backup', 'restore', 'latest', ...args, '--yes');

async function expectOnlyKept(): Promise<void> {
  const { kept, ...others } = people;
  await until('kept is let in', () => isLetIn(kept));
  for (const person of Object.values(others)) expect(await ask(person), person.access.user).toContain('is forbidden');
}

beforeAll(() => buildForSuite('revocations', CLUSTER_FILE));

beforeAll(async () => {
  await kubectl(['create', 'namespace', 'shop']);
  const [dana, older, kept] = [
    await give('dana', ...IN_SHOP),
    await give('older', ...IN_SHOP),
    await give('kept', ...IN_SHOP),
  ];
  people = { dana, older, kept, wide: await give('wide') };
  for (const person of Object.values(people)) await until(`${person.access.user} is let in`, () => isLetIn(person));
  [token = ''] = /\b[a-z0-9]{6}(?=\.[a-z0-9]{16})/.exec(await onCluster('token', 'create')) ?? [];
  await onCluster('backup', 'save');
  for (const namespace of ['shop', 'kube-system'])
    await kubectl(['-n', namespace, 'delete', 'rolebinding', nameOf(older)]);
  await kubectl(['delete', 'namespace', 'shop']);
  await onCluster('kubeconfig', 'revoke', 'dana', 'wide');
  await onCluster('token', 'revoke', token);
});

it('a deleted namespace comes back only for the person who was never revoked', async () => {
  const output = await restoreObjects('-n', 'shop', 'namespace/shop', `clusterrolebinding/${nameOf(people.wide)}`);
  process.stdout.write(`${output}\n`);
  expect(output).toMatch(/older may have been revoked/);
  await expectOnlyKept();
});

it('a whole restore lets nobody in, although it is killed when etcd has their role bindings again', async () => {
  const { dana, wide, older, kept } = people;
  await kubectl(['-n', 'shop', 'delete', 'rolebinding', nameOf(kept), '--ignore-not-found']);
  const { archives } = await json<{ archives: { name: string }[] }>('backup', 'list');
  const restore = ['restore', archives[0]?.name ?? '', '--yes', '--confirm', 'revocations'];
  const letIn = new Set<string>();
  let isOver = false;
  const trying = (async () => {
    for (; !isOver; await sleep(500))
      for (const person of [dana, wide, older]) if (await isLetIn(person)) letIn.add(person.access.user);
  })();
  try {
    const run = start([...restore, '-f', CLUSTER_FILE]);
    run.all.on('data', (chunk) => /content hash \w+….*as in the backup/.test(String(chunk)) && run.kill('SIGKILL'));
    const { all, signal } = await run;
    process.stdout.write(`${all}\n`);
    expect(signal).toBe('SIGKILL');
    for (const line of [/dana \S+ stays revoked/, /older \S+ stays without access/, /kept \S+ gets access again/])
      expect(all).toMatch(line);
    await onCluster(...restore);
  } finally {
    isOver = true;
    await trying;
  }
  expect([...letIn]).toEqual([]);
  await expectOnlyKept();
  expect(await onCluster('token', 'list')).not.toContain(token);
});

it('a damaged cluster record stops changes, until it is taken from a backup as the error says', async () => {
  const patch = JSON.stringify({ data: { 'record.json': '{' } });
  await kubectl(['-n', 'kube-system', 'patch', 'configmap', 'quorate-cluster', '-p', patch]);
  const refused = await quorate(['plan', '-f', CLUSTER_FILE]);
  expectError(refused, 'RECORD_UNREADABLE', 3, /is not JSON/);
  const [, command = ''] = /quorate (backup restore .*)/.exec(refused.stderr) ?? [];
  await onCluster(...command.split(' '), '--yes');
  await onCluster('plan', '--exit-code');
});

it('a token that a person made outlives the revocation, and ends with the command that revoke prints', async () => {
  const made = (await as(people.kept, '-n', 'shop', 'create', 'token', 'default', '--duration=24h')).trim();
  const isValid = async () => {
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', spec: { token: made } };
    const args = ['create', '-f', '-', '-o', 'jsonpath={.status.authenticated}'];
    return (await kubectl(args, { input: JSON.stringify(review) })) === 'true';
  };
  const { endTokens } = await json<{ endTokens: string }>('kubeconfig', 'revoke', 'kept');
  expect(await isValid()).toBe(true);
  for (const command of endTokens.split(' && ')) await onCluster(...command.split(' ').slice(1), '--yes');
  // An API server remembers a valid token for ten seconds.
  await until('the token is refused', async () => !(await isValid()));
});
