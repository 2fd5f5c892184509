// After a power cut, `diagnose` names damaged members, and `recover quorum` accepts the command that it prints.

import { expect, it, vi } from 'vitest';
import type { DriverOptions } from '../../../../src/change/open/open-fleet.ts';
import { recoverQuorum } from '../../../../src/change/recovery/recover-quorum.ts';
import { renderDiagnosis } from '../../../../src/cli/screens/diagnosis.ts';
import { beginInspection, finishedInspection } from '../../../../src/cluster/observe/inspect-cluster.ts';
import { observe } from '../../../../src/cluster/observe/observe.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { diagnose } from '../../../../src/diagnosis/diagnose.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import type { FakeRule } from '../../../helpers/fake-machines/fake-machine.ts';
import { rootDisk } from '../../../helpers/machines/disks.ts';
import { API_DOWN, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { withFacts } from '../up/scenario.ts';

vi.mock('../../../../src/cluster/observe/observe.ts', { spy: true });
vi.mock('../../../../src/cluster/observe/inspect-cluster.ts', { spy: true });

useDirectory('QUORATE_RUNTIME_DIR', 'QUORATE_STATE_DIR', 'QUORATE_CACHE_DIR');

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const DAMAGE = 'panic: failed to recover v3 backend from snapshot';
const BOTH = { cp2: DAMAGE, cp3: DAMAGE };

/** `logs`: the last line of each member. `responding`: the members whose peer port serves the member list. */
function outage(logs: Readonly<Record<string, string>>, responding = ['cp1'], seen: Seen = healthy): DriverOptions {
  const apiServers = seen.apiServers.map((one) => ({ ...one, ready: false }));
  const observed = { ...seen, apiServers, endpoint: { ready: false }, etcd: undefined, kube: API_DOWN };
  vi.mocked(observe).mockResolvedValue(observed);
  vi.mocked(beginInspection).mockResolvedValue(finishedInspection(observed));
  const time = new Date(seen.takenAtMs).toISOString();
  const rules: FakeRule[] = [
    {
      when: ({ argv }) => argv.includes('pod-log'),
      answer: (_, { spec: { name } }) => ({ stdout: `${time} stderr F ${logs[name] ?? ''}\n` }),
    },
    {
      when: ({ argv }, { spec: { name } }) => argv.includes('peer-members') && responding.includes(name),
      answer: { stdout: '[{"id":"1","name":"cp1"}]' },
    },
    { when: ({ argv }) => argv.includes('list-mounts') || argv.includes('check-raise'), answer: {} },
    { when: () => true, answer: { exitCode: 1 } },
  ];
  const driver = createFakeDriver({ power: 'running', rules });
  return { drivers: () => driver };
}

async function printed(options: DriverOptions): Promise<string> {
  return renderDiagnosis(await diagnose(silentContext(), spec, options), PLAIN_THEME);
}

/** Declines the plan, with its steps as the message. */
function recover(options: DriverOptions, lost: readonly string[]): Promise<unknown> {
  return recoverQuorum(silentContext(), spec, {
    ...options,
    survivor: 'cp1',
    lost,
    confirm: async ({ phases }) => {
      throw new Error(phases.flatMap(({ steps }) => steps.map(({ id }) => id)).join(' '));
    },
  });
}

it('two damaged members are named first, and recovered from the third', async () => {
  const options = outage(BOTH);
  const text = await printed(options);
  expect(text).toMatch(/^.* the quorum is lost, and the etcd data of cp2 and cp3 is damaged\n/);
  expect(text).toContain('to repair it: quorate recover quorum --survivor cp1 --lost cp2,cp3\n');
  expect(text).not.toContain('more problem');
  await expect(recover(options, ['cp2', 'cp3'])).rejects.toThrow(
    /^begin .*cp1\/stop-api cp2\/fence cp3\/fence cp1\/stand-in cp1\/end-stand-ins pods .*revision (?!.*lost-nodes)/,
  );
  await expect(recover(options, ['cp2'])).rejects.toThrow('cp3: has damaged etcd data and is not listed');
});

it.each([
  ['has an empty log', '', ['cp1']],
  ['panics for another reason', 'panic: runtime error: invalid memory address', ['cp1']],
  ['has a full disk', `${DAMAGE}: no space left on device`, ['cp1']],
  ['responds again', DAMAGE, ['cp1', 'cp3']],
])('no data is given up if the second member %s', async (_what, log, responding) => {
  const options = outage({ cp2: DAMAGE, cp3: log }, responding);
  expect(await printed(options)).not.toContain('recover quorum');
  await expect(recover(options, ['cp2', 'cp3'])).rejects.toThrow('cp3: listed in --lost, but');
});

it('a recovery that failed while it grew the cluster is continued with up', async () => {
  outage({});
  const status = JSON.stringify([{ Status: { header: { member_id: 1 }, leader: 1 } }]);
  const rules: FakeRule[] = [
    { when: ({ argv }) => argv.some((word) => word.endsWith('status')), answer: { stdout: status } },
    { when: () => true, answer: { stdout: '{"members":[{"ID":1,"name":"cp1"}]}' } },
  ];
  const driver = createFakeDriver({ power: 'running', rules });
  await expect(recover({ drivers: () => driver }, ['cp2', 'cp3'])).rejects.toMatchObject({
    message: expect.stringContaining('the quorum is not lost'),
    hint: expect.stringContaining('quorate up'),
  });
});

it('a panic counts with the cause that etcd has logged before it', async () => {
  const logOf = (error: string) => {
    const logged = JSON.stringify({ level: 'panic', msg: 'failed to open database', error });
    return `${logged}\n${new Date(healthy.takenAtMs).toISOString()} stderr F panic: failed to open database`;
  };
  expect(await printed(outage({ cp2: DAMAGE, cp3: logOf('invalid database') }))).toContain('recover quorum');
  expect(await printed(outage({ cp2: DAMAGE, cp3: logOf('permission denied') }))).not.toContain('recover quorum');
});

it('three damaged members need a backup', async () => {
  expect(await printed(outage({ cp1: DAMAGE, ...BOTH }, []))).toContain('to repair it: quorate restore latest');
});

it.each(['cp2', 'w1'])('a lost quorum comes before a full disk on %s', async (name) => {
  const text = await printed(
    outage(
      {},
      [],
      withFacts(healthy, name, () => ({ disks: [rootDisk(0)] })),
    ),
  );
  expect(text).toMatch(/^.* etcd reports no quorum/);
  expect(text).toContain(`the disk of ${name} is full`);
});
