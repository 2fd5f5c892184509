import { openFleet } from '../../../change/open/open-fleet.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { MachineStatus, PowerState } from '../../../machines/machine.ts';
import type { ClusterSpec, Role } from '../../../spec/types.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'MachineList',
  description: 'Lists the machines of the cluster with role, address and state.',
  examples: [
    ['quorate machine list', ''],
    ['quorate machine list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
};

export interface MachineRow {
  readonly name: string;
  readonly role: Role;
  readonly zone?: string;
  readonly address: string;
  readonly state: PowerState;
  readonly detail?: string;
}

export async function listMachines(ctx: Context, spec: ClusterSpec): Promise<readonly MachineRow[]> {
  const fleet = openFleet(ctx, spec);
  const states = fleet.provider ? await fleet.provider.status(ctx, spec) : await askEach(ctx, fleet);
  return spec.machines.map(({ name, role, zone, address }) => {
    const { state = 'absent', detail } = findByName(states, name) ?? {};
    return {
      name,
      role,
      zone,
      address,
      state,
      detail,
    };
  });
}

async function askEach(ctx: Context, fleet: Fleet): Promise<readonly MachineStatus[]> {
  return Promise.all(
    fleet.spec.machines.map(async ({ name, address }): Promise<MachineStatus> => {
      try {
        await fleet.machine(name).exec(ctx, ['true'], { timeoutMs: 10_000 });
        return { name, address, state: 'running' };
      } catch (error) {
        if (ctx.signal.aborted) throw error;
        return { name, address, state: 'unreachable', detail: messageOf(error) };
      }
    }),
  );
}

export async function run({ ctx, spec }: Session): Promise<Result> {
  const machines = await listMachines(ctx, await spec());
  return { data: { machines }, text: (theme) => render(machines, theme) };
}

function render(machines: readonly MachineRow[], theme: Theme): string {
  const { style } = theme;
  const paintState = (text: string, { state }: MachineRow) => {
    if (state === 'running') return style.green(text);
    return state === 'unreachable' ? style.red(text) : style.dim(text);
  };
  return renderTable(
    [
      { header: 'NAME', value: ({ name }) => name },
      { header: 'ROLE', value: ({ role }) => role },
      { header: 'ZONE', value: ({ zone }) => zone ?? '-' },
      { header: 'ADDRESS', value: ({ address }) => address },
      { header: 'STATE', value: ({ state }) => state, paint: paintState },
      { header: 'DETAIL', value: ({ detail }) => detail ?? '', shrinks: true },
    ],
    machines,
    theme,
  );
}
