// The owner's load balancer, when control planes join. quorate changes none of its existing files.
import type { Context } from '../../../core/context.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { apiPortOf } from '../../../node/facts/layout.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { isOurs } from '../../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../../spec/types.ts';
import type { Model } from '../machines.ts';
import verifyBackendScript from './verify-backend.sh';

/** Health checks need a few seconds to find a new backend. */
const ATTEMPTS = 40;

/** For the plan. Undefined if the load balancer is quorate's. `only`: the machine that the endpoint names. */
export function backendAdvice(
  spec: ClusterSpec,
  machines: readonly MachineSpec[],
  port: number,
  only?: string,
): string | undefined {
  if (isOurs(spec, 'balancer') || machines.length === 0) return undefined;
  if (only !== undefined)
    return `the endpoint ${spec.endpoint.authority} is a name for ${only} alone, so the API still stops with that machine: change the endpoint (docs/guides/one-to-three.md)`;
  const backends = machines.map(({ address }) => hostPort(address, port)).join(' and ');
  return `the load balancer at ${spec.endpoint.authority} needs ${backends} as ${machines.length === 1 ? 'a backend' : 'backends'}, with a health check of /readyz`;
}

/** Only warns: a balancer with standby servers sends all connections to one control plane. */
export async function verifyBackend(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  { facts: { layout } }: Model,
): Promise<void> {
  const endpoint = fleet.spec.endpoint.authority;
  const args = [endpoint, layout.apiServer?.certificateFile ?? '', String(scaled(ATTEMPTS)), String(scaled(2))];
  const options = { allowFailure: true, timeoutMs: 120_000 };
  const { exitCode } = await runScript(ctx, fleet.machine(machine.name), verifyBackendScript, args, options);
  const backend = hostPort(machine.address, apiPortOf(layout));
  if (exitCode === 0) ctx.emit('note', { text: `the load balancer at ${endpoint} sends connections to ${backend}` });
  else
    ctx.emit('warning', {
      text: `no connection to ${endpoint} reached ${machine.name}: check that ${backend} is a backend of the load balancer; if the endpoint is the public IP of one machine, the API stops with that machine (docs/guides/one-to-three.md)`,
      isLeftUndone: true,
    });
}
