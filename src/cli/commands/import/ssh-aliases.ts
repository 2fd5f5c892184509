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
  const aliases = new Set(found.machines.flatMap(({ ssh }) => ssh.alias ?? []));
  const aliased = listed.filter(({ ssh }) => ssh !== undefined && aliases.has(ssh.host));
  const isUsed = unknown.length === 0 || aliased.length > 0;
  // A team with personal accounts leaves the user to each member's SSH configuration.
  const isPersonal = aliased.length > 0 && aliased.every(({ ssh }) => ssh?.user === undefined);
  const machines = found.machines.map(({ ssh: { alias, ...ssh }, ...machine }) => ({
    ...machine,
    ssh: isUsed && alias !== undefined ? { ...ssh, host: alias, ...(isPersonal && { user: undefined }) } : ssh,
  }));
  const lacks = `ssh does not know ${listNames(unknown)}: put the output ssh_config into your SSH configuration`;
  const until = isUsed ? '' : ', and import again; another cluster can have the same addresses';
  return { found: { ...found, machines }, notes: unknown.length === 0 ? [] : [`${lacks}${until}`] };
}
