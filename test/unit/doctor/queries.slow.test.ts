// The DNS and ARP queries of `doctor`, from a machine with one neighbour.
import { describe, expect, it } from 'vitest';
import { parseInspection } from '../../../src/cluster/machines/inspect-host.ts';
import { silentContext } from '../../../src/core/context.ts';
import { shellJoin } from '../../../src/core/text.ts';
import { type MachineResult, runMachineChecks } from '../../../src/doctor/machines/index.ts';
import { withQueries } from '../../../src/doctor/machines/queries.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { inNamespaces } from '../../helpers/machines/namespaces.ts';
import { hasProgram } from '../../helpers/machines/programs.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ driver: 'ssh', prefix: '192.0.2', controlPlanes: 1, workers: 0 });
const NETWORK = `ip netns add other
ip link add eth0 up type veth peer name eth0 netns other
ip link set lo up
ip address add 192.0.2.11/24 dev eth0
ip -n other link set eth0 up
ip -n other address add 192.0.2.53/24 dev eth0`;
/** An echo has the ID of the query. */
const SERVER = `ip netns exec other socat UDP4-RECVFROM:53,fork PIPE &
until ip netns exec other ss -Hlun | grep -q :53; do sleep 0.1; done
export QUORATE_TIME_FACTOR=10`;

async function check(id: string, setup: string): Promise<MachineResult | undefined> {
  const cp1 = (await healthyCluster(spec)).machines.cp1 ?? expect.fail('no cp1');
  const inspection = parseInspection('resolver\t/etc/resolv.conf\t192.0.2.53\nlooked');
  const exec = (_ctx: unknown, argv: readonly string[]) => inNamespaces(`${NETWORK}\n${setup}\n${shellJoin(argv)}`);
  const fleet = { machine: () => ({ exec }) as unknown as Machine };
  const question = { spec, observed: { machines: { cp1: { ...cp1, inspection } } } };
  return runMachineChecks(await withQueries(silentContext(), fleet, question)).find((result) => result.id === id);
}

const canRun = ['ip', 'socat'].every(hasProgram) && !(await inNamespaces(NETWORK)).failed;

describe.skipIf(!canRun)('doctor (needs iproute2 and socat)', { concurrent: true }, () => {
  const silent = { state: 'warning', evidence: expect.stringContaining('no DNS response from 192.0.2.53') };

  it.each([
    ['responds', SERVER, { state: 'ok' }],
    ['has a closed port', '', silent],
    ['drops its responses', 'ip -n other route add blackhole 192.0.2.11', silent],
    ['has no route', 'ip route flush dev eth0', silent],
    ['cannot be queried without bash', 'PATH=/nowhere', { unchecked: true }],
  ])('reports a DNS server that %s', async (_what, setup, result) => {
    expect(await check('machine-name-servers', setup)).toMatchObject(result);
  });

  it.each([
    ['is free', '', { state: 'ok' }],
    ['was released', 'ip neigh add 192.0.2.10 lladdr 02:00:00:00:00:01 dev eth0 nud stale', { state: 'ok' }],
    ['another device has', 'ip -n other address add 192.0.2.10/24 dev eth0', { state: 'warning' }],
    ['is behind a router', 'ip route add 192.0.2.10 via 192.0.2.53', { unchecked: true }],
  ])('reports a virtual IP that %s', async (_what, setup, result) => {
    expect(await check('machine-virtual-ip', setup)).toMatchObject(result);
  });
});
