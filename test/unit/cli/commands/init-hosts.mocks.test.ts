// `quorate init` with the user's own hosts. DNS and the routes of this host are made up; ssh is real.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { cidrOf, cidrsOverlap, formatCidr, parseCidr } from '../../../../src/spec/network/cidr.ts';
import { type ClusterSpec, workloadMachines } from '../../../../src/spec/types.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { cli } from '../harness.ts';

vi.mock('node:dns/promises', async (original) => {
  const records: Readonly<Record<string, readonly string[]>> = {
    'Node1.example.com': ['192.0.2.11'],
    'node2.example.com': ['192.0.2.12'],
    'node2.example.org': ['192.0.2.14'],
    'api.example.com': ['192.0.2.10'],
    'all.example.com': ['192.0.2.11', '192.0.2.12'],
    myself: ['127.0.1.1'],
  };
  const lookup = async (name: string) => {
    const found = Object.entries(records).find(([known]) => known.toLowerCase() === name.toLowerCase());
    return found?.[1].map((address) => ({ address })) ?? Promise.reject(new Error('ENOTFOUND'));
  };
  return { ...(await original<object>()), lookup };
});

const dir = useDirectory();
const SSH_CONFIG = 'Host rack-7 *.lan\n  HostName 192.0.2.13\nHost db_1 # the old one\n  HostName node2.example.com\n';
const THREE = '192.0.2.11 192.0.2.12 192.0.2.13';
const FREE = '--endpoint 192.0.2.10';

const haveRoutes = (routes: readonly object[]): void =>
  writeFileSync(join(dir, 'ip'), `#!/bin/sh\necho '${JSON.stringify(routes)}'\n`, { mode: 0o755 });

beforeEach(() => {
  writeFileSync(join(dir, 'ssh_config'), SSH_CONFIG);
  vi.stubEnv('QUORATE_SSH_CONFIG', join(dir, 'ssh_config'));
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  haveRoutes([]);
});
afterEach(() => vi.unstubAllEnvs());

async function init(line: string): Promise<ClusterSpec> {
  const { stdout, stderr, exitCode } = await cli(['init', '-f', '-', ...line.split(' ')]);
  expect(exitCode, stderr).toBe(0);
  return parseSpec(stdout).spec;
}

it('three hosts make a short file without warnings, whose control planes run applications', async () => {
  const file = join(dir, 'three.yaml');
  const { stdout, stderr } = await cli(['init', ...`${THREE} ${FREE}`.split(' '), '-f', file]);
  expect([stdout, stderr]).toEqual([expect.stringContaining(`cp3 (192.0.2.13)\nnext: quorate up -f ${file}`), '']);
  const text = readFileSync(file, 'utf8');
  const { spec, warnings } = parseSpec(text);
  expect(text.trimEnd().split('\n').length).toBeLessThanOrEqual(15);
  expect(spec).toMatchObject({ name: 'kubernetes', networking: { cni: 'cilium' }, endpoint: { vip: '192.0.2.10' } });
  expect([warnings, workloadMachines(spec).length, spec.machines.flatMap(({ zone }) => zone ?? [])]).toEqual([
    [],
    3,
    [],
  ]);
});

describe('roles', () => {
  const hosts = (first: number, last: number) =>
    Array.from({ length: last - first + 1 }, (_, index) => `192.0.2.${first + index}`).join(' ');

  it.each([
    [hosts(11, 11), 'cp1'],
    [`${hosts(11, 11)} --single`, 'cp1'],
    [hosts(11, 12), 'cp1 worker1'],
    [hosts(11, 15), 'cp1 cp2 cp3 worker1 worker2'],
    [`${hosts(11, 16)} --control-planes 5`, 'cp1 cp2 cp3 cp4 cp5 worker1'],
    [`${hosts(11, 13)} --workers 2`, 'cp1 worker1 worker2'],
    [`${hosts(11, 15)} --worker ${hosts(21, 22)} --worker 192.0.2.23`, 'cp1 cp2 cp3 cp4 cp5 worker1 worker2 worker3'],
    [`${hosts(11, 16)} --load-balancers 2`, 'cp1 cp2 cp3 worker1 lb1 lb2'],
  ])('of %s are %s', async (line, names) => {
    const { machines } = await init(`${line} ${FREE}`);
    expect(machines.map(({ name }) => name).join(' ')).toBe(names);
    expect(machines.map(({ address }) => address)).toEqual(line.match(/192\S+/g));
  });

  it('say that one control plane is not highly available', async () => {
    const { stderr } = await cli(['init', '-f', '-', ...`${hosts(11, 12)} ${FREE}`.split(' ')]);
    expect(stderr).toContain('not highly available');
  });
});

describe('a host', () => {
  it('can have a user, a port, a DNS name, an SSH alias and a name of its own', async () => {
    const line = 'ops@Node1.example.com:2222 db_1 third=rack-7 --worker no=192.0.2.21 --ssh-user admin --ssh-key k';
    expect((await init(`${line} ${FREE}`)).machines).toMatchObject([
      { name: 'node1', address: '192.0.2.11', ssh: { host: 'Node1.example.com', user: 'ops', port: 2222 } },
      { name: 'db-1', address: '192.0.2.12', ssh: { host: 'db_1', user: 'admin', keyPath: 'k' } },
      { name: 'third', address: '192.0.2.13', ssh: { host: 'rack-7' } },
      { name: 'no', address: '192.0.2.21', role: 'worker' },
    ]);
  });

  it('never gets the name of another', async () => {
    const { machines } = await init(`node2.example.com node2.example.org cp1=192.0.2.13 ${FREE}`);
    expect(machines.map(({ name }) => name)).toEqual(['cp2', 'cp3', 'cp1']);
  });

  it('behind a router has the address of --address', async () => {
    const line = '203.0.113.1:2201 --worker inner --address cp1=192.0.2.11 --address inner=192.0.2.21';
    expect((await init(`${line} ${FREE}`)).machines).toMatchObject([
      { address: '192.0.2.11', ssh: { host: '203.0.113.1', port: 2201 } },
      { address: '192.0.2.21', ssh: { host: 'inner' } },
    ]);
  });

  it.each([
    ['init ', ['rack-7', 'db_1']],
    ['init rack-7 --worker ops@d', ['ops@db_1']],
  ])('is completed after "%s"', async (line, words) => {
    expect((await cli(['__complete', '--', ...line.split(' ')])).stdout).toBe(`${words.join('\n')}\n`);
  });
});

it.each([
  ['https://192.0.2.10:8443/', { vip: '192.0.2.10', port: 8443 }],
  ['api.example.com', { vip: '192.0.2.10', name: 'api.example.com' }],
  ['new.example.com --address new.example.com=192.0.2.9', { vip: '192.0.2.9', name: 'new.example.com' }],
  ['new.example.com --load-balancer none', { host: 'new.example.com', isRoundRobin: true }],
  ['lb.example.com:443 --load-balancer external', { authority: 'lb.example.com:443' }],
])('the endpoint can be %s', async (line, endpoint) => {
  expect((await init(`${THREE} --endpoint ${line}`)).endpoint).toMatchObject(endpoint);
});

describe('pod and Service subnets', () => {
  const inTen = '10.40.0.11 10.40.0.12 10.40.0.13 --endpoint 10.40.0.10';

  it.each([
    ['are the defaults outside 10/8', `${THREE} ${FREE}`, [], '10.42 10.43'],
    ['leave 10/8 to a network of unknown size', inTen, [{ dst: '10.40.0.0/24', dev: 'tun0' }], '172.28 172.29'],
    ['follow --subnet', `${inTen} --subnet 10.40.0.0/14`, [], '10.44 10.45'],
    ['follow a network that this host is in', inTen, [{ dst: '10.40.0.0/22', protocol: 'kernel' }], '10.42 10.43'],
    ["avoid this host's routes", `${THREE} ${FREE}`, [{ dst: '10.42.0.9' }, { dst: '0.0.0.0/1' }], '10.43 10.44'],
    ['avoid local machines', '--name a --subnet 10.42.1.0/24', [], '10.43 10.44'],
  ])('%s', async (_what, line, routes, subnets) => {
    haveRoutes(routes);
    const { podSubnet, serviceSubnet } = (await init(line)).networking;
    expect(`${podSubnet} ${serviceSubnet}`.replaceAll('.0.0/16', '')).toBe(subnets);
  });

  it('overlap no --subnet of any size, and the examples lie in it', async () => {
    const address = fc.constantFrom(0x0a2a0100, 0x0a2bfff0, 0x0a000000, 0xac1c0000, 0xc0a80700);
    const property = fc.property(address, fc.integer({ min: 8, max: 28 }), (near, length) => {
      const network = cidrOf(near, length);
      const { spec } = parseSpec(renderClusterYaml({ driver: 'ssh', subnet: formatCidr(network) }));
      const overlaps = (text: string) => cidrsOverlap(parseCidr(text) ?? expect.fail(), network);
      expect([spec.networking.podSubnet, spec.networking.serviceSubnet].filter(overlaps)).toEqual([]);
      expect(spec.machines.filter((machine) => !overlaps(`${machine.address}/32`))).toEqual([]);
    });
    await fc.assert(property, { seed: 141, numRuns: 40, examples: [[0x0a2bfff0, 28]] });
  });
});

it.each([
  [THREE, 'needs an endpoint', '--endpoint ADDRESS'],
  [`${THREE} --load-balancer none`, 'needs an endpoint', 'a DNS name'],
  [FREE, '--endpoint needs the hosts', 'quorate init HOST'],
  [`${THREE} ${FREE} --driver local`, 'takes no hosts', 'leave out'],
  [`${THREE} --endpoint 192.0.2.12`, 'is one of the hosts', 'a free address'],
  [`${THREE} --endpoint all.example.com`, 'is one of the hosts', '--load-balancer none'],
  [`${THREE} --endpoint new.example.com`, 'does not resolve', '--address new.example.com=IP'],
  [`${THREE} --endpoint 192.0.3.10 --subnet 192.0.2.0/24`, 'is outside 192.0.2.0/24', 'a free address'],
  [`${THREE} ${FREE} --load-balancer none`, 'is a DNS name', '--endpoint NAME'],
  [`${THREE} ${FREE}/24`, 'is not HOST[:PORT]', 'for example'],
  [`${THREE} ${FREE} --control-planes 5`, 'you named 3 hosts, but the options ask for 5', 'leave out'],
  [`${THREE} ${FREE} --single`, 'ask for 1', 'leave out'],
  [`${THREE} ${FREE} --workers 192.0.2.21`, 'use --worker', ''],
  [`192.0.2.11 192.0.2.12 --worker 192.0.2.21 ${FREE}`, '2 control planes tolerate', 'use 3'],
  [`${THREE} --worker rack-7 ${FREE}`, 'cp3 and rack-7 have the same address', '--address rack-7=IP'],
  [`a=192.0.2.11 a=192.0.2.12 ${FREE}`, 'two hosts are named a', 'NAME=HOST'],
  [`Web_1=192.0.2.11 ${FREE}`, 'not a valid name', 'web-1=192.0.2.11'],
  [`192.0.2.11,192.0.2.12 ${FREE}`, 'is not one host', 'without commas'],
  [`192.0.2.0/24 ${FREE}`, 'is a network', '--subnet'],
  [`192.0.2.011 ${FREE}`, 'is not an IPv4 address', 'leading zeros'],
  [`ops@[2001:db8::1]:22 ${FREE}`, 'is IPv6', 'IPv4'],
  [`192.0.2.11:99999 ${FREE}`, 'is not a host', '[USER@]HOST[:PORT]'],
  [`ops:hunter2@192.0.2.11,b ${FREE}`, 'a colon before its @', 'keys'],
  [`typo ${FREE}`, 'typo has no IPv4 address', '--address typo=IP'],
  [`myself ${FREE}`, 'myself has no IPv4 address', '--address myself=IP'],
  [`all.example.com ${FREE}`, 'has several addresses', '--address all=IP'],
  [`${THREE} ${FREE} --address cp9=10.0.0.1`, 'names no host', 'cp1'],
  ['--driver ssh --subnet 192.0.2.0/30', 'too small for 5 machines', 'larger'],
])('%s is refused: %s', async (line, cause, hint) => {
  const file = join(dir, 'refused.yaml');
  const { exitCode, stderr } = await cli(['init', '-f', file, ...line.split(' ')]);
  expect([exitCode, existsSync(file)]).toEqual([2, false]);
  for (const words of [cause, hint]) expect(stderr.replace(/\s+/g, ' ')).toContain(words);
  expect(stderr).not.toContain('hunter2');
});

it.each([
  ['gateway: true', 'addresses: [192.0.2.150-192.0.2.199]'],
  ['services: { addresses: [all] }', 'for example: 192.0.2.150-192.0.2.199'],
])("for %s, validate proposes free addresses of the hosts' network", async (line, words) => {
  const file = join(dir, 'gateway.yaml');
  await cli(['init', ...`${THREE} --endpoint 192.0.2.210 --force -f ${file}`.split(' ')]);
  writeFileSync(file, `  ${line}\n`, { flag: 'a' });
  const { stdout, stderr } = await cli(['validate', file]);
  expect(stdout + stderr).toContain(words);
});
