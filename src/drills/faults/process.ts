// Process faults: killed, stopped, frozen.
import { CONFIG_DIR } from '../../node/addons/cilium/config.ts';
import type { ScriptConstants } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { ScenarioComponent } from '../scenarios/scenario.ts';
import { type Fault, type FaultOptions, textOption } from './fault.ts';
import { skipIfOperatorHost } from './operator.ts';
import { scriptFault } from './script-fault.ts';
import machineHangScript from './scripts/machine-hang.sh';
import processSignalScript from './scripts/process-signal.sh';
import processStopScript from './scripts/process-stop.sh';

/** Components in pods, each with an argument that no user pod has. All other components are systemd units. */
const ARGUMENTS: Readonly<Partial<Record<ScenarioComponent, (machine: MachineSpec) => string>>> = {
  etcd: ({ name }) => `--name=${name}`,
  'kube-apiserver': ({ address }) => `--advertise-address=${address}`,
  'kube-controller-manager': () => '--kubeconfig=/etc/kubernetes/controller-manager.conf',
  'kube-scheduler': () => '--kubeconfig=/etc/kubernetes/scheduler.conf',
  'cilium-agent': () => `--config-dir=${CONFIG_DIR}`,
  'cilium-operator': () => `--config-dir=${CONFIG_DIR}`,
};

/** For ./scripts/lib/component.sh. */
export function componentVariables(component: ScenarioComponent, machine: MachineSpec): ScriptConstants {
  return { COMPONENT: component, POD_ARGUMENT: ARGUMENTS[component]?.(machine) ?? '' };
}

export function componentOf(options: FaultOptions): ScenarioComponent {
  return textOption(options, 'component') as ScenarioComponent;
}

/** Options: `component`, `signal`. */
export const processSignal = scriptFault({
  name: 'process-signal',
  title: (targets, options) =>
    `${textOption(options, 'component')} of ${targets.join(', ')} gets SIG${textOption(options, 'signal')}`,
  script: processSignalScript,
  variables: (machine, { options }) => ({
    ...componentVariables(componentOf(options), machine),
    SIGNAL: textOption(options, 'signal'),
  }),
});

/** Option: `component`. */
export const processStop = scriptFault({
  name: 'process-stop',
  title: (targets, options) => `${textOption(options, 'component')} of ${targets.join(', ')} is stopped and stays down`,
  script: processStopScript,
  variables: (machine, { options }) => componentVariables(componentOf(options), machine),
});

export const machineHang: Fault = {
  ...scriptFault({
    name: 'machine-hang',
    title: (targets) => `every process of ${targets.join(', ')} is frozen`,
    script: machineHangScript,
  }),
  whyNot: skipIfOperatorHost('frozen'),
};
