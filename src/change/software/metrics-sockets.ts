import { type Component, runsThere } from '../../node/component.ts';
import { controllerManagerMetrics, schedulerMetrics } from '../../node/control-plane/metrics-sockets.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';

const SOCKETS = [controllerManagerMetrics, schedulerMetrics] as const;

/**
 * Starts or removes the metrics sockets. Runs after the static pods have changed, because components set up by earlier
 * versions listen on all addresses.
 */
export function metricsSocketSteps(input: FileGroupInput, lane: string = input.machine.name): Step[] {
  const runs = (component: Component) => runsThere(component, input.whole, input.machine);
  return [
    ...SOCKETS.flatMap((component) => (runs(component) ? [] : componentSteps(input, [component], component, lane))),
    ...componentSteps(input, SOCKETS.filter(runs), { id: 'metrics-sockets', what: 'sockets for metrics' }, lane),
  ];
}
