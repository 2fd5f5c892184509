// Lists the processes and files that use an address of the API on one machine (api-clients.sh).
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import apiClients from './api-clients.sh';

/** The kernel cuts the names of programs after this many characters. */
const NAME_LENGTH = 15;

/** `address` is one of those asked for; `target` is what it resolves to on the machine. */
export interface MachineUse {
  readonly resolved: readonly { readonly address: string; readonly target: string }[];
  readonly files: readonly { readonly address: string; readonly path: string }[];
  readonly sockets: readonly {
    readonly local: string;
    readonly peer: string;
    readonly program: string;
    readonly podUid: string;
  }[];
}

export async function readUse(ctx: Context, machine: Machine, addresses: readonly string[]): Promise<MachineUse> {
  const { records } = await runScript(ctx, machine, apiClients, addresses);
  return {
    resolved: records('resolved').map(([address = '', target = '']) => ({ address, target })),
    files: records('file').map(([address = '', path = '']) => ({ address, path })),
    sockets: records('socket').map(([local = '', peer = '', program = '', podUid = '']) => ({
      local,
      peer,
      program,
      podUid,
    })),
  };
}

/** For waitFor: true if the program has an open connection to the address. */
export async function checkConnected(
  ctx: Context,
  machine: Machine,
  program: string,
  address: string,
): Promise<true | string> {
  const { resolved, sockets } = await readUse(ctx, machine, [address]);
  const own = sockets.filter((socket) => socket.program === program.slice(0, NAME_LENGTH));
  const isConnected = own.some(({ peer }) => resolved.some(({ target }) => target === peer));
  return isConnected || `${program} on ${machine.name} has no connection to ${address}`;
}
