// Probes the paths that a failover needs, with one process on each machine of the control plane.
import { randomBytes } from 'node:crypto';
import type { Context } from '../../core/context.ts';
import { parseRows } from '../../core/processes/script.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Observation } from '../observed.ts';
import probeScript from './probe-paths.pl';
import { failoverPaths, type Path, type ProbedPath } from './topology.ts';

export const PROBE_PATHS_SCRIPT: string = probeScript;
/** Enough for a lost SYN, which is repeated after a second (RFC 6298). */
const TIMEOUT_MS = 3_000;

interface ProbeOptions {
  readonly script?: string;
  readonly token?: string;
  readonly durationMs?: number;
}

interface Answer extends Path {
  /** reached, refused or silent; absent if the path was not probed. */
  readonly answer?: string;
  readonly endedMs: number;
}

/** Throws only ABORTED. */
export async function probeFailoverPaths(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
): Promise<readonly ProbedPath[]> {
  const paths = failoverPaths(fleet.spec, observed);
  const token = randomBytes(8).toString('hex');
  // VRRP has no response, so the receiver reports it.
  const proberOf = ({ kind, from, to }: Path) => (kind === 'vrrp' ? to : from);
  const targetOf = ({ kind, from, host, port }: Path) =>
    kind === 'vrrp' ? `${fleet.machine(from).address} vrrp` : `${host} ${port}`;
  const probe = async (name: string): Promise<readonly Answer[]> => {
    const own = paths.filter((path) => proberOf(path) === name);
    const isReachable = observed.machines[name]?.facts !== undefined;
    const found = isReachable ? await runProbe(ctx, fleet.machine(name), own.map(targetOf), { token }) : undefined;
    return own.map((path) => ({ ...path, answer: found?.get(targetOf(path)), endedMs: Date.now() }));
  };
  const answers = (await Promise.all([...new Set(paths.map(proberOf))].map(probe))).flat();
  return answers.map((one) => {
    const { answer: _answer, endedMs: _ended, ...path } = one;
    return { ...path, state: stateOf(one, answers, observed.vipHolders) };
  });
}

export function probeArgv(
  { address }: Pick<Machine, 'address'>,
  targets: readonly string[],
  { script = PROBE_PATHS_SCRIPT, token = '-', durationMs = TIMEOUT_MS }: ProbeOptions = {},
): readonly string[] {
  return ['perl', '-e', script, '--', `${scaled(durationMs) / 1000}`, address, token, ...new Set(targets)];
}

/** The script's answers by target; none if it did not run. What a firewall rejects is silent. Throws only ABORTED. */
export async function runProbe(
  ctx: Context,
  machine: Machine,
  targets: readonly string[],
  options: ProbeOptions = {},
): Promise<ReadonlyMap<string, string>> {
  const argv = probeArgv(machine, targets, options);
  const result = await machine.exec(ctx, argv, { timeoutMs: 20_000 }).catch(() => throwIfAborted(ctx));
  const lines = result ? parseRows(result.stdout) : [];
  return new Map(lines.map(([answer = '', target = '']) => [target, answer === 'rejected' ? 'silent' : answer]));
}

function stateOf(path: Answer, all: readonly Answer[], vipHolders: readonly string[]): ProbedPath['state'] {
  const { kind, from, to, answer, endedMs } = path;
  if (answer === undefined) return 'unchecked';
  if (answer === 'reached') return 'open';
  const others = all.filter((other) => other.kind === kind && other.answer !== undefined);
  if (kind === 'endpoint') {
    // Nothing listens on a load balancer's own address, and a firewall may admit only the virtual IP.
    const isHolderOpen = others.some((other) => vipHolders.includes(other.to) && other.answer !== 'silent');
    return answer === 'silent' && isHolderOpen ? 'blocked' : 'open';
  }
  if (kind !== 'vrrp') return 'blocked';
  // Silence only counts if the sender ran at the same time.
  const back = others.find((other) => other.from === to && other.to === from);
  const overlaps = back && (back.answer === 'reached' || Math.abs(back.endedMs - endedMs) < scaled(TIMEOUT_MS) / 2);
  return overlaps ? 'blocked' : 'unchecked';
}
