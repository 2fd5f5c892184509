// Reboots, moves of volumes and drills.

import { ifPresent, isPresent } from '../../../core/reading.ts';
import { abbreviateNames, shellJoin } from '../../../core/text.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS, EXCLUDED_FOR_REBOOT } from '../../../node/kubelet/node-labels.ts';
import { type ClusterSpec, isNode, servesApi } from '../../../spec/types.ts';
import { repairWith } from '../../advice/next-step.ts';
import { MOVES_MAP, REBOOT_MAP } from '../../kube/progress-map.ts';
import type { Observation } from '../../observed.ts';
import { clusterView } from '../../view/view.ts';
import type { Operation } from './operation.ts';

/** `machine reboot --repair` disables both units before the reboot. That is its mark while the API is down. */
function heldServers(spec: ClusterSpec, { kube, machines }: Observation): readonly string[] {
  if (isPresent(kube)) return [];
  const isHeld = (name: string) =>
    ['kubelet.service', 'containerd.service'].every((unit) => machines[name]?.facts?.units[unit]?.isDisabled);
  return spec.machines.filter((one) => isNode(one) && servesApi(one) && isHeld(one.name)).map(({ name }) => name);
}

/** The machines that a reboot has begun with. An entry of the ConfigMap expires, but the node's label does not. */
export function rebootingMachines(spec: ClusterSpec, observed: Observation): readonly string[] {
  const { reboots } = ifPresent(observed.kube) ?? {};
  const held = heldServers(spec, observed);
  const isLabelled = (name: string) =>
    clusterView(spec, observed).machine(name).node?.labels[EXCLUDE_FROM_LOAD_BALANCERS] === EXCLUDED_FOR_REBOOT;
  return spec.machines
    .map(({ name }) => name)
    .filter((name) => reboots?.[name]?.stage === 'started' || isLabelled(name) || held.includes(name));
}

export const reboot: Operation = {
  name: 'a reboot or a repair of machines',
  verbs: ['machine reboot'],
  mark: `ConfigMap \`${REBOOT_MAP}\`, and the label \`${EXCLUDE_FROM_LOAD_BALANCERS}\``,
  finishedBy: '`quorate machine reboot MACHINE`',
  read: (spec, observed) => {
    const { reboots = {} } = ifPresent(observed.kube) ?? {};
    const machines = rebootingMachines(spec, observed);
    const waiting = spec.machines.flatMap(({ name }) =>
      reboots[name]?.stage === 'waiting' && !machines.includes(name) ? name : [],
    );
    const names = machines.length > 0 ? machines : waiting;
    const [first = ''] = names;
    if (names.length === 0) return [];
    // Only a repair of one machine is certain to be wanted: the flag applies to every machine of the command.
    const isRepair = machines.length === 1 && (reboots[first]?.repair !== undefined || !isPresent(observed.kube));
    const command = `quorate machine reboot ${names.join(' ')}${isRepair ? ' --repair' : ''}`;
    return [
      {
        what: `the ${isRepair ? 'repair' : 'reboot'} of ${abbreviateNames(names)}`,
        found: [
          ...machines.map((name) => `${name} is still out of service`),
          ...(waiting.length > 0 ? [`it has not reached ${abbreviateNames(waiting)}`] : []),
        ],
        machines,
        ...(machines.length === 0 && { state: 'safe' }),
        ...repairWith(command, 'continues where the run stopped'),
      },
    ];
  },
};

export const volumeMove: Operation = {
  name: 'a move of volumes',
  verbs: ['node drain'],
  mark: `ConfigMap \`${MOVES_MAP}\``,
  finishedBy: 'the same command, or `quorate node uncordon SOURCE`',
  read: (_spec, { kube }) =>
    [...Map.groupBy(ifPresent(kube)?.volumeMoves ?? [], ({ source }) => source)].map(([source, moves]) => ({
      what: `the move of volumes from ${source}`,
      found: moves.flatMap(({ volumes, target }) =>
        volumes.map(({ claim }) => `claim ${claim} is on its way to ${target}, and its data is safe`),
      ),
      machines: [],
      ...repairWith(
        shellJoin(['quorate', 'node', 'uncordon', source]),
        'rolls the move back, or finishes it if its last copy is verified',
      ),
    })),
};

export const drill: Operation = {
  name: 'a drill',
  verbs: ['drill run', 'drill heal'],
  mark: "`drills/CLUSTER/faults.json` in the state directory of the drill's host",
  finishedBy: '`quorate drill heal`, on that host',
  blocks: { work: ['drill'], code: 'DRILL_FAULTS_LEFT' },
  read: (_spec, { drillFaults = [] }) => {
    if (drillFaults.length === 0) return [];
    return [
      {
        what: 'a drill',
        found: drillFaults.map(({ title }) => `not healed: ${title}`),
        machines: [...new Set(drillFaults.flatMap(({ targets }) => targets))],
        // Healing is safe in every state, and the faults may explain anything.
        finding: { layer: 'operation', isOfRun: undefined },
        ...repairWith('quorate drill heal', 'undoes the faults, and loses nothing'),
      },
    ];
  },
};
