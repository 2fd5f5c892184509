import { describe, expect, it } from 'vitest';
import { hostPort } from '../../../../src/core/network/host-port.ts';
import { sysctlSettings } from '../../../../src/node/host/kernel-settings.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { clusterWith, problemsOf } from '../../../helpers/spec/follow-fix.ts';

const DUAL = { podSubnet: '10.42.0.0/16,fd42::/56', serviceSubnet: '10.43.0.0/16,fd43::/112' };
const overSsh = (...addresses: readonly (string | undefined)[]) =>
  addresses.map((address6, index) => ({
    ...{ name: `m${index}`, role: index === 0 ? 'control-plane' : 'worker', address6 },
    ssh: { host: `10.87.0.2${index}` },
  }));
const fileOf = (networking: object, machines: object = overSsh('2001:db8::1', '2001:DB8:0::2')) =>
  clusterWith({ controlPlaneEndpoint: '10.87.0.10:6443', networking: { ...DUAL, ...networking }, machines });
const errors = (file: ReturnType<typeof fileOf>) =>
  problemsOf(file).flatMap(({ kind, message }) => (kind === 'warning' ? [] : message));

describe('dual stack', () => {
  it.each([
    [undefined, ['2001:db8::1', '2001:db8::2']],
    [[{ name: 'cp1', role: 'control-plane', local: {} }], ['fd00:10:87::11']],
  ])('gives each node an address, also in the exported file', (machines, addresses) => {
    const { spec } = parseSpec(JSON.stringify(fileOf({}, machines)));
    expect(spec.machines.map(({ address6 }) => address6)).toEqual(addresses);
    expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  });

  it.each([
    ['fd42::/56', 'has no IPv4 network, and IPv6-only clusters are not supported'],
    ['10.42.0.0/16', 'has no IPv6 network'],
    ['fd42::/56,10.42.0.0/16', 'must begin with its IPv4 network'],
    ['10.42.0.0/16,fd42:::/56', 'is not an IPv6 network'],
    ['10.42.0.0/16,fe80::/56', 'neither global nor unique local'],
    ['10.42.0.0/16,fd42::/64', 'must be from /48 to /63'],
    ['10.42.0.0/16,fd42:0:0:1::/56', 'has host bits set'],
    ['10.42.0.0/16,fd43::/56', 'overlaps the pod subnet fd43::/56'],
    ['10.43.0.0/16,fd42::/56', 'overlaps the pod subnet 10.43.0.0/16'],
  ])('refuses the pod subnet %s', (podSubnet, message) => {
    expect(errors(fileOf({ podSubnet }))).toEqual([expect.stringContaining(message)]);
  });

  it.each([
    [undefined, 'is missing'],
    ['', 'is not an IPv6 address'],
    ['2001:db8::2/64', 'is not an IPv6 address'],
    ['fe80::1', 'is neither global'],
    ['2001:db8:0::1', 'is also the address of m0'],
    ['fd42::5', 'is inside fd42::/56'],
  ])('refuses the address %j', (address, message) => {
    expect(errors(fileOf({}, overSsh('2001:db8::1', address)))).toEqual([expect.stringContaining(`of m1 ${message}`)]);
  });

  it("keeps a router's advertisements before it forwards", () => {
    const { spec } = parseSpec(JSON.stringify(fileOf({})));
    expect(sysctlSettings(spec, spec.machines[0] ?? expect.fail(), ['eth0.7'])).toMatch(
      /conf\/eth0\.7\/accept_ra = 2\n.*all\.forwarding = 1/s,
    );
  });
});

it('hostPort gives an IPv6 address one pair of brackets', () => {
  expect(['192.0.2.1', '::1', '[::1]'].map((host) => hostPort(host, 80))).toEqual([
    '192.0.2.1:80',
    '[::1]:80',
    '[::1]:80',
  ]);
});
