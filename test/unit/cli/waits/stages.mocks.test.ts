// `status`, `health` and `diagnose` read a healthy cluster in two stages, and run no script twice. A stage gets no
// response until all of its readings have begun, so a reading that waits for another one is missed.
import { expect, it, vi } from 'vitest';
import { health } from '../../../../src/cli/commands/health.ts';
import { status } from '../../../../src/cli/commands/status.ts';
import { createTransport } from '../../../../src/cluster/kube/transport.ts';
import { inspectMachine } from '../../../../src/cluster/machines/machine-facts.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { diagnose } from '../../../../src/diagnosis/diagnose.ts';
import type { MachineDriver } from '../../../../src/machines/machine.ts';
import { builtCluster } from '../../../helpers/simulated-cluster/start.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

vi.mock('../../../../src/cluster/kube/connects.ts', () => ({ probeTls: async () => {} }));
vi.mock('../../../../src/cluster/kube/transport.ts', { spy: true });
vi.mock('../../../../src/cluster/machines/machine-facts.ts', { spy: true });

useDirectory('QUORATE_RUNTIME_DIR', 'QUORATE_STATE_DIR', 'QUORATE_CACHE_DIR');

const spec = makeSpec({ driver: 'ssh' });
const PLANES = ['cp1', 'cp2', 'cp3'];
const ALL = [...PLANES, 'w1', 'w2'];
const on = (machines: readonly string[], script: string) => machines.map((name) => `${name} ${script}`);

const FIRST = [...on(ALL, 'facts'), 'cp1 member list', '/api/v1/namespaces/kube-public/configmaps/cluster-info'];
const SECOND = [...on(ALL, 'use-services'), '/apis/networking.k8s.io/v1/servicecidrs'];
const QUICK = [...SECOND, ...on(PLANES, 'self-report')];
const THOROUGH = [...SECOND, ...on(ALL, 'self-report'), ...on(ALL, 'describe-host'), ...on(PLANES, 'probe-loss')];

it.each([
  ['status', status, QUICK],
  ['health', health, QUICK],
  ['diagnose', diagnose, THOROUGH],
] as const)('%s', async (_name, command, second) => {
  const cluster = await builtCluster(spec, () => {});
  for (const { state } of cluster.hosts)
    for (const one of Object.values(state.processes)) Object.assign(one, { startedMs: 0 });
  const begun: string[] = [];
  const held: (() => void)[] = [];
  let closed = [...FIRST, ...second];
  const begin = (reading: string) =>
    new Promise<void>((resolve) => (begun.push(reading) && closed.includes(reading) ? held.push(resolve) : resolve()));
  vi.mocked(inspectMachine).mockImplementation(async (ctx, { name }) => {
    await begin(`${name} facts`);
    return { facts: await cluster.facts(ctx, name) };
  });
  vi.mocked(createTransport).mockImplementation(async (target) => ({
    ...cluster.transport(target),
    isMultiplexed: true,
    send: (path, request) => begin(path).then(() => cluster.transport(target).send(path, request)),
  }));
  const machine: MachineDriver['machine'] = (...which) => {
    const simulated = cluster.driver.machine(...which);
    const nameOf = (argv: readonly string[]) => (argv.includes('member') ? 'member list' : argv[3]);
    return {
      ...simulated,
      exec: (ctx, argv, options) =>
        begin(`${simulated.name} ${nameOf(argv)}`).then(() => simulated.exec(ctx, argv, options)),
    };
  };
  const running = command(silentContext(), spec, { drivers: () => ({ kind: 'ssh', machine }) });
  for (const stage of [FIRST, second]) {
    await expect.poll(() => stage.filter((one) => !begun.includes(one)), { timeout: 120_000 }).toEqual([]);
    closed = closed.filter((one) => !stage.includes(one));
    for (const respond of held.splice(0)) respond();
  }
  await running;
  const scripts = [...FIRST, ...second].filter((one) => !one.startsWith('/')).sort();
  expect(begun.filter((one) => scripts.includes(one)).sort()).toEqual(scripts);
});
