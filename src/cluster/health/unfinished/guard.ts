import { QuorateError } from '../../../core/errors.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Observation } from '../../observed.ts';
import { OPERATIONS } from './catalogue.ts';
import type { Work } from './operation.ts';

interface Exceptions {
  /** The command that is about to run. It may finish its own operation. */
  readonly verb?: string;
  /** Machines that the work removes, together with their marks. */
  readonly leaving?: readonly string[];
}

/** Throws the error code of the first unfinished operation that blocks this work. Pure. */
export function refuseUnfinished(
  spec: ClusterSpec,
  observed: Observation,
  work: Work,
  { verb = '', leaving = [] }: Exceptions = {},
): void {
  for (const { blocks, verbs, read } of OPERATIONS) {
    if (!blocks?.work.includes(work) || verbs.includes(verb)) continue;
    for (const { what, command, machines, state } of read(spec, observed)) {
      const isLeaving = machines.length > 0 && machines.every((name) => leaving.includes(name));
      if (state === 'safe' || isLeaving) continue;
      throw new QuorateError(blocks.code, `${what} is unfinished`, {
        hint: `unless it still runs, finish it first: ${command}`,
        data: { command },
      });
    }
  }
}
