// The operator lock names every interrupted command, until Ctrl-C or a reboot removes it.

import { findByName } from '../../../core/per-object.ts';
import { ifPresent } from '../../../core/reading.ts';
import { OPERATOR_LOCK_PATH } from '../../../node/paths.ts';
import { repairWith } from '../../advice/next-step.ts';
import type { Observation } from '../../observed.ts';
import { interruptedRunOf, type KnownRun, runOrigin } from '../../view/run.ts';
import type { Operation } from './operation.ts';
import { recovery, restore } from './recoveries.ts';

/** Undefined if running the command again could do harm: without its marks, a restore or recovery discards data. */
export function commandToFinish({ verb, command }: KnownRun): string | undefined {
  if ([...restore.verbs, ...recovery.verbs].includes(verb) || verb.startsWith('node fence')) return undefined;
  return verb === 'drill run' ? 'quorate drill heal' : command;
}

/** `machine replace` and `etcd member replace`. If the new machine has joined, they would replace it again. */
export const isReplacement = ({ verb }: KnownRun): boolean => verb.endsWith('replace');

function isDrainUndone({ verb, machines }: KnownRun, { kube }: Observation): boolean {
  return verb === 'node drain' && machines.every((name) => findByName(ifPresent(kube)?.nodes, name)?.schedulable);
}

export const anyCommand: Operation = {
  name: 'any other command',
  verbs: [],
  mark: `only the operator lock, \`${OPERATOR_LOCK_PATH}\``,
  finishedBy: 'the same command',
  read: (_spec, observed) => {
    const run = interruptedRunOf(observed);
    const command = run && commandToFinish(run);
    if (run === undefined || command === undefined || isDrainUndone(run, observed)) return [];
    return [
      {
        what: run.command,
        found: [],
        machines: run.hasPlan ? run.machines : [],
        state: 'safe',
        ...repairWith(isReplacement(run) ? 'quorate up' : command, continuesRun(run)),
        finding: { title: `${run.command} was interrupted (${runOrigin(run)})` },
      },
    ];
  },
};

export const continuesRun = ({ who }: KnownRun): string =>
  `continues where the run stopped; use the cluster.yaml that ${who} used`;
