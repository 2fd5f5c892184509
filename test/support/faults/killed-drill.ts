// A drill whose operator dies in the middle of its fault: kill -9 the moment the fault is there, then `quorate drill
// heal`.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { etcdctl } from '../../../src/cluster/etcd/etcdctl.ts';
import { NAMESPACE } from '../../../src/drills/probes/api.ts';
import { ETCD_PREFIX } from '../../../src/drills/probes/etcd.ts';
import { expectHealthy } from '../checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES, json, mustOnMachine, mustRun, onMachine, quorate, start } from '../cli.ts';
import { get, type List } from '../kubectl.ts';
import { until } from '../wait.ts';

/** Units, tables, directories and loop devices of drills on a machine, one a line; empty: nothing is left. */
const LEFT = `systemctl list-units --all --plain --no-legend 'quorate-drill-*' | grep -v -- '-mounts'
find /etc/systemd/system -name 'quorate-drill-*'
nft list tables | grep quorate_drill
ls /var/lib/quorate/drills 2>/dev/null
losetup -a 2>/dev/null | grep etcd.drill
ls -d /var/lib/etcd.drill /var/lib/etcd/member.drill 2>/dev/null
ps -eo stat=,comm= | grep '^T'
pgrep -f ': quorate-[0-9]'`;

/** When the operator is ended, and how. */
export interface Ending {
  /** Default: the fault is there. injecting: a second after it began to come. */
  readonly phase?: 'injecting' | 'injected';
  /** Default SIGKILL. SIGINT is Ctrl-C: quorate heals, and ends. */
  readonly signal?: 'SIGKILL' | 'SIGINT';
}

/** Runs a scenario and ends quorate in the middle of its fault. */
export async function killOperator(
  scenario: string,
  options: readonly string[] = [],
  { phase = 'injected', signal = 'SIGKILL' }: Ending = {},
): Promise<void> {
  const operator = start(['drill', 'run', scenario, '--yes', ...options, '-f', CLUSTER_FILE]);
  let said = '';
  operator.all?.on('data', (chunk: Buffer) => {
    said += chunk.toString();
  });
  const state = await until(`the fault of ${scenario} is ${phase}`, async () => {
    if (said.includes(`${phase}:`)) return phase;
    return operator.nodeChildProcess.exitCode === null ? undefined : 'ended';
  });
  if (state === 'ended') throw new Error(said);
  if (phase === 'injecting') await sleep(1_000);
  operator.kill(signal);
  await operator;
}

/** The same, then `quorate drill heal`: the cluster and its machines are as before. */
export async function killAndHeal(scenario: string, options: readonly string[] = []): Promise<void> {
  await killOperator(scenario, options);
  expect(await mustFail(['drill', 'run', 'api-server-kill', '--yes', '-f', CLUSTER_FILE])).toContain(
    'DRILL_FAULTS_LEFT',
  );
  await mustRun(['drill', 'heal', '-f', CLUSTER_FILE]);
  await expectHealthy();
  await expectNothingLeft();
  await expectNoWorkload();
}

/** What drills put into the cluster is gone, or just going. */
export async function expectNoWorkload(): Promise<void> {
  const { items } = await get<List<{ metadata: { name: string }; status: { phase: string } }>>('namespaces');
  const drills = items.filter(({ metadata }) => metadata.name === NAMESPACE);
  expect(drills.filter(({ status }) => status.phase !== 'Terminating')).toEqual([]);
  const keys = etcdctl('get', '--prefix', ETCD_PREFIX, '--keys-only', '--limit=3').join(' ');
  expect((await mustOnMachine(CONTROL_PLANES[0], keys)).trim()).toBe('');
}

/** No machine of the cluster has anything of a drill. */
export async function expectNothingLeft(): Promise<void> {
  const { machines } = await json<{ machines: readonly { name: string }[] }>('status');
  for (const { name } of machines) expect(`${name}: ${(await onMachine(name, LEFT)).stdout.trim()}`).toBe(`${name}: `);
}

async function mustFail(args: readonly string[]): Promise<string> {
  const result = await quorate(args);
  expect(result.exitCode).not.toBe(0);
  return result.stderr;
}
