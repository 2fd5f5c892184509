// Puts the leaders where an event is to hit them, and counts how often they move.
import { moveLeader, readMemberStatus } from '../src/cluster/etcd/membership.ts';
import { COMPONENT_LEASES, machineOfHolder } from '../src/cluster/kube/elections.ts';
import type { Context } from '../src/core/context.ts';
import { waitFor } from '../src/core/time/wait.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import { controlPlanes, type MachineSpec } from '../src/spec/types.ts';
import { type Api, endpointClient, openApi, readLease } from './api.ts';
import type { Figures } from './report.ts';

const DEADLINE_MS = 120_000;

export interface Planes {
  /** Has the virtual IP. */
  readonly holder: MachineSpec;
  readonly others: readonly [MachineSpec, MachineSpec];
}

export async function findPlanes(ctx: Context, { spec, machine }: Fleet): Promise<Planes> {
  for (const holder of controlPlanes(spec)) {
    const { stdout } = await machine(holder.name).exec(ctx, ['ip', '-o', 'address', 'show', 'to', spec.endpoint.host]);
    const [second, third] = controlPlanes(spec).filter(({ name }) => name !== holder.name);
    if (stdout !== '' && second && third) return { holder, others: [second, third] };
  }
  throw new Error('no control plane has the virtual IP');
}

export async function moveEtcdLeader(ctx: Context, fleet: Fleet, { name }: MachineSpec): Promise<void> {
  await waitFor(ctx, { condition: `${name} leads etcd`, deadlineMs: DEADLINE_MS }, async () => {
    const { id, leads } = await readMemberStatus(ctx, fleet.machine(name));
    if (leads) return true;
    for (const other of fleet.controlPlanes.filter((one) => one.name !== name))
      if ((await readMemberStatus(ctx, other)).leads) await moveLeader(ctx, other, id);
    return 'another member leads';
  });
}

/** Pauses the other candidates until the holder of the virtual IP has both leases. */
export async function gatherLeases(ctx: Context, api: Api, { holder, others }: Planes): Promise<void> {
  const onOthers = (argv: readonly string[]) =>
    Promise.all(others.map(({ name }) => api.fleet.machine(name).exec(ctx, argv)));
  const gather = async (name: string) => {
    const leads = async () =>
      machineOfHolder((await readLease(endpointClient(api), name)).holderIdentity) === holder.name || 'another leads';
    if ((await leads()) === true) return;
    await onOthers(['pkill', '-STOP', '-f', `^${name} `]);
    await waitFor(ctx, { condition: `${holder.name} holds ${name}`, deadlineMs: DEADLINE_MS }, leads);
    // The former leader would exit only after its renew deadline, in the middle of the measurement.
    await onOthers(['pkill', '-KILL', '-f', `^${name} `]);
    const wait = { condition: `${name} has standbys`, deadlineMs: DEADLINE_MS, intervalMs: 1_000, successes: 5 };
    await waitFor(ctx, wait, () => onOthers(['pgrep', '-f', `^${name} `]).then(() => true));
  };
  await Promise.all(COMPONENT_LEASES.map(gather));
}

/** Since the cluster was built. Without a fault, each is a false alarm. */
export async function countFailovers(ctx: Context, fleet: Fleet): Promise<Figures> {
  const afterFirst = async (log: string, text: string) => (await countLines(ctx, fleet, log, text)) - 1;
  const client = endpointClient(await openApi(ctx, fleet));
  const leases = await Promise.all(COMPONENT_LEASES.map((name) => readLease(client, name)));
  return {
    'false alarms: the virtual IP moved': await afterFirst('journalctl -qu keepalived', 'Entering MASTER STATE'),
    'false alarms: etcd elected a leader': await afterFirst('cat /var/log/pods/*_etcd-*/etcd/*', 'became leader at'),
    'false alarms: a lease changed hands': leases.reduce((sum, lease) => sum + (lease.leaseTransitions ?? 0), 0),
  };
}

/** By all load balancers. They start before the API servers, so only a difference of two counts means something. */
export function countMarkedDown(ctx: Context, fleet: Fleet): Promise<number> {
  // HAProxy also writes each as a warning, with a prefix.
  return countLines(ctx, fleet, 'journalctl -u haproxy -o cat', '^Server .*is DOWN');
}

/** On all control planes. Fails if a log is empty, or if none has `pattern`, which every cluster logs once. */
async function countLines(ctx: Context, fleet: Fleet, log: string, pattern: string): Promise<number> {
  const argv = ['sh', '-c', `${log} | awk '/${pattern}/ { n++ } END { print n + 0; exit NR == 0 }'`];
  const counts = await Promise.all(fleet.controlPlanes.map((machine) => machine.exec(ctx, argv)));
  const total = counts.reduce((sum, { stdout }) => sum + Number(stdout), 0);
  if (total === 0) throw new Error(`cannot count failovers: "${pattern}" is not in the output of ${log}`);
  return total;
}
