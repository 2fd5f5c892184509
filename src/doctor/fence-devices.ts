// Asks each fence device for its status. Problems are warnings, because `up` needs no device.

import { describeDevice, readPower, sharedDevices } from '../change/fencing/agent.ts';
import type { Observation } from '../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { toQuorateError } from '../core/errors.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { allFenceDevices, type FenceDevice } from '../spec/settings/fencing.ts';
import { type ClusterSpec, workloadMachines } from '../spec/types.ts';
import type { MachineResult } from './machines/index.ts';

const RESPOND = { id: 'fence-devices', title: 'every fence device responds' };
const DISTINCT = { id: 'fence-devices-distinct', title: 'every worker has a fence device of its own' };

/** Empty for a cluster without devices. */
export async function checkFenceDevices(
  ctx: Context,
  spec: ClusterSpec,
  machines: Observation['machines'],
): Promise<readonly MachineResult[]> {
  const devices = allFenceDevices(spec);
  if (devices.length === 0) return [];
  const results = await mapLimit(devices, MACHINES_AT_ONCE, ([name, device]) =>
    checkDevice(ctx, spec, name, device, machines[name]?.facts !== undefined),
  );
  const names = [...new Set(devices.map(([name]) => name))];
  const orFine = (
    problems: readonly MachineResult[],
    about: typeof RESPOND,
    evidence: string,
  ): readonly MachineResult[] =>
    problems.length > 0 ? problems : [{ ...about, state: 'ok', evidence, machines: names }];
  const failures = results.filter(({ state }) => state !== 'ok');
  return [
    ...orFine(failures, RESPOND, results.map(({ evidence }) => evidence).join(', ')),
    ...orFine(await assignmentProblems(spec, names), DISTINCT, names.join(', ')),
  ];
}

async function checkDevice(
  ctx: Context,
  spec: ClusterSpec,
  name: string,
  device: FenceDevice,
  isRunning: boolean,
): Promise<MachineResult> {
  const about = { ...RESPOND, machines: [name] };
  try {
    const power = await readPower(ctx, spec, device);
    if (power === 'on' || !isRunning) return { ...about, state: 'ok', evidence: `${name} is ${power}` };
    const evidence = `${name} runs, but ${describeDevice(device)} reports "off": its pods could run twice`;
    return { ...about, state: 'warning', evidence, fix: `correct the options of ${name} in cluster.yaml` };
  } catch (error) {
    throwIfAborted(ctx);
    const { message, hint } = toQuorateError(error);
    return { ...about, state: 'warning', evidence: `${name}: ${message}`, fix: hint };
  }
}

async function assignmentProblems(spec: ClusterSpec, names: readonly string[]): Promise<readonly MachineResult[]> {
  const shared = (await sharedDevices(spec)).map((machines) => ({
    evidence: `${machines.join(' and ')} have the same device, so quorate does not use it`,
    fix: 'give each machine its own ip or plug in cluster.yaml',
    machines,
  }));
  const machines = workloadMachines(spec).flatMap(({ name, local }) => (local || names.includes(name) ? [] : name));
  const fix = 'add the field fencing to these machines';
  const missing = machines.length === 0 ? [] : [{ evidence: `no device: ${machines.join(', ')}`, fix, machines }];
  return [...shared, ...missing].map((problem) => ({ ...DISTINCT, state: 'warning', ...problem }));
}
