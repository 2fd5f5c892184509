// A machine half works: `diagnose` names its disk or link first, and the printed command takes it out of service.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { PublishedSituation } from '../../../../src/cluster/findings/views.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Diagnosis } from '../../../../src/diagnosis/diagnose.ts';
import { CLUSTER_FILE, onCluster, quorate } from '../../../support/cli.ts';
import { breakLink, type LinkFault, type Mend } from '../../../support/faults/link-faults.ts';
import { untilFailing } from '../../../support/faults/recover.ts';
import { rack } from '../../../support/hosts/site.ts';
import { slowDisk } from '../../../support/hosts/slow-disk.ts';
import { kubectl } from '../../../support/kubectl.ts';
import { until } from '../../../support/wait.ts';
import { expectAlert } from '../../alerts.ts';
import { putWebPodsOnW1, untilReadyOn } from '../../applications/postgres.ts';
import { print, type Step, secondsSince } from '../../step.ts';

interface Fault {
  readonly make: (machine: string) => Promise<Mend>;
  /** An earlier diagnosis would only cost time. */
  readonly showsAfterMs: number;
  readonly finding: RegExp;
}

/** Runs the printed command, and checks its effect. Returns what puts the machine back into service. */
type WayOut = (machine: string, finding: PublishedSituation) => Promise<Mend>;

const SLOWLY = { everyMs: 2_000 };

const stall = (how: 'hang' | 'fail') => async (machine: string) => {
  await rack.disk(machine)[how]();
  return () => powerCycle(machine);
};
const link = (fault: LinkFault) => (machine: string) => breakLink(rack, machine, fault);

const FAULTS = {
  'disk-slow': { make: (machine) => slowDisk(rack, machine), showsAfterMs: 35_000, finding: /disk .* is slow: .*\d/ },
  'disk-hangs': { make: stall('hang'), showsAfterMs: 32_000, finding: /disk .* hangs, .* no write for \d/ },
  'disk-fails': { make: stall('fail'), showsAfterMs: 12_000, finding: /disk .* returns I\/O errors/ },
  lossy: { make: link('lossy'), showsAfterMs: 5_000, finding: /link .* loses packets: \d+ %/ },
  flapping: { make: link('flapping'), showsAfterMs: 35_000, finding: /link .* flaps: it went down \d+ times/ },
  'no-vxlan': { make: link('no-vxlan'), showsAfterMs: 0, finding: /is cut off from other nodes/ },
} satisfies Record<string, Fault>;

async function powerCycle(machine: string): Promise<void> {
  await rack.cutPower(machine);
  await rack.switchOn(machine);
}

const wordsOf = (command: string): readonly string[] => command.split(' ').slice(1);

const fence: WayOut = async (machine, { command }) => {
  expect(command).toBe(`quorate node fence ${machine} --confirm ${machine}`);
  await rack.cutPower(machine);
  // The API may be failing over.
  await until(`${machine} is fenced`, () => onCluster(...wordsOf(command)), SLOWLY);
  expect(await kubectl(['get', 'node', machine, '-o', 'jsonpath={.spec.taints}'])).toContain('out-of-service');
  return async () => {
    await until(`${machine} is unfenced`, () => onCluster('node', 'unfence', machine, '--yes'), SLOWLY);
  };
};

const alertThenFence: WayOut = async (machine, finding) => {
  print(`health: ${await untilFailing('disk-writes')}`);
  await expectAlert({ alertname: 'DiskStalled', instance: machine }, 'firing');
  return fence(machine, finding);
};

const drain: WayOut = async (machine, { command, does }) => {
  const printed = `quorate node drain ${machine}`;
  expect(`${command} ${does}`).toContain(printed);
  await onCluster(...wordsOf(printed), '--yes');
  return async () => {
    await kubectl(['uncordon', machine]);
  };
};

async function isShuttingDown(machine: string): Promise<boolean> {
  const manager = ['org.freedesktop.login1', '/org/freedesktop/login1', 'org.freedesktop.login1.Manager'];
  const asked = rack
    .console(machine)
    .exec(silentContext(), ['busctl', 'get-property', ...manager, 'PreparingForShutdown']);
  return asked.then(
    ({ stdout }) => stdout.includes('true'),
    () => true,
  );
}

/** A login over a bad link can fail, and the finding says to repeat the command then. */
const shutDown: WayOut = async (machine, { command }) => {
  const words = [...wordsOf(command), ...(command.includes(' -- ') ? [] : ['--yes'])];
  await until(`${machine} shuts down`, async () => {
    const { exitCode, stderr } = await quorate(['-f', CLUSTER_FILE, ...words]);
    if (exitCode !== 0) print(`exit code ${exitCode}: ${stderr.slice(-300)}`);
    return (await isShuttingDown(machine)) || undefined;
  });
  return async () => {
    await until(`${machine} is off`, async () => !(await rack.isOn(machine)) || undefined, SLOWLY);
    await rack.switchOn(machine);
  };
};

async function firstFinding(machine: string, { finding }: Fault): Promise<PublishedSituation> {
  const { stdout, durationMs } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
  const { situations } = JSON.parse(stdout) as Diagnosis;
  print(`diagnose took ${(durationMs / 1000).toFixed(1)} s: ${situations.map(({ title }) => title).join(' | ')}`);
  const first = situations[0] ?? expect.fail('diagnose finds nothing');
  expect(first).toMatchObject({ machine, title: expect.stringMatching(finding) });
  return first;
}

function stepOf(machine: 'cp1' | 'w1', kind: keyof typeof FAULTS, wayOut: WayOut): Step {
  const fault: Fault = FAULTS[kind];
  return {
    name: `${machine}-${kind}`,
    title: `diagnose names the fault first, and its command takes ${machine} out of service`,
    isOutage: machine === 'cp1',
    run: async ({ api }) => {
      if (machine === 'w1') await putWebPodsOnW1();
      else await onCluster('etcd', 'move-leader', machine);
      const mend = await fault.make(machine);
      let bringBack: Mend;
      try {
        await sleep(fault.showsAfterMs);
        const finding = await until('diagnose names the fault first', () => firstFinding(machine, fault));
        expect(finding.found).toEqual([...new Set(finding.found)]);
        const startMs = Date.now();
        bringBack = await wayOut(machine, finding);
        if (machine === 'w1') await untilReadyOn('web', ['w2', 'w2']);
        await api.untilWritten();
        print(`${machine} is out of service after ${secondsSince(startMs)}`);
      } finally {
        await mend();
      }
      await bringBack();
    },
  };
}

export const halfDead: readonly Step[] = [
  stepOf('cp1', 'disk-slow', shutDown),
  stepOf('cp1', 'disk-hangs', fence),
  stepOf('cp1', 'disk-fails', fence),
  stepOf('cp1', 'lossy', shutDown),
  stepOf('cp1', 'flapping', shutDown),
  stepOf('w1', 'disk-hangs', alertThenFence),
  stepOf('w1', 'disk-fails', fence),
  stepOf('w1', 'lossy', drain),
  stepOf('w1', 'no-vxlan', drain),
];
