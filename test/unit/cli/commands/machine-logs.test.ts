// `machine logs` of machines that others own: their journal, read over the machine's own connection; and the log of
// one component.
import { execFileSync } from 'node:child_process';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { machineLogs } from '../../../../src/cli/commands/machine/logs.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import type { FakeRule } from '../../../helpers/fake-machines/fake-machine.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const spec = makeSpec();

/** Machines without a provider, as those over SSH, whose journal is what `rules` say. */
function hosts(...rules: readonly FakeRule[]) {
  const { provider, ...driver } = createFakeDriver({ rules, power: 'running' });
  const ctx = recordingContext();
  const lines = () => ctx.events.flatMap((event) => (event.code === 'note' ? [event.data.text] : []));
  return { ctx, lines, driver, provider, drivers: () => driver, commands: () => driver.inside(spec, 'cp1').commands };
}

const journal = (stdout: string, runMs = 0): FakeRule => ({ when: ['journalctl'], answer: { stdout, runMs } });

describe('machine logs of a host that quorate did not make', () => {
  it('is its journal, a line at a time, as many as were asked for', async () => {
    const { ctx, lines, drivers, commands } = hosts(journal('kubelet: one\nkubelet: two'));
    await machineLogs(ctx, spec, 'cp1', { lines: 7, follow: false, drivers });
    expect(lines()).toEqual(['kubelet: one', 'kubelet: two']);
    expect(commands().map(({ argv }) => argv)).toEqual([['journalctl', '--no-pager', '--quiet', '--lines=7']]);
  });

  it('follows past every deadline until it is stopped', async () => {
    const { ctx, drivers, commands } = hosts(journal('', 3_600_000));
    const run = machineLogs(ctx, spec, 'cp1', { lines: 50, follow: true, drivers });
    await eventually(() => expect(commands()).toHaveLength(1));
    expect(commands()[0]?.argv).toContain('--follow');
    ctx.abort.abort();
    await expect(run).rejects.toMatchObject({ code: 'ABORTED' });
  });

  it('reports an unreachable machine and an unknown machine', async () => {
    const { ctx, provider, drivers } = hosts(journal(''));
    await provider.stop(ctx, spec, spec.machines[0] ?? expect.fail('is there'));
    const options = { lines: 50, follow: false, drivers };
    await expect(machineLogs(ctx, spec, 'cp1', options)).rejects.toMatchObject({ code: 'MACHINE_UNREACHABLE' });
    await expect(machineLogs(ctx, spec, 'cp9', options)).rejects.toMatchObject({ code: 'MACHINE_NOT_FOUND' });
  });
});

describe('machine logs --component', () => {
  const root = useDirectory();

  /** What the kubelet of a machine keeps: files of etcd's pod by name, oldest first. */
  function keep(files: Readonly<Record<string, string>>): void {
    const directory = join(root, 'var/log/pods/kube-system_etcd-cp1_0a1b/etcd');
    mkdirSync(directory, { recursive: true });
    for (const [age, [name, text]] of Object.entries(files).entries()) {
      writeFileSync(join(directory, name), text);
      utimesSync(join(directory, name), age, age);
    }
  }

  /** Runs the script that reads them here, with `root` for the machine's disk. */
  const script: FakeRule = {
    when: ['sh'],
    answer: ({ argv: [, ...args] }) => ({ stdout: execFileSync('sh', args.with(3, root), { encoding: 'utf8' }) }),
  };

  it('shows the container logs of a static pod, including the previous container', async () => {
    keep({
      '3.log.20260807-010203.gz': 'packed',
      '3.log': '2026-08-07T01:02:03Z stderr F old\n2026-08-07T01:02:03Z stderr F panic: no space\n',
      '4.log': '2026-08-07T01:02:04Z stderr F starting\n',
    });
    const { ctx, lines, drivers } = hosts(script);
    await machineLogs(ctx, spec, 'cp1', { lines: 2, follow: false, component: 'etcd', drivers });
    expect(lines()).toEqual(['panic: no space', 'starting']);
  });

  it('shows the journal of a service', async () => {
    const { ctx, drivers, commands } = hosts(journal('started'));
    await machineLogs(ctx, spec, 'cp1', { lines: 7, follow: false, component: 'kubelet', drivers });
    expect(commands()[0]?.argv).toContain('--unit=kubelet.service');
  });

  it('warns if the component has never run', async () => {
    const { ctx, drivers } = hosts(script);
    await machineLogs(ctx, spec, 'cp1', { lines: 7, follow: false, component: 'kube-scheduler', drivers });
    expect(ctx.events).toContainEqual(
      expect.objectContaining({ code: 'warning', data: { text: 'cp1 has no log of kube-scheduler' } }),
    );
  });
});
