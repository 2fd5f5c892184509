// A request to a Service from a node, as a client in the cluster sends it.

import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { lastLine } from '../../../core/text.ts';
import { firstResponse } from '../../../core/time/late.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { readyNodes } from '../../network/network.ts';
import type { AddonCheckInput } from './check.ts';

const TIMEOUT_MS = 5_000;
/** One node that is cut off is reported by the conditions of the network. */
const NODES = 2;

/** `args`: for curl, the URL first. Throws MACHINE_UNREACHABLE, COMMAND_NOT_FOUND. */
export async function askFromMachine(
  { ctx, fleet, observed }: AddonCheckInput,
  args: readonly string[],
): Promise<{ readonly body: string; readonly error?: string }> {
  const curl = ['curl', '-sS', '--noproxy', '*', '--max-time', String(scaled(TIMEOUT_MS) / 1000), ...args];
  const nodes = readyNodes(fleet.spec, observed).slice(0, NODES);
  if (nodes.length === 0) throw new QuorateError('MACHINE_UNREACHABLE', 'no node is Ready and answers');
  const askFrom = async (own: Context, { name }: MachineSpec): Promise<string> => {
    const { exitCode, stdout, stderr } = await fleet.machine(name).exec(own, curl, { allowFailure: true });
    if (exitCode !== 0) throw new QuorateError('COMMAND_FAILED', lastLine(stderr).replace(/^curl: \(\d+\) /, ''));
    return stdout;
  };
  // If one node could not send the request, the other's failure does not show that the Service is down.
  const decisive = (errors: readonly unknown[]) =>
    errors.find((one) => !hasCode(one, 'COMMAND_FAILED')) ?? errors.at(-1);
  try {
    return { body: await firstResponse(ctx, nodes, askFrom, decisive) };
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED')) throw error;
    return { body: '', error: error.message };
  }
}
