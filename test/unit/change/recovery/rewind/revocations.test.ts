// Who has access after etcd has gone back in time. The marks are real files, written by the real script.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { type Phase, withObserved } from '../../../../../src/change/plan/step.ts';
import { type AccessRewind, keepingRevocations } from '../../../../../src/change/recovery/rewind/revocations.ts';
import { readStoredAccess } from '../../../../../src/change/recovery/rewind/stored-access.ts';
import { readRevocations, rememberRevoked } from '../../../../../src/cluster/kube/access/revocations.ts';
import type { Observation } from '../../../../../src/cluster/observed.ts';
import { protobufField as field } from '../../../../../src/core/formats/protobuf.ts';
import type { Fleet } from '../../../../../src/machines/fleet.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import { REVOCATIONS_DIR } from '../../../../../src/node/paths.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';
import { healthy, spec } from './stage.ts';

const directory = useDirectory('QUORATE_STATE_DIR');
const ctx = recordingContext();
type Data = Map<string, Buffer>;
let etcd: Record<string, Data | undefined>;
let off: readonly string[];
let revision: number;

const stored = (...metadata: readonly Buffer[]) =>
  Buffer.concat([Buffer.from('k8s\0'), field(2, field(1, Buffer.concat(metadata)))]);
const nameOf = (user: string) => `quorate:access:${user}-1`;
const TOKEN = '/registry/secrets/kube-system/bootstrap-token-abcdef';

function binding(user: string, place = 'rolebindings/shop', expires = '2999-01-01T00:00:00Z'): [string, Buffer] {
  const record = JSON.stringify({ user, groups: [], expires, authority: '' });
  const annotation = field(12, Buffer.concat([field(1, 'quorate/access'), field(2, record)]));
  return [`/registry/${place}/${nameOf(user)}`, stored(annotation)];
}
const anchor = (user: string) => binding(user, 'rolebindings/kube-system');
const dataOf = (entries: readonly [string, Buffer][], uid = 'one'): Data =>
  new Map([['/registry/namespaces/kube-system', stored(field(5, uid))], ...entries]);
const BACKUP = dataOf([
  binding('dana'),
  anchor('dana'),
  binding('wide', 'clusterrolebindings'),
  binding('kept'),
  anchor('kept'),
]);

function answer(name: string, argv: readonly string[]): string {
  if (off.includes(name)) throw new Error('no route to host');
  if (argv[0] === 'sh') {
    const script = argv[2]?.replace(REVOCATIONS_DIR, join(directory, name, 'revocations')) ?? '';
    return execFileSync('sh', ['-c', script, ...argv.slice(3)], { encoding: 'utf8' });
  }
  const data = etcd[name] ?? expect.fail('connection refused');
  const [verb, from = '', end = from] = argv.slice(argv.findIndex((word) => /^(get|del)$/.test(word)));
  if (verb === 'del') data.delete(from);
  const found = [...data].filter(([key]) => key >= from && key < end);
  const kvs = found.map(([key, value]) => ({ key: btoa(key), value: value.toString('base64') }));
  return JSON.stringify({ header: { revision }, kvs });
}

const { tools } = recordingTools(spec);
const machine = (name: string) =>
  ({
    name,
    exec: async (_ctx: unknown, argv: readonly string[]) => ({ stdout: answer(name, argv) }),
  }) as unknown as Machine;
const fleet: Fleet = { ...tools.fleet, machine };

function running(...programs: readonly string[]): Observation {
  const machines = Object.values(healthy.machines).map((one) => [
    one.name,
    { ...one, facts: { ...one.facts, running: programs } },
  ]);
  return { ...healthy, machines: Object.fromEntries(machines) };
}
const LIVE = running('etcd', 'kube-apiserver');

const phase = (id: string, act: () => void = () => {}): Phase => ({
  id,
  title: id,
  plan: () => [{ id, lane: '', title: id, why: '', run: async () => act() }],
});

/** Returns the plan's lines, and the keys that an API server would find. */
async function run(observed: Observation, rewind: AccessRewind, first: Phase, killedBefore?: string) {
  const base = [first, phase('stop-newer-pods'), phase('start-api-servers')];
  const phases = await keepingRevocations(ctx, fleet, observed, rewind, base);
  const steps = phases.flatMap((one) => withObserved(one, observed)?.plan(spec) ?? []);
  const details = await Promise.all(steps.map((step) => step.explain?.(ctx, { ...tools, fleet }) ?? []));
  for (const step of steps.slice(
    0,
    steps.findIndex(({ id }) => id === (killedBefore ?? 'start-api-servers')),
  ))
    await step.run(ctx, { ...tools, fleet });
  const left = [...(etcd.cp1?.keys() ?? [])].flatMap((key) => /(?:access:|bootstrap-)(\w+)/.exec(key)?.[1] ?? []);
  return { plan: JSON.stringify(details.flat()), left: [...new Set(left)], phases: phases.length };
}

async function restore(observed: Observation, backup = BACKUP, killedBefore?: string) {
  const access = await readStoredAccess('/registry', async () => backup);
  const rewind = { source: 'the backup', members: ['cp1'], witnesses: ['cp1'], saved: { access, revision: 100 } };
  const replace = phase('fence-control-planes', () => Object.assign(etcd, { cp1: new Map(backup) }));
  return run(observed, rewind, replace, killedBefore);
}

beforeEach(() => {
  [etcd, off, revision] = [{}, [], 200];
  for (const { name } of spec.machines) rmSync(join(directory, name), { recursive: true, force: true });
});

it('a grant that the old cluster lacks stays away, and one that only lost its namespace returns', async () => {
  etcd.cp1 = dataOf([anchor('kept')]);
  const { plan, left } = await restore(LIVE);
  expect(left).toEqual(['kept']);
  for (const line of ['dana (dana-1) stays without', 'wide (wide-1) stays without', 'kept (kept-1) gets access again'])
    expect(plan).toContain(line);
});

it('a run that resumes does not take the restored data for the old cluster', async () => {
  etcd.cp1 = dataOf([binding('kept'), anchor('kept')]);
  expect((await restore(LIVE, BACKUP, 'stop-newer-pods')).left).toEqual(['dana', 'wide', 'kept']);
  expect((await restore(running('etcd'))).left).toEqual(['kept']);
});

it('access that was given back after such a run stays', async () => {
  etcd.cp1 = dataOf([]);
  await restore(LIVE);
  etcd.cp1 = new Map(BACKUP);
  expect(await restore(LIVE)).toMatchObject({ plan: '[]', left: ['dana', 'wide', 'kept'] });
});

it('a worker remembers the revocations of lost control planes, also those of tokens and encrypted bindings', async () => {
  await rememberRevoked(ctx, fleet, [nameOf('dana'), 'bootstrap-token-abcdef']);
  for (const name of ['cp1', 'cp2', 'cp3']) rmSync(join(directory, name), { recursive: true });
  const encrypted = Buffer.from('k8s:enc:aescbc:v1:');
  const { plan, left } = await restore(
    running(),
    dataOf([[binding('dana')[0], encrypted], [TOKEN, encrypted], binding('kept')]),
  );
  expect(left).toEqual(['kept']);
  expect(plan).toContain('bootstrap token abcdef stays revoked');
});

it.each([
  ['is gone', undefined, 200],
  ['is another cluster', dataOf([], 'other'), 200],
  ['is behind the backup', dataOf([]), 50],
])('if the old etcd %s, the plan names everybody who gets access again', async (_what, data, at) => {
  [etcd.cp1, revision] = [data, at];
  const { plan, left } = await restore(LIVE);
  expect(left).toEqual(['dana', 'wide', 'kept']);
  expect(plan.match(/\w+(?= \S+ gets access again)/g)).toEqual(left);
});

it('a backup with only expired grants and tokens that nobody revoked needs no phase', async () => {
  const backup = dataOf([binding('dana', undefined, '2020-01-01T00:00:00Z'), [TOKEN, Buffer.alloc(0)]]);
  expect(await restore(LIVE, backup)).toMatchObject({ phases: 3, left: ['dana', 'token'] });
});

it('a survivor that missed a revocation loses the bindings before its API starts', async () => {
  off = ['cp1'];
  await rememberRevoked(ctx, fleet, [nameOf('wide')]);
  [off, etcd.cp1] = [['cp2', 'cp3'], new Map(BACKUP)];
  const rewind = { source: 'the survivor', members: ['cp1'], witnesses: [] };
  expect((await run(running('etcd'), rewind, phase('stop-api-servers'))).left).toEqual(['dana', 'kept']);
});

it('a revocation on the discarded side of a split holds', async () => {
  etcd = { cp1: new Map(BACKUP), cp2: dataOf([binding('kept'), anchor('kept')]) };
  const discard = phase('discard-side', () => Object.assign(etcd, { cp2: undefined }));
  const rewind = { source: 'the remaining side', members: ['cp1'], witnesses: ['cp2'] };
  expect((await run(LIVE, rewind, discard)).left).toEqual(['kept']);
});

it('the next revocation gives a machine the marks that it missed, and one that reaches no machine says so', async () => {
  off = ['cp1'];
  await rememberRevoked(ctx, fleet, [nameOf('dana')]);
  off = [];
  await rememberRevoked(ctx, fleet, [nameOf('wide'), '../outside']);
  expect((await readRevocations(ctx, fleet, (name) => name === 'cp1')).revoked).toEqual(['dana', 'wide'].map(nameOf));
  off = spec.machines.map(({ name }) => name);
  await rememberRevoked(ctx, fleet, [nameOf('kept')]);
  expect(JSON.stringify(ctx.events.at(-1))).toContain('no machine has stored the revocation');
});
