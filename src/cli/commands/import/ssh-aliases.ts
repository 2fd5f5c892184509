// Chooses between a machine's address and its alias in the user's SSH configuration. Behind jump hosts, two clusters can
// have the same addresses.

import type { TerraformOutputs } from '../../../cloud/terraform.ts';
import { runCommand } from '../../../core/command.ts';
import type { Context } from '../../../core/context.ts';
import { throwIfAborted } from '../../../core/wait.ts';
import { sshConfigFile } from '../../../machines/ssh/target.ts';
import { listNames } from '../../../spec/checks/view.ts';
import type { MachineSpec } from '../../../spec/types.ts';

const DEADLINE_MS = 10_000;

interface Aliased {
  /** `ssh.host` is the alias or the address, and `ssh.alias` is gone. */
  readonly found: TerraformOutputs;
  readonly notes: readonly string[];
}

/** A file that has addresses changes to aliases once ssh knows them all. It never changes back. */
export async function withAliases(
  ctx: Context,
  found: TerraformOutputs,
  listed: readonly MachineSpec[],
): Promise<Aliased> {
  const unknown: string[] = [];
  for (const { ssh } of found.machines)
    if (ssh.alias !== undefined && (await hostNameOf(ctx, ssh.alias)) !== ssh.host) unknown.push(ssh.alias);
  const hosts = new Set(listed.map(({ ssh }) => ssh?.host));
  const isUsed = unknown.length === 0 || found.machines.some(({ ssh }) => ssh.alias && hosts.has(ssh.alias));
  const machines = found.machines.map(({ ssh: { alias, ...ssh }, ...machine }) => ({
    ...machine,
    ssh: isUsed && alias !== undefined ? { ...ssh, host: alias } : ssh,
  }));
  const lacks = `ssh does not know ${listNames(unknown)}: put the output ssh_config into your SSH configuration`;
  const until = isUsed ? '' : ', and import again; another cluster can have the same addresses';
  return { found: { ...found, machines }, notes: unknown.length === 0 ? [] : [`${lacks}${until}`] };
}

/** Reads the configuration only, and connects to nothing. Undefined if ssh fails. */
async function hostNameOf(ctx: Context, alias: string): Promise<string | undefined> {
  const config = sshConfigFile();
  const argv = ['ssh', '-G', ...(config === undefined ? [] : ['-F', config]), '--', alias];
  try {
    return /^hostname (.*)$/m.exec((await runCommand(ctx, argv, { timeoutMs: DEADLINE_MS })).stdout)?.[1];
  } catch {
    throwIfAborted(ctx);
    return undefined;
  }
}
