// The boot scripts of examples/rke2, as OpenTofu renders them, on machines with systemd behind HAProxy.
// RKE2 is a double that records its configuration and opens its ports. SEED=7,8 replays other orders.
import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { kubeletLabels, nodeLabels } from '../../src/node/kubelet/node-labels.ts';
import { rke2Config } from '../../src/rke2/config.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { until } from '../support/wait.ts';
import { Cluster, typeOf } from './rke2/cluster.ts';

const SERVERS = ['cp1', 'cp2', 'cp3'];
const AGENTS = ['worker1', 'worker2', 'worker3'];
const MACHINES = [...SERVERS, ...AGENTS];
const SEEDS = process.env.SEED?.split(',') ?? ['1', '2', '3', '4', '5'];

const DONE = /is a node of the cluster/;
const STARTED = /waiting until rke2-\w+ is ready/;
const WAITS_FOR_9345 = /waiting until \S+ responds on port 9345/;
const WAITS_FOR_6443 = /waiting until \S+ responds on port 6443/;
const WAITS_FOR_FOUNDER = /waiting until cp1 has started the cluster/;
const IS_REFUSED_A_TURN = /ConditionalCheckFailed/;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.create();
});
afterAll(() => cluster?.remove());
beforeEach(() => cluster.reset());

function shuffled(steps: readonly string[], seed: string): readonly string[] {
  const rank = (step: string) => createHash('sha256').update(`${seed} ${step}`).digest('hex');
  return [...steps].sort((a, b) => rank(a).localeCompare(rank(b)));
}

/** Fails at once if the machine starts RKE2 instead. */
async function isKeptWaiting(name: string, reason: RegExp): Promise<void> {
  expect(await cluster.logs(name, new RegExp(`${reason.source}|${STARTED.source}`)), name).toMatch(reason);
}

async function finish(...names: readonly string[]): Promise<void> {
  for (const name of names) await cluster.logs(name, DONE);
}

const happens = (pattern: RegExp, times = 1) =>
  until(`${pattern} happens`, async () => (await cluster.events(pattern))[times - 1]);
const founders = () => cluster.events(/ founds$/);

/** Of two held servers, one joins and the other is refused. Resolves to both names in that order. */
async function contend(names: readonly string[]): Promise<readonly [string, string]> {
  const [first = ''] = (await happens(new RegExp(`^(${names.join('|')}) joins`))).split(' ');
  const second = names.find((name) => name !== first) ?? '';
  await isKeptWaiting(second, IS_REFUSED_A_TURN);
  return [first, second];
}

async function joinOneAtATime(names: readonly string[]): Promise<void> {
  const order = await contend(names);
  for (const name of order) await cluster.release(name);
  await finish(...order);
  const events = await cluster.events(new RegExp(`^(${names.join('|')}) `));
  expect(events).toEqual(order.flatMap((name) => [`${name} joins`, `${name} ready`]));
}

/** After each step, every machine that is up gets as far as it can. */
async function bootInOrder(steps: readonly string[]): Promise<void> {
  await cluster.hold(...SERVERS);
  await cluster.network.forward(6443, false);
  for (const [index, step] of steps.entries()) {
    if (step === 'founder may finish') await cluster.release('cp1');
    else if (step === '6443 opens') await cluster.note(step).then(() => cluster.network.forward(6443, true));
    else await cluster.boot(step);
    const has = (one: string) => steps.slice(0, index + 1).includes(one);
    if (has('cp1')) await cluster.logs('cp1', has('founder may finish') ? DONE : STARTED);
    for (const name of MACHINES.filter((one) => one !== 'cp1' && has(one))) {
      if (!has('cp1')) await isKeptWaiting(name, WAITS_FOR_9345);
      else if (!has('founder may finish')) await isKeptWaiting(name, WAITS_FOR_FOUNDER);
      else if (typeOf(name) === 'server') await cluster.logs(name, /no other server is joining/);
      else if (!has('6443 opens')) await isKeptWaiting(name, WAITS_FOR_6443);
    }
  }
}

// First: later resets create the secrets again under other ARNs, and an apply would replace them.
describe('a cluster that grows by its counts', () => {
  it('has the configuration of `quorate render rke2`, and its tokens only in AWS and in files of root', async () => {
    const added = ['cp4', 'cp5', 'worker4', 'worker5'];
    await cluster.boot(...MACHINES);
    await finish(...MACHINES);
    await cluster.example.set({ control_plane_count: 5, worker_count: 5 });
    await cluster.example.tofu('apply', '-auto-approve');
    cluster.state = await cluster.example.state();
    await cluster.hold('cp4', 'cp5');
    await cluster.boot(...added);
    await joinOneAtATime(['cp4', 'cp5']);
    await finish(...added);
    expect(await founders()).toEqual(['cp1 founds']);
    await expectRenderedConfiguration([...MACHINES, ...added]);
    await expectTokens([...MACHINES, ...added]);
  });
});

describe('six machines that boot in random order', () => {
  it.each(SEEDS)('have exactly one founder, also after the first server is replaced: seed %s', async (seed) => {
    const steps = shuffled([...MACHINES, 'founder may finish', '6443 opens'], seed);
    await bootInOrder(steps);
    await joinOneAtATime(['cp2', 'cp3']);
    await finish(...MACHINES);
    const events = await cluster.events();
    const earlierThan = (event: string) => events.slice(0, events.indexOf(event));
    for (const name of MACHINES.slice(1)) expect(earlierThan(`${name} joins`), name).toContain('cp1 ready');
    for (const name of AGENTS) expect(earlierThan(`${name} joins`), name).toContain('6443 opens');

    // The load balancer has no healthy target when the new cp1 decides.
    await cluster.instances.terminate('cp1');
    await cluster.network.forward(9345, false);
    await cluster.boot('cp1');
    await isKeptWaiting('cp1', WAITS_FOR_9345);
    await cluster.network.forward(9345, true);
    await finish('cp1');
    expect(await cluster.events(/^cp1 /)).toEqual(['cp1 founds', 'cp1 ready', 'cp1 joins', 'cp1 ready']);
    expect(await founders()).toEqual(['cp1 founds']);
    process.stdout.write(`seed ${seed}: ${steps.join(', ')}\n  ${(await cluster.events(/founds|joins/)).join(', ')}\n`);
  });
});

describe('the first server', () => {
  it('continues after a power cut and after a new instance, while it starts the cluster', async () => {
    await cluster.hold('cp1');
    await cluster.boot('cp1', 'worker1');
    await isKeptWaiting('worker1', WAITS_FOR_FOUNDER);
    const token = await cluster.token('server');
    await cluster.instances.stop('cp1');
    await cluster.boot('cp1');
    await happens(/cp1 resumes/);
    await cluster.instances.terminate('cp1', { keepsDataDisk: true });
    await cluster.release('cp1');
    await cluster.boot('cp1');
    await finish('cp1', 'worker1');
    const expected = ['cp1 founds', 'cp1 resumes', 'cp1 resumes', 'cp1 ready', 'worker1 joins', 'worker1 ready'];
    expect(await cluster.events()).toEqual(expected);
    expect(await cluster.token('server')).toBe(token);
  });

  it('begins again if it is lost with its disk before any machine could join', async () => {
    await cluster.hold('cp1');
    await cluster.boot('cp1', 'cp2');
    await isKeptWaiting('cp2', WAITS_FOR_FOUNDER);
    await cluster.instances.terminate('cp1');
    await cluster.release('cp1');
    await cluster.boot('cp1');
    await finish('cp1', 'cp2');
    expect(await cluster.events()).toEqual(['cp1 founds', 'cp1 founds', 'cp1 ready', 'cp2 joins', 'cp2 ready']);
  });

  it('starts no second cluster while all servers are down, AWS fails, or the record is deleted', async () => {
    await cluster.boot('cp1', 'cp2');
    await finish('cp1', 'cp2');
    await cluster.instances.stop('cp2');
    await cluster.instances.terminate('cp1');
    await cluster.network.reachAws(false);
    await cluster.boot('cp1');
    await isKeptWaiting('cp1', /cannot read the table/);
    await cluster.network.reachAws(true);
    await isKeptWaiting('cp1', WAITS_FOR_9345);
    expect(await cluster.instances.read('cp1', '/etc/rancher/rke2/token')).toContain(await cluster.token('server'));

    await cluster.instances.terminate('cp1');
    await cluster.table('DeleteItem', { Key: { id: { S: 'cluster' } } });
    await cluster.boot('cp1');
    await isKeptWaiting('cp1', WAITS_FOR_9345);
    await cluster.boot('cp2');
    await finish('cp1');
    expect(await founders()).toEqual(['cp1 founds']);
  });

  it('returns as the same member, without waiting, after a reboot and on a new instance with its disk', async () => {
    const password = () => cluster.read('started/cp1/rancher/node/password');
    await cluster.boot('cp1');
    await finish('cp1');
    const before = await password();
    await cluster.instances.terminate('cp1', { keepsDataDisk: true });
    await cluster.boot('cp1');
    await finish('cp1');
    expect(before).toMatch(/^[0-9a-f]{32}\n$/);
    expect(await password()).toBe(before);

    await cluster.instances.stop('cp1');
    await cluster.network.reachAws(false);
    await cluster.boot('cp1');
    await happens(/cp1 ready/, 3);
    expect(await cluster.events(/founds|joins|resumes/)).toEqual(['cp1 founds', 'cp1 resumes', 'cp1 resumes']);
    expect(await cluster.read('started/cp1/rancher/rke2/config.yaml.d/new-cluster.yaml')).toBe('');
  });
});

describe('the turn to join', () => {
  it('is renewed by its holder, expires if that dies, and must be taken again after a reboot', async () => {
    const Key = { id: { S: 'turn' } };
    const expiry = async () => ((await cluster.table('GetItem', { Key })).Item as { expires: { N: string } }).expires.N;
    await cluster.hold('cp2', 'cp3');
    await cluster.boot(...SERVERS);
    const [first, second] = await contend(['cp2', 'cp3']);
    const taken = await expiry();
    await until('the turn is renewed', async () => (await expiry()) > taken, { everyMs: 2000 });
    await cluster.instances.stop(first);
    // Five minutes pass.
    await cluster.note('the turn expires');
    const expired = { UpdateExpression: 'SET expires = :past', ExpressionAttributeValues: { ':past': { N: '1' } } };
    await cluster.table('UpdateItem', { Key, ...expired });
    await happens(new RegExp(`${second} joins`));
    await cluster.release(first);
    await cluster.boot(first);
    await isKeptWaiting(first, IS_REFUSED_A_TURN);
    await cluster.release(second);
    await finish(first, second);
    expect(await cluster.events(/^(?!cp1)./)).toEqual([
      ...[`${first} joins`, 'the turn expires', `${second} joins`, `${second} ready`],
      ...[`${first} joins`, `${first} ready`],
    ]);
    expect(await cluster.table('GetItem', { Key })).not.toHaveProperty('Item');
  });
});

/** Every call of the AWS CLI is one that the role of the instance allows. moto does not check that. */
async function expectAllowedCalls(name: string): Promise<void> {
  const type = typeOf(name);
  expect(cluster.valueOfInstance(name, 'iam_instance_profile')).toBe(`rke2-rke2-${type}`);
  const { Statement } = JSON.parse(cluster.value(`aws_iam_role_policy.rke2["${type}"]`, 'policy')) as {
    Statement: readonly { Action: readonly string[]; Resource: readonly string[] }[];
  };
  const allowed = Statement.flatMap(({ Action, Resource }) =>
    Action.flatMap((action) =>
      Resource.map(
        (arn) => `${action.toLowerCase()} ${/:(?:table\/(.*)|secret:(.*)-\w{6})$/.exec(arn)?.slice(1).join('')}`,
      ),
    ),
  );
  const calls = (await cluster.read('calls', name)).trim().split('\n');
  const made = calls.map((call) => {
    const [, service, action = '', resource] =
      /(dynamodb|secretsmanager) (\S+) .*--(?:table-name|secret-id) (\S+)/.exec(call) ?? [];
    return `${service}:${action.replaceAll('-', '')} ${resource}`;
  });
  expect(allowed).toEqual(expect.arrayContaining(made));
  if (type === 'agent') expect(new Set(made)).toEqual(new Set(allowed));
}

async function expectTokens(names: readonly string[]): Promise<void> {
  const tokens = { server: await cluster.token('server'), agent: await cluster.token('agent') };
  expect(Object.values(tokens).join()).toMatch(/^[0-9a-f]{64},[0-9a-f]{64}$/);
  expect(tokens.agent).not.toBe(tokens.server);
  const texts = [await readFile(join(cluster.example.directory, 'terraform.tfstate'), 'utf8')];
  for (const name of names) {
    const file = (path: string) => cluster.read('started', name, 'rancher/rke2', path);
    expect((await file('token')).trim()).toBe(tokens[typeOf(name)]);
    expect((await stat(cluster.path('started', name, 'rancher/rke2/token'))).mode & 0o777).toBe(0o600);
    if (typeOf(name) === 'server') {
      expect((await file('agent-token')).trim()).toBe(tokens.agent);
      expect(parse(await file('config.yaml.d/agent-token.yaml'))).toEqual({
        'agent-token-file': '/etc/rancher/rke2/agent-token',
      });
    }
    texts.push(await cluster.read('logs', name), await cluster.read('calls', name));
    await expectAllowedCalls(name);
  }
  for (const token of Object.values(tokens)) expect(texts.filter((text) => text.includes(token))).toEqual([]);
}

async function expectRenderedConfiguration(names: readonly string[]): Promise<void> {
  const { spec } = parseSpec(await cluster.example.tofu('output', '-raw', 'cluster_yaml'));
  expect(spec.machines.map(({ name }) => name).sort()).toEqual([...names].sort());
  for (const machine of spec.machines) {
    const { name } = machine;
    const config = parse(await cluster.read('started', name, 'rancher/rke2/config.yaml'));
    expect(config).toEqual(parse(rke2Config(spec, machine, 'cis')));
    expect(await cluster.read('started', name, 'host')).toBe(typeOf(name) === 'server' ? '7\netcd\n' : '7\n');
    expect(await cluster.read('installed', name)).toMatch(
      new RegExp(`TYPE=${typeOf(name)}\n.*VERSION=v[.\\d]+\\+rke2r\\d\n`),
    );
    const labels = await until(`${name} has labels`, async () => (await cluster.read('nodes', name)) || undefined);
    const set = Object.fromEntries(
      labels
        .trim()
        .split('\n')
        .map((label) => label.split('=')),
    );
    expect({ ...set, ...kubeletLabels(machine) }).toEqual(nodeLabels(machine));
    // EC2's limit.
    expect(Buffer.byteLength(cluster.valueOfInstance(name, 'user_data'))).toBeLessThan(16_384);
  }
}
