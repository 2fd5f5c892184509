// The manual's table of ports is the one list. The firewall of hosts, `doctor` and the AWS module must agree with it.
import { describe, expect, it } from 'vitest';
import { portName, requiredConnections } from '../../../../src/cluster/connections/required.ts';
import { inspectionRequests } from '../../../../src/doctor/machines/connections.ts';
import { firewallRules } from '../../../../src/node/network/network.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../../../src/spec/versions/releases.ts';
import { page, section } from '../../../helpers/manual/pages.ts';

interface Shape {
  readonly cni: 'flannel' | 'cilium';
  readonly monitoring: boolean;
  /** On AWS, there is no virtual IP and no MetalLB. */
  readonly isAws: boolean;
}

function specOf({ cni, monitoring, isAws }: Shape): ClusterSpec {
  const machines = ['cp1', 'cp2', 'cp3', 'w1'].map((name, index) => {
    const [role, address] = [name === 'w1' ? 'worker' : 'control-plane', `192.0.2.${11 + index}`];
    return { name, role, address, ssh: { host: address } };
  });
  const spec = {
    kubernetesVersion: DEFAULT_KUBERNETES_VERSION,
    controlPlaneEndpoint: '192.0.2.10:6443',
    loadBalancer: { type: isAws ? 'external' : 'haproxy', nodeLocal: true },
    networking: { cni },
    monitoring: { enabled: monitoring },
    ...(isAws ? {} : { services: { addresses: ['192.0.2.200-192.0.2.249'] } }),
    machines,
  };
  const file = { apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'ports' }, spec };
  return parseSpec(JSON.stringify(file)).spec;
}

/** The column "only with". */
const CONDITIONS: Readonly<Record<string, (shape: Shape) => boolean>> = {
  '': () => true,
  'hosts over SSH': () => true,
  'optional: without it, each host gets its own copy from your computer, and volumes cannot move': () => true,
  NodePorts: () => true,
  'a virtual IP': ({ isAws }) => !isAws,
  'addresses for Services': ({ isAws }) => !isAws,
  monitoring: ({ monitoring }) => monitoring,
  Cilium: ({ cni }) => cni === 'cilium',
  'Cilium and monitoring': ({ cni, monitoring }) => cni === 'cilium' && monitoring,
  'a change from flannel to Cilium': ({ cni }) => cni === 'cilium',
  // These rows repeat a port, or name a NodePort.
  'separate load balancers': () => false,
  ClusterMesh: () => false,
};

const NODE_PORTS = ['30000-32767/tcp', '30000-32767/udp'];
const NAMED: Readonly<Record<string, readonly string[]>> = {
  'IP protocol 112': ['VRRP'],
  'ICMP echo': ['ICMP'],
  '30000-32767': NODE_PORTS,
};

/** `2379, 2380/tcp`, or `7946/tcp and udp, 9120/tcp`. */
function portsIn(cell: string): readonly string[] {
  const groups = [...cell.matchAll(/([\d, ]+)\/(tcp and udp|tcp|udp)/g)];
  const ports = groups.flatMap(([, numbers = '', protocols = '']) =>
    (numbers.match(/\d+/g) ?? []).flatMap((port) => protocols.split(' and ').map((protocol) => `${port}/${protocol}`)),
  );
  return NAMED[cell] ?? (ports.length > 0 ? ports : expect.fail(`no port in "${cell}"`));
}

const { text } = section(page('docs/get-started/requirements.md'), 'Ports');

function documented(shape: Shape): readonly { readonly port: string; readonly on: string; readonly openTo: string }[] {
  const rows = text.split('\n').filter((line) => line.startsWith('| '));
  return rows.slice(1).flatMap((line) => {
    const cells = line.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1').split('|');
    const [, ports = '', , on = '', openTo = '', onlyWith = ''] = cells.map((cell) => cell.trim());
    const applies = CONDITIONS[onlyWith] ?? expect.fail(`CONDITIONS lacks "${onlyWith}"`);
    return applies(shape) ? portsIn(ports).map((port) => ({ port, on, openTo })) : [];
  });
}

const LOOPBACK = (/on loopback:([^.]+)/.exec(text)?.[1]?.match(/\d+/g) ?? []).map((port) => `${port}/tcp`);

function setOf(ports: readonly string[], except: readonly string[] = []): readonly string[] {
  return [...new Set(ports)].filter((port) => !except.includes(port)).sort();
}

/** The rules between the module's machines. */
function awsRules({ cni, monitoring }: Shape): readonly { readonly port: string; readonly way: string }[] {
  const terms: Readonly<Record<string, boolean>> = {
    true: true,
    'var.rke2': false,
    '!var.rke2': true,
    'var.monitoring': monitoring,
    'local.has_cilium': cni === 'cilium',
    'local.cni != "none"': true,
    'local.cni == "flannel"': cni === 'flannel',
  };
  const rule =
    /exists = (.+), from = "(machine|control-plane)", to = "(machine|control-plane)", protocol = "(\w+)", ports = \[(\d+), (\d+)\]/g;
  return [...page('deploy/aws/firewall.tf').text.matchAll(rule)].flatMap(
    ([, exists = '', from, to, protocol, first, last]) => {
      if (!exists.split(' && ').every((term) => terms[term] ?? expect.fail(`unknown term: ${term}`))) return [];
      const count = Number(last) - Number(first) + 1;
      const numbers = count > 2 ? [`${first}-${last}`] : [first, last];
      const ports = protocol === 'icmp' ? ['ICMP'] : numbers.map((port) => `${port}/${protocol}`);
      return ports.map((port) => ({ port, way: `${from} to ${to}` }));
    },
  );
}

const shapes = (isAws: boolean): readonly Shape[] =>
  (['flannel', 'cilium'] as const).flatMap((cni) => [false, true].map((monitoring) => ({ cni, monitoring, isAws })));

describe.each(shapes(false))('on hosts with $cni, monitoring $monitoring', (shape) => {
  const spec = specOf(shape);
  const rows = documented(shape);
  const ports = rows.map(({ port }) => port);

  it('the firewall closes each internal port to outsiders, and no other', () => {
    const chain = /chain input \{\n([\s\S]*?)\n {4}\}/.exec(firewallRules(spec))?.[1] ?? '';
    const closed = [...chain.matchAll(/(tcp|udp) dport ([\d{}, ]+) counter drop/g)].flatMap(([, protocol, list = '']) =>
      (list.match(/\d+/g) ?? []).map((port) => `${port}/${protocol}`),
    );
    const vrrp = /protocol vrrp .* drop/.test(chain) ? ['VRRP'] : [];
    const internal = rows.flatMap(({ port, openTo }) => (openTo === 'everyone' ? [] : port));
    // A transfer admits only its sender. Only a cluster that had flannel uses 8473.
    expect(setOf([...closed, ...vrrp], LOOPBACK)).toEqual(setOf(internal, ['ICMP', '10290/tcp', '8473/udp']));
  });

  it('doctor checks that each port is free, and probes no other', () => {
    const requests = Object.values(inspectionRequests(spec, { onlyNew: true, diskMs: 0 }));
    const checked = requests.flatMap((request) => request.ports);
    expect(setOf(checked, LOOPBACK)).toEqual(setOf(ports, ['ICMP', 'VRRP', '22/tcp', ...NODE_PORTS]));
    const between = requiredConnections(spec);
    const probed = spec.machines.flatMap((from) => spec.machines.flatMap((to) => between(from, to).map(portName)));
    expect(setOf(probed, ports)).toEqual([]);
  });
});

it('doctor checks each port on loopback', () => {
  const requests = shapes(false).map((shape) => inspectionRequests(specOf(shape), { onlyNew: true, diskMs: 0 }).w1);
  expect(LOOPBACK).not.toEqual([]);
  expect(
    setOf(
      LOOPBACK,
      requests.flatMap((request) => request?.ports ?? []),
    ),
  ).toEqual([]);
});

it.each(shapes(true))('with $cni, monitoring $monitoring, the AWS module opens each port, and no other', (shape) => {
  const group = (who: string) => (/^(control planes|etcd members)/.test(who) ? 'control-plane' : 'machine');
  const wanted = documented(shape)
    // SSH comes from the jump host, and there is no HAProxy.
    .filter(({ port }) => !['22/tcp', '8404/tcp'].includes(port))
    .map(({ port, on, openTo }) => `${port}: ${group(openTo)} to ${group(on)}`);
  expect(setOf(awsRules(shape).map(({ port, way }) => `${port}: ${way}`))).toEqual(setOf(wanted));
});
