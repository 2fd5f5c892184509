// Reads the hardware probe of a machine that may accept no login.
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { findByName } from '../../core/per-object.ts';
import { withOwnSignal } from '../../core/processes/own-signal.ts';
import { unread } from '../../core/reading.ts';
import { scaled, scaledTimeout } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type DiskWrites, describeStall, stalledDisk } from '../../node/facts/disk-writes.ts';
import { type HardwareReport, parseHardwareReport } from '../../node/facts/hardware-report.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { NODE_EXPORTER_PORT } from '../../spec/network/ports.ts';
import { PROBE_CONCURRENCY } from '../network/network.ts';
import type { Observation, ObservedMachine } from '../observed.ts';
import readHardwareReportScript from './read-hardware-report.sh';

const COMMAND_MS = 20_000;
const CONNECT_SECONDS = 1;
const SCRAPE_SECONDS = 5;
/** One of them may be down too. */
const PEERS_ASKED = 2;

/** Undefined if it is unknown. Throws only ABORTED. */
export async function readDiskWrites(
  ctx: Context,
  fleet: Fleet,
  name: string,
): Promise<readonly DiskWrites[] | undefined> {
  const peers = fleet.machines.map((one) => one.name).filter((peer) => peer !== name);
  const own = await readOwnReport(ctx, fleet, name);
  return own.diskWrites ?? (await scrapeReport(ctx, fleet, name, peers)).diskWrites;
}

/** Throws only ABORTED. */
export async function readOwnReport(ctx: Context, fleet: Fleet, name: string): Promise<HardwareReport> {
  return parseHardwareReport(await outputOf(ctx, fleet, name, scriptArgv(readHardwareReportScript)));
}

/** Peers ask the machine's node exporter, whose port is closed to this host. Throws only ABORTED. */
export async function scrapeReport(
  ctx: Context,
  fleet: Fleet,
  name: string,
  peers: readonly string[],
): Promise<HardwareReport> {
  const machine = findByName(fleet.machines, name);
  if (machine === undefined || !fleet.spec.monitoring.enabled) return {};
  // The other collectors could wait for the disk.
  const url = `http://${hostPort(machine.address, NODE_EXPORTER_PORT)}/metrics?collect[]=textfile&collect[]=time`;
  const limits = ['--connect-timeout', String(scaled(CONNECT_SECONDS)), '--max-time', String(scaled(SCRAPE_SECONDS))];
  const argv = ['curl', '--silent', '--fail', '--globoff', '--noproxy', '*', ...limits, url];
  const outputs = await Promise.all(peers.slice(0, PEERS_ASKED).map((peer) => outputOf(ctx, fleet, peer, argv)));
  return parseHardwareReport(outputs.find((output) => output !== '') ?? '');
}

/** Why a machine gives no facts, if one of its disks has stalled. */
export function stallError(name: string, hardware: HardwareReport): QuorateError | undefined {
  const disk = stalledDisk(hardware.diskWrites);
  if (disk === undefined) return undefined;
  return new QuorateError('MACHINE_UNREACHABLE', `cannot collect facts of ${name}: ${describeStall(disk)}`, {
    hint: 'see what to do: quorate diagnose',
    data: { hardware },
  });
}

/** Adds the reports of machines that gave no facts. Throws only ABORTED. */
export async function withHardwareReports(
  ctx: Context,
  fleet: Fleet,
  machines: Observation['machines'],
): Promise<Observation['machines']> {
  const all = Object.values(machines);
  const peers = all.flatMap(({ name, facts }) => (facts ? name : []));
  const completed = await mapLimit(all, PROBE_CONCURRENCY, async (machine): Promise<ObservedMachine> => {
    if (machine.state !== 'unreachable') return machine;
    const own = machine.error?.data?.hardware as HardwareReport | undefined;
    const report = own ?? (await scrapeReport(ctx, fleet, machine.name, peers));
    // An sshd that cannot read its keys would seem to refuse the login.
    const stall = stallError(machine.name, report);
    return { ...machine, ...report, ...(stall && { error: unread(stall).unread }) };
  });
  return Object.fromEntries(completed.map((machine) => [machine.name, machine]));
}

/** Empty if the command fails. The deadline includes the login, which may hang with the disk. Throws only ABORTED. */
export async function outputOf(ctx: Context, fleet: Fleet, name: string, argv: readonly string[]): Promise<string> {
  throwIfAborted(ctx);
  using deadline = scaledTimeout(COMMAND_MS);
  try {
    const { stdout } = await withOwnSignal([ctx.signal, deadline.signal], (signal) =>
      fleet.machine(name).exec({ ...ctx, signal }, argv, { timeoutMs: COMMAND_MS }),
    );
    return stdout;
  } catch {
    throwIfAborted(ctx);
    return '';
  }
}
