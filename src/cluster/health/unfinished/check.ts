// One finding for each command that is needed to finish what the catalogue's marks show.

import { abbreviateNames } from '../../../core/text.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Check } from '../../findings/condition.ts';
import { broken, type Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { interruptedRunOf, type KnownRun, runOrigin, unfinishedWords } from '../../view/run.ts';
import { OPERATIONS } from './catalogue.ts';
import { anyCommand, commandToFinish, continuesRun, isReplacement } from './lock.ts';
import type { Operation, Unfinished } from './operation.ts';

type Found = Unfinished & { readonly operation: Operation };

export const operationsFinished: Check = { find: unfinishedFindings };

export function unfinishedFindings(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  const run = interruptedRunOf(observed);
  return OPERATIONS.flatMap((operation) => operation.read(spec, observed).map((one) => ({ ...one, operation })))
    .map((one) => (run ? withCommandOf(run, one) : one))
    .reduce(addOrMerge, [])
    .map((one) => findingOf(observed, one));
}

/** The lock has the command with its flags, and who ran it. Marks on other machines are those of an earlier run. */
function withCommandOf(run: KnownRun, one: Found): Found {
  const command = commandToFinish(run);
  const { machines, operation, state } = one;
  const isOwn = machines.length === 0 ? !isReplacement(run) : machines.some((name) => run.machines.includes(name));
  if (command === undefined || !operation.verbs.includes(run.verb) || !isOwn) return one;
  const where = machines.length === 0 ? '' : ` at ${abbreviateNames(machines)}`;
  return {
    ...one,
    command,
    ...(command !== one.command && { does: continuesRun(run) }),
    state: state === 'paused' ? undefined : state,
    finding: { ...one.finding, title: `${run.command} was interrupted${where} (${runOrigin(run)})` },
  };
}

/** An operation needs no finding of its own if the command of an earlier one finishes it too. */
function addOrMerge(all: readonly Found[], one: Found): readonly Found[] {
  const isFinishedBy = ({ operation, state }: Found): boolean =>
    state !== 'paused' &&
    // The next run of any command replaces the lock, and every drain ends with the wait for applications.
    (one.operation === anyCommand || (one.needsUp === true && (operation.includesUp === true || one.state === 'safe')));
  const earlier = all.find(isFinishedBy);
  if (earlier === undefined) return [...all, one];
  if (one.state === 'safe') return all;
  const machines = [...new Set([...earlier.machines, ...one.machines])];
  const merged = { ...earlier, machines, found: [...earlier.found, ...one.found], state: undefined };
  return all.with(all.indexOf(earlier), merged);
}

function findingOf(observed: Observation, found: Found): Finding {
  const { what, machines, state, finding, operation: _, ...rest } = found;
  if (state === 'paused') {
    // It has no `command`: a script that runs every fix must not go on before the user has done their part.
    const title = `${what} waits for its next stage; to continue it: ${rest.command}`;
    return { id: 'rotation-paused', severity: 'note', title, more: 'docs/guides/certificates-and-keys.md' };
  }
  return {
    id: 'run-interrupted',
    title: `${what} ${unfinishedWords(observed)}`,
    isOfRun: true,
    ...(state === 'safe' && { severity: 'risk' }),
    ...(machines.length > 0 && { where: machines, breaks: 'machines', covers: broken('dns-spread') }),
    ...rest,
    ...finding,
  };
}
