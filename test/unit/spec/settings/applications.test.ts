// services, storage, gateway, dns and containerd in cluster.yaml.
import { describe, expect, it } from 'vitest';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { Fields } from '../../../../src/spec/yaml/values.ts';
import { clusterWith, problemsOf } from '../../../helpers/spec/follow-fix.ts';

const ENDPOINT = { controlPlaneEndpoint: '10.87.0.10:6443' };
const fileOf = (fields: Fields) => clusterWith({ ...ENDPOINT, ...fields });
const problems = (fields: Fields) =>
  problemsOf(fileOf(fields))
    .filter(({ path }) => /^spec\.(services|gateway|dns|containerd)/.test(path))
    .map(({ kind, message }) => `${kind}: ${message}`)
    .join('\n');

describe('services.addresses', () => {
  it('takes ranges, networks and addresses', () => {
    expect(problems({ services: { addresses: ['10.87.0.200-10.87.0.209', '10.87.0.224/28', '10.87.0.99'] } })).toBe('');
  });

  it.each([
    [['10.87.0.5-10.87.0.10'], 'invalid: range 10.87.0.5-10.87.0.10 overlaps the endpoint 10.87.0.10'],
    [['10.87.0.11'], "overlaps cp1's address 10.87.0.11"],
    [['10.87.0.1'], "overlaps this host's address"],
    [['10.42.7.0/24'], 'overlaps the pod subnet'],
    [['10.43.0.99'], 'overlaps the service subnet'],
    [['127.0.0.5'], 'loopback'],
    [['10.87.0.200-10.87.0.210', '10.87.0.208/29'], 'overlaps the range 10.87.0.200-10.87.0.210'],
    [['10.87.0.210-10.87.0.200'], 'ends before it begins'],
    [['10.87.0.200/28'], 'has host bits set'],
    [['10.87.0.200-210'], 'not a range of IPv4 addresses'],
    [['10.87.0.200-10.87.0.201-10.87.0.202'], 'not a range of IPv4 addresses'],
    [['fd00::10-fd00::20'], 'IPv6'],
    [['10.87.0.255'], 'never assigned'],
    [['10.87.1.200/32'], "warning: range 10.87.1.200/32 is not inside the machines' network"],
  ])('reports %j', (addresses, text) => {
    expect(problems({ services: { addresses } })).toContain(text);
  });
});

describe('services.bgp', () => {
  const peer = { address: '10.87.0.1', asn: 64500 };
  const withBgp = (bgp: Fields, addresses = ['198.51.100.0/24']) => ({
    services: { addresses, bgp: { localASN: 4_200_000_000, peers: [peer], ...bgp } },
  });

  it("takes a range outside the machines' network and a link-local peer, and survives an export", () => {
    const fields = withBgp({
      passwordFile: 'password',
      holdSeconds: 3,
      peers: [{ ...peer, address: '169.254.255.1' }],
    });
    expect(problems(fields)).toBe('');
    expect(parseSpec(clusterFileText(parseSpec(JSON.stringify(fileOf(fields))).spec)).spec.services).toEqual(
      fields.services,
    );
  });

  it.each([
    [{ peers: [peer, peer] }, /^invalid: .*listed twice/],
    [{ peers: [{ ...peer, address: 'fd00::1' }] }, /^invalid: .*IPv6/],
    [{ peers: [{ ...peer, address: 'router.example.com' }] }, /^invalid: .*not an IPv4 address/],
    [{ peers: [{ ...peer, address: '198.51.100.1' }] }, /^invalid: .*inside services.addresses/],
    [{ peers: [{ ...peer, zones: ['z'] }] }, /warning: no machine is in zone z/],
    [{ peers: [] }, /^invalid/],
    [{ holdSeconds: 2 }, /^invalid/],
    [{ localASN: 0 }, /^invalid/],
  ])('reports %j', (bgp, text) => {
    expect(problems(withBgp(bgp))).toMatch(text);
  });

  it('warns of nodes without a peer, and of peers without addresses', () => {
    const elsewhere = withBgp({ peers: [{ ...peer, zones: ['z'] }] });
    expect(problems({ ...elsewhere, allowSchedulingOnControlPlanes: true })).toContain('no peer covers cp1');
    expect(problems(withBgp({}, []))).toContain('nothing to announce');
  });
});

it('the gateway warns without addresses, and is refused with FIPS', () => {
  expect(problems({ gateway: true, services: { addresses: [] } })).toMatch(/^warning: .*node ports/);
  expect(problems({ gateway: true, fips: true })).toMatch(/^invalid: .*FIPS/);
});

describe('static names and own CoreDNS configuration', () => {
  it('are stored with the cluster as they are', () => {
    const dns = {
      hosts: { 'DB.example.com.': ['192.0.2.10', '2001:db8::10'] },
      extraPlugins: 'template IN A { # a } in a comment\n  answer "{{ .Name }} \\" }"\n}\n',
      extraServers: 'a.test:53 {\n  hosts {\n  }\n}\n',
    };
    expect(problems({ dns })).toBe('');
    expect(parseSpec(clusterFileText(parseSpec(JSON.stringify(fileOf({ dns }))).spec)).spec.dns).toMatchObject(dns);
  });

  it.each([
    [{ hosts: { 'a.test }': ['192.0.2.10'] } }, 'is not a DNS name'],
    [{ hosts: { '*.test': ['192.0.2.10'] } }, 'is a wildcard'],
    [{ hosts: { '192.0.2.10': ['a.test'] } }, 'is an address, not a name'],
    [{ hosts: { 'a.svc.cluster.local': ['192.0.2.10'] } }, 'is inside cluster.local'],
    [{ hosts: { 'a.test': ['192.0.2.10'], 'A.test.': ['192.0.2.11'] } }, 'is listed twice'],
    [{ hosts: { 'a.test': [] } }, 'has no address'],
    [{ hosts: { 'a.test': ['192.0.2.10 }'] } }, 'is not an IP address'],
    [{ extraPlugins: '}\na.test {' }, 'closes no block'],
    [{ extraServers: 'a.test {' }, 'is not closed'],
    [{ extraPlugins: 'log "a' }, 'a quote is not closed'],
    [{ extraServers: '.:53 {\n  log\n}' }, 'quorate writes the server block'],
    [{ hosts: { 'a.test': ['192.0.2.10'] }, extraPlugins: 'hosts {\n}' }, 'allows the plugin hosts once'],
  ])('refuse %j', (dns, text) => {
    expect(problems({ dns })).toMatch(new RegExp(`^invalid: .*${text}`));
  });
});

describe('dns.forward', () => {
  it('takes zones, reverse zones, the root and ports', () => {
    const servers = ['192.0.2.53', '192.0.2.54:5353'];
    expect(
      problems({ dns: { forward: { 'Corp.Example.com.': servers, '10.in-addr.arpa': servers, '.': servers } } }),
    ).toBe('');
  });

  it.each([
    [{ 'a b { }': ['192.0.2.53'] }, 'is not a DNS zone'],
    [{ '*.corp': ['192.0.2.53'] }, 'is not a DNS zone'],
    [{ 'svc.cluster.local': ['192.0.2.53'] }, 'is inside cluster.local'],
    [{ corp: ['192.0.2.53'], 'CORP.': ['192.0.2.54'] }, 'is listed twice'],
    [{ corp: [] }, 'has 0 servers'],
    [{ corp: ['dns.example.com'] }, 'is not the IPv4 address'],
    [{ corp: ['192.0.2.53:70000'] }, 'is not the IPv4 address'],
    [{ corp: ['127.0.0.53'] }, 'would loop'],
    [{ corp: ['10.43.0.10'] }, 'would loop'],
  ])('refuses %j', (forward, text) => {
    expect(problems({ dns: { forward } })).toMatch(new RegExp(`^invalid: .*${text}`));
  });
});

it.each([
  [{ runc: { binary: '/usr/bin/crun' } }, 'default runtime'],
  [{ 'my.runtime': { binary: '/usr/bin/crun' } }, 'not a name for a RuntimeClass'],
  [{ crun: {} }, 'no binary and no type'],
  [{ crun: { binary: 'crun' } }, 'not an absolute path'],
  [{ kata: { binary: '/usr/bin/kata', type: 'io.containerd.kata.v2' } }, 'also another type'],
  [{ crun: { binary: '/usr/bin/crun', nodeSelector: { 'a b': 'c' } } }, 'is not a label'],
  [{ crun: { binary: '/usr/bin/crun', nodeSelector: { gpu: 'yes' } } }, 'warning: no machine has the labels'],
])('containerd.runtimes reports %j', (runtimes, text) => {
  expect(problems({ containerd: { runtimes } })).toContain(text);
});

it('settings that are off are absent from the specification', () => {
  const off = { services: { addresses: [] }, storage: { local: false }, gateway: false, dns: {}, containerd: {} };
  const { spec } = parseSpec(JSON.stringify(fileOf(off)));
  for (const field of Object.keys(off)) expect(spec).not.toHaveProperty(field);
  expect(clusterFileText(spec)).not.toMatch(/^ {2}(gateway|dns|containerd):/m);
});

it.each([
  [{}, true],
  [{ single: true }, true],
  [{ workers: 0 }, true],
  [{ driver: 'ssh' }, false],
] as const)('init with %j switches on addresses and volumes: %s', (options, isOn) => {
  const { services, storage, gateway } = demoSpec(options);
  expect([services !== undefined, storage !== undefined, gateway]).toEqual([isOn, isOn, undefined]);
});
