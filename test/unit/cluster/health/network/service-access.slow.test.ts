import { createSocket } from 'node:dgram';
import { type AddressInfo, createServer } from 'node:net';
import { execa } from 'execa';
import { describe, expect, it, onTestFinished } from 'vitest';
import { resultOf } from '../../../../../src/cluster/findings/condition.ts';
import { lacksOnlyDnsCache, servicesUsable } from '../../../../../src/cluster/health/network/service-access.ts';
import type { PolicyCoverage } from '../../../../../src/cluster/network/policy-coverage.ts';
import {
  type NodeAccess,
  parseAttempts,
  SERVICES_SCRIPT,
  type ServiceAttempt,
  withoutLoopback,
} from '../../../../../src/cluster/network/service-access.ts';
import { TIME_FACTOR_VARIABLE } from '../../../../../src/core/time/time-factor.ts';
import { RootedMachine } from '../../../../helpers/machines/rooted-machine.ts';
import { absentCluster } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

function rootedMachine(): RootedMachine {
  const host = new RootedMachine();
  onTestFinished(() => host.remove());
  return host;
}

describe('the program that uses Services, against servers on the loopback interface', () => {
  const CONFIG = 'cgroupDriver: systemd\nclusterDNS:\n  - 127.0.0.1\nhealthzBindAddress: 127.0.0.9\n';

  /** `respond`: for the nth query, the response code and the address; undefined loses it. */
  async function use(respond: (n: number) => readonly number[] | undefined, config = CONFIG, flags = '', factor = 8) {
    const [api, dns, host] = [createServer((socket) => socket.destroy()), createSocket('udp4'), rootedMachine()];
    onTestFinished(() => void [api.close(), dns.close()]);
    await new Promise<void>((done) => api.listen(0, '127.0.0.1', done));
    await new Promise<void>((done) => dns.bind(0, '127.0.0.1', done));
    const queries: Buffer[] = [];
    dns.on('message', (query, { port }) => {
      const [code, ...address] = respond(queries.push(query)) ?? [];
      if (code === undefined) return;
      const record = address.length === 0 ? [] : [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4, ...address];
      const response = Buffer.concat([query, Buffer.from(record)]);
      response.set([0x81, code, 0, 1, 0, address.length / 4], 2);
      dns.send(response, port, '127.0.0.1');
    });
    host.put('/config.yaml', config);
    const target = `127.0.0.1 ${(api.address() as AddressInfo).port}`;
    const kubelet = `pgrep() { echo 7 kubelet ${flags} --config ${host.root}/config.yaml; }`;
    const script = `${kubelet}\n${SERVICES_SCRIPT.replaceAll('/run/netns', host.root)}`;
    const argv = ['-c', script, 'use', 'machine', target, 'kubernetes.default.svc.a', String(dns.address().port)];
    const { stdout } = await execa('sh', argv, { env: { [TIME_FACTOR_VARIABLE]: String(factor) } });
    return { ...parseAttempts(stdout, '127.0.0.1')[0], question: queries[0]?.subarray(12).toString('latin1') };
  }

  it('asks again until a server responds', async () => {
    expect(await use((n) => (n < 3 ? undefined : [0, 127, 0, 0, 1]))).toEqual({
      ...{ origin: 'machine', service: 'ok', dns: 'ok', servers: ['127.0.0.1'] },
      question: '\x0akubernetes\x07default\x03svc\x01a\0\0\x01\0\x01',
    });
  });

  it.each([
    ['timeout', undefined],
    ['NXDOMAIN', [3]],
    ['another address', [0, 127, 0, 0, 2]],
  ])('fails with %s', async (dns, response) => {
    expect(await use(() => response, CONFIG, '', response ? 8 : 1)).toMatchObject({
      service: 'ok',
      dns,
    });
  });

  it.each([
    ['clusterDNS: ["127.0.0.2", 127.0.0.3]\n', '', ['127.0.0.2', '127.0.0.3'], 'refused'],
    ['clusterDNS:\n- 127.0.0.2\n', '--cluster-dns=127.0.0.4 --node-ip=127.0.0.5', ['127.0.0.4'], 'refused'],
    ['address: 127.0.0.2\n', '', [], 'none'],
  ])('takes the DNS servers of the kubelet from %j %s', async (config, flags, servers, dns) => {
    expect(await use(() => undefined, config, flags, 1)).toMatchObject({ servers, dns });
  });
});

describe('the condition', () => {
  const spec = makeSpec({ controlPlanes: 1, workers: 1 });
  const { dnsServiceIP } = spec.networking;
  const from = (origin: ServiceAttempt['origin'], other: Partial<ServiceAttempt> = {}): ServiceAttempt => ({
    ...{ origin, service: 'ok', dns: 'ok', servers: [dnsServiceIP] },
    ...other,
  });
  const observedWith = (w1: Omit<NodeAccess, 'node'>, policies?: PolicyCoverage) => {
    const nodes = [
      { node: 'cp1', attempts: [from('machine')] },
      { node: 'w1', ...w1 },
    ];
    return { ...absentCluster(spec), inspection: { services: { nodes, ...(policies && { policies }) } } };
  };
  const check = (attempts: readonly ServiceAttempt[], policies?: PolicyCoverage) => {
    const { state, detail } = resultOf(servicesUsable, spec, observedWith({ attempts }, policies));
    return `${state}: ${detail}`;
  };
  const lost = { service: 'timeout', dns: 'timeout' };

  it('holds when one pod of a node gets through', () => {
    expect(check([from('machine', { service: 'no-route' }), from('pod', lost), from('pod')])).toBe(
      "ok: 2 of 2, 1 from a pod's network",
    );
  });

  it('fails when only the machine does, unless a policy may be the reason', () => {
    const attempts = [from('machine'), from('pod', lost)];
    expect(check(attempts)).toMatch(/^failed: w1: pods cannot connect to .* although the machine can; next: /);
    expect(check(attempts, { areEnforced: true, mayGuardDns: false })).toMatch(/^ok/);
  });

  it('names a DNS server that is not that of the cluster', () => {
    expect(check([from('pod', { dns: 'timeout', servers: ['10.96.0.10'] })])).toBe(
      `failed: w1: cannot resolve kubernetes.default with 10.96.0.10 (timeout); the kubelet's clusterDNS is not CoreDNS's ${dnsServiceIP}: start that DNS server, or leave clusterDNS out of cluster.yaml and run quorate up`,
    );
  });

  it('fails for a DNS server that only the pod of CoreDNS has', () => {
    expect(check([withoutLoopback(from('pod', { servers: ['127.0.0.53'] }))])).toMatch(/^failed: .*a loopback address/);
    expect(check([withoutLoopback(from('pod'))])).toMatch(/^ok/);
  });

  it('is not decided without a route, or where a policy may keep machines from CoreDNS', () => {
    expect(check([from('machine', { service: 'no-route' })])).toMatch(/^not-applicable: not checked on w1/);
    const attempts = [from('machine', { dns: 'timeout' })];
    expect(check(attempts, { areEnforced: true, mayGuardDns: true })).toMatch(/^unknown: w1: DNS times out/);
    expect(check(attempts, { areEnforced: true, mayGuardDns: false })).toMatch(/^failed/);
  });

  it('fails where the program does not run', () => {
    expect(resultOf(servicesUsable, spec, observedWith({ attempts: [], error: 'perl: not found' }))).toEqual({
      state: 'failed',
      detail: 'w1: cannot check: perl: not found',
    });
  });

  it('tells a node-local cache that is not installed yet from a wrong address', () => {
    const lacks = (server: string) =>
      lacksOnlyDnsCache(observedWith({ attempts: [from('machine', { dns: 'timeout', servers: [server] })] }));
    expect([lacks('169.254.20.10'), lacks('10.96.0.10')]).toEqual([true, false]);
  });
});
