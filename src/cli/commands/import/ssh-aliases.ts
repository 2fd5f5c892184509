// Chooses between a machine's address and its SSH alias. Behind jump hosts, two clusters can have the same addresses.
import type { TerraformOutputs } from '../../../cloud/terraform.ts';
import type { Context } from '../../../core/context.ts';
import { hostNameOf } from '../../../machines/ssh/driver.ts';
import { listNames } from '../../../spec/checks/view.ts';
import type { MachineSpec } from '../../../spec/types.ts';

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
