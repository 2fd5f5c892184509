import { describe, expect, it } from 'vitest';
import { haproxy, haproxyConfig } from '../../../../src/node/load-balancers/haproxy.ts';
import { keepalived, keepalivedConfig } from '../../../../src/node/load-balancers/keepalived.ts';
import { nginxConfig } from '../../../../src/node/load-balancers/nginx.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { servedAddresses } from '../../../../src/spec/network/previous-endpoints.ts';
import { clusterFile } from '../../change/endpoint/scene.ts';
import { filesOn, machineOf, makeFacts } from '../../node/helpers.ts';

const own = (...lines: string[]) => parseSpec(clusterFile({ lines, isAdopted: false })).spec;
const adopted = (...lines: string[]) => parseSpec(clusterFile({ lines })).spec;
const NEW = 'controlPlaneEndpoint: 10.0.0.9:8443';

describe('spec.previousEndpoints', () => {
  it.each([
    ['an old virtual IP', '[10.0.0.10]', ['10.0.0.10:6443']],
    ['an old port', '["10.0.0.9:7443"]', ['10.0.0.9:7443']],
    ['an old name, at its port', '["api.example.test:443"]', ['10.0.0.9:443']],
    ['an old name at the same port', '["api.example.test:8443"]', []],
    ["a machine's own address", '["10.0.0.11:6443"]', []],
    ["the owner's load balancer", '[{ endpoint: "10.0.0.10:6443", type: external }]', []],
  ])('keeps %s in the certificates, and serves it if it can', (_what, list, served) => {
    const spec = own(NEW, `previousEndpoints: ${list}`);
    expect(servedAddresses(spec).map(({ authority }) => authority)).toEqual(['10.0.0.9:8443', ...served]);
    expect(spec.certSANs).toContain(spec.previousEndpoints?.[0]?.host);
    expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  });

  it('does not take over the address of a retired control plane', () => {
    expect(servedAddresses(adopted(NEW, 'previousEndpoints: ["10.0.0.77:6443"]'))).toHaveLength(1);
  });

  it.each([
    ['["10.0.0.9:8443"]', 'is the current endpoint'],
    ['[10.0.0.8, "10.0.0.8:6443"]', 'is listed twice'],
    ['["10.0.0.300:6443"]', 'neither an IPv4 address nor a DNS name'],
    ['["10.0.0.8:0"]', 'not within 1-65535'],
    ['["10.0.0.8:2379"]', 'another component uses port 2379'],
    ['[{ endpoint: "10.0.0.11:7443", type: haproxy }]', 'is the address of cp1'],
    ['["https://10.0.0.8:6443"]', 'host:port'],
    ['[{ endpoint: 10.0.0.8 }]', 'type: haproxy, nginx or external'],
    ['[null]', 'host:port'],
  ])('refuses %s', (list, reason) => {
    expect(() => own(NEW, `previousEndpoints: ${list}`)).toThrow(reason);
  });
});

describe('the load balancer of a changed endpoint', () => {
  const instances = (...lines: string[]) => {
    const spec = own(...lines);
    const text = keepalivedConfig(spec, machineOf(spec, 'cp1'), makeFacts());
    return [...text.matchAll(/virtual_router_id (\d+)[^/]*?([\d.]+)\/32/g)].map(([, id, vip]) => `${vip} ${id}`);
  };
  const OLD = 'controlPlaneEndpoint: 10.0.0.10:6443';
  const KEPT = 'previousEndpoints: ["10.0.0.10:6443"]';

  it('keeps the router ID of each virtual IP, so that no holder changes', () => {
    expect(instances(NEW, KEPT)).toEqual([...instances(OLD), ...instances(NEW)]);
    expect(instances('controlPlaneEndpoint: 10.0.0.10:8443', KEPT)).toEqual(instances(OLD));
  });

  it('listens at both addresses', () => {
    expect(haproxyConfig(own(NEW, KEPT), makeFacts()).match(/bind \S+/g)).toEqual([
      'bind 10.0.0.9:8443',
      'bind 10.0.0.10:6443',
    ]);
    expect(nginxConfig(own(NEW, KEPT), makeFacts())).toMatch(/listen 10.0.0.9:8443 .*\n.*listen 10.0.0.10:6443/);
  });

  it("goes on serving the old address beside the owner's load balancer", () => {
    const kept = 'previousEndpoints: [{ endpoint: "10.0.0.10:6443", type: haproxy }]';
    expect(instances(NEW, 'loadBalancer: { type: external }', kept)).toEqual(instances(OLD));
  });

  it("needs none of quorate's directories on an adopted host", () => {
    const spec = adopted(NEW);
    const files = filesOn(spec, machineOf(spec, 'cp1'), haproxy, keepalived);
    expect(files).toHaveLength(10);
    expect(JSON.stringify(files)).not.toMatch(/\/(usr\/local\/lib|var\/lib|etc)\/quorate/);
  });
});
