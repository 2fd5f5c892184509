// Machines that are shut down in order, and a healing that comes while they still are.
import { expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import type { ActiveFault } from '../../../../src/drills/faults/fault.ts';
import { powerCycle, powerOff } from '../../../../src/drills/faults/power.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const spec = makeSpec();
const fault: ActiveFault = { id: 'r-1', targets: spec.machines.slice(0, 1), options: {}, watchdogSeconds: 90 };

it('a host that answers because it has not gone down yet is not back', async () => {
  const answers = ['it is shutting down\n', ''];
  const { tools, log } = recordingTools(spec, () => answers.shift() ?? '');
  await powerCycle.heal(silentContext(), tools, fault);
  expect(log).toHaveLength(2);
});

it('a power cut is not imitated where Cilium would go on serving pods', async () => {
  const cilium = { routing: 'tunnel', kubeProxyReplacement: true, hubble: true } as const;
  const whyNot = (kubeProxyReplacement: boolean, name: string) => {
    const networking = { ...spec.networking, cni: 'cilium', cilium: { ...cilium, kubeProxyReplacement } } as const;
    const { tools } = recordingTools({ ...spec, networking }, () => '');
    return powerOff.whyNot?.(
      silentContext(),
      tools,
      spec.machines.filter((machine) => machine.name === name),
      {},
    );
  };
  expect(await whyNot(true, 'w1')).toMatch(/^w1: Cilium serves its pods despite the firewall rules/);
  expect(await whyNot(true, 'cp1')).toBeUndefined();
  expect(await whyNot(false, 'w1')).toBeUndefined();
});

it('Ctrl-C does not leave in doubt whether a host was told to reboot', async () => {
  const ctx = recordingContext();
  const { tools, log } = recordingTools(spec, () => {
    ctx.abort.abort();
    return '';
  });
  await expect(powerCycle.inject(ctx, tools, fault)).rejects.toMatchObject({ code: 'ABORTED' });
  expect(log).toEqual(['cp1: systemctl reboot']);
});
