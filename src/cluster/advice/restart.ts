// The only advice that restarts a component of the control plane: the command passes the lock and the quorum gate.
import type { STATIC_PODS } from '../../machines/log.ts';
import { type NextStep, repairWith } from './next-step.ts';

export type ControlPlaneComponent = (typeof STATIC_PODS)[number];

export function restartComponent(machine: string, component: ControlPlaneComponent, does: string): NextStep {
  return repairWith(`quorate machine restart ${machine} --component ${component}`, does);
}
