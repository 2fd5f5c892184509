import { beforeAll, expect, it } from 'vitest';
import { outsideClients } from '../../../../src/cluster/network/outside-clients.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { ciliumConfig } from '../../../../src/node/addons/cilium/config.ts';
import type { Networking } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../helpers/spec/spec.ts';

const base = makeSpec();
const specWith = (networking: Partial<Networking>) => ({
  ...base,
  networking: { ...base.networking, ...networking, allowedSources: [] },
});
let observed: Seen;
beforeAll(async () => {
  observed = await healthyCluster(base);
});

function obstacles(clients: readonly string[], networking: Partial<Networking> = {}) {
  const machine = () => ({ exec: async () => ({ stdout: clients.join('\n') }) });
  const fleet = { spec: specWith(networking), machine } as unknown as Fleet;
  return outsideClients({ ctx: silentContext(), fleet, observed });
}

it('names the clients outside the cluster, with the line that admits them', async () => {
  const inside = [base.networking.podSubnet.replace(/0\/\d+/, '7'), ...base.machines.map(({ address }) => address)];
  expect(await obstacles(inside)).toEqual([]);
  expect(await obstacles([...inside, '192.0.2.9', '2001:db8::9'])).toEqual([
    expect.stringContaining('allowedSources: [192.0.2.9/32, "2001:db8::9/128"]'),
  ]);
});

it.each([{ routing: 'native' }, { kubeProxyReplacement: true }] as const)('asks first with %j', async (settings) => {
  expect(await obstacles([], ciliumNetworking(settings))).toEqual([expect.stringContaining('allowedSources')]);
});

it('Cilium leaves room for the filter only where that can work', () => {
  const priority = (settings: object) => ciliumConfig(specWith(ciliumNetworking(settings)))['bpf-filter-priority'];
  const alone = { kubeProxyReplacement: true };
  const cases = [{}, alone, { ...alone, extraConfig: { 'bpf-lb-mode': 'dsr' } }];
  expect(cases.map(priority)).toEqual([undefined, '2', undefined]);
});
