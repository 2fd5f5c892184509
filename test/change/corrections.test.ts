// Settings break control planes before they have joined. Each `up` must undo the previous mistake to reach the next.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { expectError } from '../support/checks/errors.ts';
import { type CliResult, mustRun, onCluster, onMachine, quorate, start } from '../support/cli.ts';
import { clusterFile, type Differences } from '../support/clusters.ts';
import { MIRROR_DROP_IN, OVERSIZED_RESERVATION } from '../support/faults/bad-settings.ts';
import { kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'corrections'));

const upWith = (...changes: Differences[]) => ['up', '--yes', '-f', clusterFile('corrections', ...changes)];

async function up(...changes: Differences[]): Promise<CliResult> {
  const result = await quorate(upWith(...changes));
  process.stdout.write(`${result.stderr}\nexit code ${result.exitCode} after ${result.durationMs} ms\n`);
  return result;
}

/** `up` would wait for minutes, so the operator stops it once a log of the machine has the error. */
async function upUntilLogged(machine: string, error: string, ...changes: Differences[]): Promise<void> {
  const run = start(upWith(...changes));
  const search = `{ journalctl -u kubelet -o cat; cat /var/log/pods/*/*/*.log; } | grep -q '${error}'`;
  const isLogged = async () =>
    run.nodeChildProcess.exitCode !== null || (await onMachine(machine, search)).exitCode === 0;
  await until(`${machine} logs ${error}`, isLogged, { everyMs: 5_000 }).finally(() => run.kill('SIGINT'));
  const { all, exitCode } = await run;
  process.stdout.write(`${all}\n`);
  expect(exitCode).toBe(130);
}

async function expectFinished(nodes: number, ...changes: Differences[]): Promise<void> {
  expect((await up(...changes)).exitCode).toBe(0);
  expect((await kubectl(['get', 'nodes'])).match(/ Ready /g)).toHaveLength(nodes);
  await onCluster('plan', '--exit-code');
}

afterAll(async () => {
  if (process.env.QUORATE_TEST_KEEP === undefined) await onCluster('down', '--yes');
});

describe('the first control plane', () => {
  beforeAll(() => mustRun(['down', '--yes', '-f', clusterFile('corrections')]));

  it('names a drop-in that breaks CRI', async () => {
    expectError(await up({ hostFiles: [MIRROR_DROP_IN] }), 'NODE_NOT_GOOD', 7, /mirror\.toml/, /config_path/);
  });

  it('says why its kubelet crashes', async () => {
    expectError(await up({ kubelet: OVERSIZED_RESERVATION }), 'NODE_NOT_GOOD', 7, /kubelet of cp1/, /reservation/);
  });

  it('reaches a flag that etcd rejects', () =>
    upUntilLogged('cp1', 'cipher suite.*TLS_NONE', { etcd: { extraArgs: { 'cipher-suites': 'TLS_NONE' } } }));

  // From here on etcd has data, so the next change is a roll, and a further mistake would be rolled back.
  it('reaches a flag that the API server rejects', () =>
    upUntilLogged('cp1', 'command failed.*nonesuch', {
      apiServer: { extraArgs: { 'runtime-config': 'nonesuch/v1=true' } },
    }));

  it('forms the cluster without the mistakes', () => expectFinished(2));
});

describe('further control planes', () => {
  const machine = (name: string, role: string, zone: string, host: number) => ({
    name,
    role,
    zone,
    address: `10.173.0.${host}`,
    local: {},
  });
  const grown = (cp2: object = {}): Differences => ({
    machines: [
      machine('cp1', 'control-plane', 'a', 11),
      { ...machine('cp2', 'control-plane', 'b', 12), ...cp2 },
      machine('cp3', 'control-plane', 'c', 13),
      machine('w1', 'worker', 'a', 21),
    ],
  });

  it('leave etcd when their kubelet crashes', async () => {
    const { stderr } = await up(grown({ kubelet: OVERSIZED_RESERVATION }));
    expect(stderr).toMatch(/cp2 failed to join etcd and was removed: the kubelet of cp2 keeps crashing/);
  });

  it('join without the mistakes', () => expectFinished(4, grown()));
});
