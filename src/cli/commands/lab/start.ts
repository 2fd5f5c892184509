import { openFleet } from '../../../change/open/open-fleet.ts';
import type { Context } from '../../../core/context.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { Exercise } from '../../../lab/exercise.ts';
import { findLab, type Lab } from '../../../lab/record.ts';
import { startLab } from '../../../lab/start.ts';
import { freeSubnet } from '../../../spec/network/free-subnets.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { removeLab } from '../../operations/down.ts';
import { usedNetworks } from '../../operations/used-networks.ts';
import { powerMachines } from '../machine/power.ts';
import { EXERCISE_ARGUMENT, exerciseNamed } from './choice.ts';

export const command: CommandDefinition = {
  kind: 'Lab',
  description:
    'Creates the machines and the cluster of an exercise, sets up the problem, and shows the task. It needs root and about 5 GB of free memory, and takes a few minutes. Your own clusters are not touched. If the lab exists already, it starts machines that are off, for example after a reboot of this host, and shows the task again.',
  examples: [['quorate lab start load-balancer', 'the same command shows the task again later']],
  takes: ['timeout'],
  arguments: [EXERCISE_ARGUMENT],
};

export async function run({ ctx }: Session, { args: [name] }: Invocation<object, [name: string]>): Promise<Result> {
  const exercise = exerciseNamed(name) as Exercise;
  const lab = (await resume(ctx, exercise)) ?? (await startLab(ctx, exercise, await chooseSubnet(ctx)));
  const { spec } = lab;
  const machines = spec.machines.map((machine) => ({
    name: machine.name,
    role: machine.role,
    address: machine.address,
  }));
  const { title, minutes, task } = exercise;
  const about = { lab: name, title, minutes, cluster: spec.name, endpoint: spec.endpoint.url, machines };
  return { data: { ...about, startedMs: lab.record.startedMs, task: task(lab) }, text: (theme) => render(lab, theme) };
}

/** Undefined if the lab has to be built: there is none, or its start was interrupted. */
async function resume(ctx: Context, exercise: Exercise): Promise<Lab | undefined> {
  const lab = await findLab(exercise);
  if (lab === undefined) return undefined;
  if (!lab.record.isReady) {
    ctx.emit('note', { text: 'the last start was interrupted; starting again with new machines' });
    await removeLab(ctx, lab);
    return undefined;
  }
  const statuses = (await openFleet(ctx, lab.spec).provider?.status(ctx, lab.spec)) ?? [];
  const stopped = statuses.filter(({ state }) => state === 'stopped').map((machine) => machine.name);
  if (stopped.length > 0) await powerMachines(ctx, lab.spec, 'start', stopped, { confirm: async () => {} });
  return lab;
}

/** Reserved for the demo and for files from `quorate init`, whose clusters may not be built yet. */
const FOR_CLUSTERS = '10.87.0.0/17';

async function chooseSubnet(ctx: Context): Promise<string> {
  return freeSubnet([FOR_CLUSTERS, ...(await usedNetworks(ctx))]);
}

const ROLES = { 'control-plane': 'control plane', loadbalancer: 'load balancer', worker: 'worker', etcd: 'etcd' };

export function render({ exercise, spec, notes }: Lab, { style }: Theme): string {
  const { title, minutes, task } = exercise;
  const machines = spec.machines.map(
    ({ name, address, role }) => `  ${name.padEnd(4)} ${address.padEnd(14)} ${ROLES[role]}`,
  );
  const next = [
    [`quorate machine shell cp1 --cluster ${spec.name}`, 'a root shell on a machine'],
    ['quorate lab check', 'which goals you have reached'],
    ['quorate lab hint', 'a hint'],
  ] as const;
  const width = Math.max(...next.map(([line]) => line.length));
  return [
    `${style.bold(title)}  ${style.dim(`${minutes} minutes`)}`,
    '',
    task({ spec, notes }),
    '',
    style.cyan('Machines'),
    ...machines,
    '',
    style.cyan('Commands'),
    ...next.map(([line, does]) => `  ${style.bold(line.padEnd(width))}  ${does}`),
  ].join('\n');
}
