// The repair that needs no cause, as advice. Pure.
import type { MachineFacts } from '../../node/facts/facts.ts';
import { isNode, type MachineSpec } from '../../spec/types.ts';
import { type NextStep, repairWith } from './next-step.ts';

export function nodeRepair(machine: string): NextStep {
  const step = repairWith(
    `quorate machine reboot ${machine} --repair`,
    `reboots ${machine}, and discards the state of its runtime, kubelet and pod network. ` +
      "Persistent volumes, etcd's data and your own settings stay. " +
      'emptyDir volumes of evicted pods are lost; other files that nothing makes again are set aside',
  );
  return { ...step, remedy: 'repair' };
}

export function whyNotRepairable(machine: MachineSpec, { layout }: MachineFacts): string | undefined {
  if (!isNode(machine)) return 'it is no node';
  const { name = 'containerd' } = layout.runtime ?? {};
  return name === 'containerd' ? undefined : `its container runtime is ${name}, not containerd`;
}
