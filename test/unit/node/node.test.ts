import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { addonObjects } from '../../../src/node/addons/index.ts';
import { containerdConfig, containerdUnit } from '../../../src/node/containerd/containerd.ts';
import { csrApproval } from '../../../src/node/control-plane/approval.ts';
import { sysctlSettings } from '../../../src/node/host/kernel-settings.ts';
import { certificateRenewal } from '../../../src/node/jobs/renewal.ts';
import { kubelet as kubeletComponent, kubeletConfiguration } from '../../../src/node/kubelet/kubelet.ts';
import { kubeletLabels, nodeLabels, nodeTaints } from '../../../src/node/kubelet/node-labels.ts';
import { maxConnections } from '../../../src/node/load-balancers/balancing.ts';
import { haproxy, haproxyConfig } from '../../../src/node/load-balancers/haproxy.ts';
import { keepalived, keepalivedConfig, virtualRouterId } from '../../../src/node/load-balancers/keepalived.ts';
import { nginx, nginxConfig } from '../../../src/node/load-balancers/nginx.ts';
import { masqueradeRules } from '../../../src/node/masquerade.ts';
import { firewallRules, network, networkUnit } from '../../../src/node/network/network.ts';
import { podNetwork } from '../../../src/node/network/pod-network.ts';
import { toYaml } from '../../../src/node/object.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { makeMachine, makeSpec } from '../../helpers/spec/spec.ts';
import { everyFile, fileOf, filesOn, machineOf, makeFacts, RESTRICTED_HOST } from './helpers.ts';

const spec = makeSpec();
const balancers = [haproxy, nginx, keepalived];

function kubelet(name: string, facts = makeFacts(), of = spec): Record<string, unknown> {
  return parse(toYaml(kubeletConfiguration(of, machineOf(of, name), facts))) as Record<string, unknown>;
}

describe('kubelet configuration', () => {
  it('follows what the machine can do', () => {
    expect(kubelet('cp1')).toMatchObject({ cgroupDriver: 'systemd' });
    expect(kubelet('cp1')).not.toHaveProperty('failCgroupV1');
    expect(kubelet('cp1')).not.toHaveProperty('featureGates');
    expect(kubelet('cp1', makeFacts(RESTRICTED_HOST))).toMatchObject({
      cgroupDriver: 'cgroupfs',
      failCgroupV1: false,
      featureGates: { KubeletInUserNamespace: true },
    });
  });

  it('agrees with containerd about cgroups and OOM scores', () => {
    for (const facts of [makeFacts(), makeFacts(RESTRICTED_HOST)]) {
      const { cgroupDriver } = kubelet('w1', facts);
      expect(containerdConfig(spec, facts)).toContain(`SystemdCgroup = ${cgroupDriver === 'systemd'}`);
      expect(containerdUnit(facts).includes('OOMScoreAdjust')).toBe(facts.hasCapSysResource);
    }
  });

  it('runs static pods on control planes only, and restarts them fast there only', () => {
    expect(kubelet('cp1')).toMatchObject({
      staticPodPath: '/etc/kubernetes/manifests',
      crashLoopBackOff: { maxContainerRestartPeriod: '5s' },
    });
    expect(kubelet('w1')).not.toHaveProperty('staticPodPath');
    expect(kubelet('w1')).not.toHaveProperty('crashLoopBackOff');
  });

  it.each([
    [{}, '100'],
    [{ shutdownGracePeriod: '30s' }, undefined],
    [{ shutdownGracePeriod: '1m30s' }, '90'],
    [
      {
        shutdownGracePeriod: '0s',
        shutdownGracePeriodByPodPriority: [{ shutdownGracePeriodSeconds: 20 }, { shutdownGracePeriodSeconds: 25 }],
      },
      '45',
    ],
  ])("with %j raises logind's limit above that of unattended-upgrades to %s", (settings, seconds) => {
    const files = filesOn({ ...spec, kubelet: settings }, machineOf(spec, 'w1'), kubeletComponent);
    const dropIn = files.find(({ path }) => path.includes('logind.conf.d'));
    expect(/InhibitDelayMaxSec=(\d+)/.exec(String(dropIn?.content))?.[1]).toBe(seconds);
  });

  it.each([
    [{}, [undefined, undefined, [0, 1e9, 2e9]]],
    [{ shutdownGracePeriod: '310s' }, ['310s', '10s', undefined]],
    [{ shutdownGracePeriodCriticalPods: '20s' }, ['70s', '20s', undefined]],
    [{ featureGates: { GracefulNodeShutdownBasedOnPodPriority: false } }, ['70s', '10s', undefined]],
    [{ shutdownGracePeriodByPodPriority: [{ priority: 5, shutdownGracePeriodSeconds: 9 }] }, ['0s', '0s', [5]]],
  ])('with %j for all machines or for one has either periods or groups for a shutdown', (settings, expected) => {
    const machines = spec.machines.map((machine) => ({ ...machine, kubelet: settings }));
    for (const change of [{ kubelet: settings }, { machines }]) {
      const config = kubelet('w1', makeFacts(), { ...spec, ...change });
      const groups = config.shutdownGracePeriodByPodPriority as { priority: number }[] | undefined;
      const priorities = groups?.map(({ priority }) => priority);
      expect([config.shutdownGracePeriod, config.shutdownGracePeriodCriticalPods, priorities]).toEqual(expected);
    }
  });

  it('starts after dbus and logind, which do not run on a host that has just got dbus', () => {
    const unit = filesOn(spec, machineOf(spec, 'w1'), kubeletComponent).find(({ path }) => path.endsWith('.service'));
    for (const key of ['Wants', 'After']) expect(unit?.content).toContain(`${key}=dbus.service systemd-logind.service`);
  });

  it('leaves out the restart period where the kubelet would refuse it (before v1.35)', () => {
    const old = makeSpec({ overrides: { kubernetesVersion: 'v1.34.4' } });
    expect(kubelet('cp1', makeFacts(), old)).not.toHaveProperty('crashLoopBackOff');
  });

  it('reads the real resolv.conf behind systemd-resolved', () => {
    const resolved = { active: true, enabled: true, activeSinceMs: 1, state: 'active' };
    const facts = makeFacts({ units: { 'systemd-resolved.service': resolved } });
    expect(kubelet('w1', facts)).toMatchObject({ resolvConf: '/run/systemd/resolve/resolv.conf' });
    expect(kubelet('w1')).toMatchObject({ resolvConf: '/etc/resolv.conf' });
  });

  it('starts with swap, which may be on after the next boot', () => {
    for (const name of ['cp1', 'w1']) expect(kubelet(name)).toMatchObject({ failSwapOn: false });
  });

  it('does not let a full host disk evict pods of local machines', () => {
    const local = makeSpec({ driver: 'local' });
    expect(kubelet('w1', makeFacts(), local)).toMatchObject({ imageGCHighThresholdPercent: 100 });
    expect(kubelet('w1', makeFacts(), makeSpec({ driver: 'ssh' }))).not.toHaveProperty('evictionHard');
  });
});

describe('labels and taints', () => {
  it('are those of requirements 2', () => {
    const labels = nodeLabels(machineOf(spec, 'cp1'));
    for (const role of ['control-plane', 'master', 'etcd'])
      expect(labels[`node-role.kubernetes.io/${role}`]).toBe('true');
    expect(nodeLabels(machineOf(spec, 'w1'))).toEqual({ 'node-role.kubernetes.io/worker': 'true' });
    expect(nodeTaints(machineOf(spec, 'cp1'))).toEqual([
      { key: 'CriticalAddonsOnly', value: 'true', effect: 'NoExecute' },
      { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' },
    ]);
    expect(nodeTaints(machineOf(spec, 'w1'))).toEqual([]);
  });

  it('gives a kubelet only labels that NodeRestriction lets it set', () => {
    const labels = {
      disk: 'ssd',
      'example.com/rack': '7',
      'node-role.kubernetes.io/gpu': '',
      'node.kubernetes.io/pool': 'a',
      'kubernetes.io/role': 'x',
    };
    const machine = makeMachine({ name: 'w1', role: 'worker', zone: 'b', labels });
    expect(kubeletLabels(machine)).toEqual({
      'topology.kubernetes.io/zone': 'b',
      disk: 'ssd',
      'example.com/rack': '7',
      'node.kubernetes.io/pool': 'a',
    });
    expect(nodeLabels(machine)).toMatchObject(labels);
  });
});

describe('load balancer', () => {
  it('fits its connections into the limit of open files', async () => {
    // 4 000 worked and 20 000 did not with a limit of 20 000 (MACHINES.md).
    expect(maxConnections(20_000)).toBe(9_900);
    expect(maxConnections(1_048_576)).toBe(10_000);
    await fc.assert(
      fc.property(fc.integer({ min: 500, max: 2_000_000 }), (limit) => {
        expect(2 * maxConnections(limit) + 100).toBeLessThanOrEqual(limit);
        expect(maxConnections(limit)).toBeGreaterThanOrEqual(100);
      }),
    );
  });

  it('knows every control plane, on every control plane alike', () => {
    const texts = ['cp1', 'cp2', 'cp3'].map((name) =>
      fileOf(filesOn(spec, machineOf(spec, name), haproxy), '/etc/haproxy/haproxy.cfg'),
    );
    expect(new Set(texts).size).toBe(1);
    for (const address of ['10.88.0.11', '10.88.0.12', '10.88.0.13']) expect(texts[0]).toContain(`${address}:6443`);
    expect(texts[0]).toContain('bind 10.88.0.10:6443 transparent');
  });

  it('gives each router its own priority and all others as peers', () => {
    const texts = ['cp1', 'cp2', 'cp3'].map((name) => keepalivedConfig(spec, machineOf(spec, name), makeFacts()));
    expect(texts.map((text) => /priority (\d+)$/m.exec(text)?.[1])).toEqual(['250', '240', '230']);
    expect(texts[1]).toMatch(/unicast_peer \{\s+10\.88\.0\.11\s+10\.88\.0\.13\s+\}/);
  });

  it('omits unicast without peers, which keepalived refuses', () => {
    const single = makeSpec({ controlPlanes: 1 });
    expect(keepalivedConfig(single, machineOf(single, 'cp1'), makeFacts())).not.toContain('unicast');
  });

  it('derives a router id from 1 to 255 that differs between clusters', async () => {
    await fc.assert(
      fc.property(fc.string(), (name) => {
        const id = virtualRouterId(makeSpec({ name }));
        expect(id).toBeGreaterThanOrEqual(1);
        expect(id).toBeLessThanOrEqual(255);
      }),
    );
    expect(virtualRouterId(makeSpec({ name: 'a' }))).not.toBe(virtualRouterId(makeSpec({ name: 'b' })));
  });

  it('is on control planes only, and nowhere when the owner brings one', () => {
    expect(filesOn(spec, machineOf(spec, 'w1'), ...balancers)).toEqual([]);
    const external = makeSpec({ overrides: { loadBalancer: { type: 'external' } } });
    expect(filesOn(external, machineOf(external, 'cp1'), ...balancers)).toEqual([]);
  });

  it('moves to machines of its own, where all of it is the same but the routers', () => {
    const dedicated = makeSpec({ loadBalancers: 2 });
    const on = (name: string) => filesOn(dedicated, machineOf(dedicated, name), ...balancers);
    expect(on('cp1')).toEqual([]);
    expect(fileOf(on('lb1'), '/etc/haproxy/haproxy.cfg')).toBe(
      fileOf(filesOn(spec, machineOf(spec, 'cp1'), haproxy), '/etc/haproxy/haproxy.cfg'),
    );
    expect(fileOf(on('lb2'), '/etc/keepalived/keepalived.conf')).toMatch(/unicast_peer \{\s+10\.88\.0\.41\s+\}/);
  });

  it('still lists a machine that leaves while the specification has it', () => {
    const before = makeSpec({ controlPlanes: 5 });
    const facts = makeFacts();
    const balanced: ClusterSpec = { ...before, loadBalancer: { type: 'nginx' } };
    const texts = [haproxyConfig(before, facts), nginxConfig(balanced, facts), firewallRules(before)];
    for (const text of [...texts, keepalivedConfig(before, machineOf(before, 'cp1'), facts)])
      expect(text).toContain('10.88.0.15');
  });

  it('gives NGINX as many descriptors as its connections take, within the limit', async () => {
    const balanced = makeSpec({ overrides: { loadBalancer: { type: 'nginx' } } });
    await fc.assert(
      fc.property(fc.integer({ min: 500, max: 2_000_000 }), (nofileHard) => {
        const text = nginxConfig(balanced, makeFacts({ nofileHard }));
        const [descriptors, connections] = ['worker_rlimit_nofile', 'worker_connections'].map((name) =>
          Number(new RegExp(`${name} (\\d+);`).exec(text)?.[1]),
        );
        expect(descriptors).toBeLessThanOrEqual(nofileHard);
        expect(connections).toBeLessThan(descriptors ?? 0);
      }),
    );
  });

  it('cuts no connection and keeps the address when the only control plane is slow', () => {
    const single = makeSpec({ controlPlanes: 1 });
    expect(haproxyConfig(spec, makeFacts())).toContain('inter 1000ms');
    expect(haproxyConfig(spec, makeFacts())).toContain('close-sessions');
    expect(haproxyConfig(single, makeFacts())).toContain('inter 10000ms');
    expect(haproxyConfig(single, makeFacts())).not.toContain('close-sessions');
    expect(keepalivedConfig(single, machineOf(single, 'cp1'), makeFacts())).toContain('timeout 10\n');
  });

  it('lets NGINX listen on an address that another machine holds, and no other machine', () => {
    const balanced = makeSpec({ loadBalancers: 2, overrides: { loadBalancer: { type: 'nginx' } } });
    const settings = (name: string, of = balanced) => sysctlSettings(of, machineOf(of, name));
    expect(settings('lb1')).toContain('net.ipv4.ip_nonlocal_bind = 1');
    expect(settings('cp1')).not.toContain('nonlocal');
    expect(settings('cp1', spec)).not.toContain('nonlocal');
  });

  it('refuses an endpoint that is a name, which it could not bind', () => {
    const { vip: _vip, ...endpoint } = { ...spec.endpoint, host: 'k8s.example.com' };
    expect(() => haproxyConfig({ ...spec, endpoint }, makeFacts())).toThrowError(
      /k8s\.example\.com is not an IP address/,
    );
  });
});

describe('firewall', () => {
  it('lets control planes alone reach etcd, and machines and pods the other ports', () => {
    const rules = firewallRules(spec);
    expect(rules).toMatch(/set etcd_clients \{[^}]*\{ 10\.88\.0\.11, 10\.88\.0\.12, 10\.88\.0\.13 \}/);
    expect(rules).toContain('ip saddr @etcd_clients tcp dport { 2379, 2380 } accept');
    expect(rules).toMatch(/tcp dport \{ 2379, 2380, 2381, 10249, 10250, 10256, 10257, 10259 \} counter drop/);
    expect(rules).not.toContain('6443');
  });

  it('lets etcd’s own machines reach etcd too, and only load balancers speak VRRP', () => {
    const etcd1 = makeMachine({ name: 'etcd1', role: 'etcd', address: '10.88.0.31' });
    const base = makeSpec({ controlPlanes: 1, loadBalancers: 2 });
    const external = { ...base, etcd: { ...base.etcd, topology: 'external' as const } };
    const rules = firewallRules({ ...external, machines: [...base.machines, etcd1] });
    expect(rules).toMatch(/set etcd_clients \{[^}]*\{ 10\.88\.0\.11, 10\.88\.0\.31 \}/);
    expect(rules).toMatch(/set load_balancers \{[^}]*\{ 10\.88\.0\.41, 10\.88\.0\.42 \}/);
    expect(rules).toContain('ip protocol vrrp ip saddr != @load_balancers counter drop');
  });

  it('has no opinion on VRRP when the load balancer is not ours', () => {
    const external = makeSpec({ overrides: { loadBalancer: { type: 'external' } } });
    expect(firewallRules(external)).not.toMatch(/vrrp|load_balancers/);
  });

  it('is all that a machine without pods gets of the network', () => {
    const dedicated = makeSpec({ loadBalancers: 2 });
    const paths = filesOn(dedicated, machineOf(dedicated, 'lb1'), network, podNetwork).map(({ path }) => path);
    expect(paths).toContain('/etc/quorate/nftables/firewall.nft');
    expect(paths.filter((path) => /masquerade|cni|flannel/.test(path))).toEqual([]);
    expect(networkUnit(dedicated, machineOf(dedicated, 'lb1'))).not.toContain('masquerade');
  });

  it('knows nothing of flannel where the owner brings a pod network', () => {
    const own = makeSpec({ overrides: { networking: { ...spec.networking, cni: 'none' } } });
    const texts = ['cp1', 'w1'].flatMap((name) => filesOn(own, machineOf(own, name), network, podNetwork));
    expect(texts.map(({ path }) => path).filter((path) => /masquerade|cni|flannel/.test(path))).toEqual([]);
    expect(texts.map(({ content }) => content).join('')).not.toMatch(/flannel|vxlan|8472|masquerad/i);
    expect(JSON.stringify(addonObjects(own, { caCertificate: '' }))).not.toContain('kube-flannel');
  });

  it('drops after it has accepted', () => {
    const lines = firewallRules(spec).split('\n');
    const first = lines.findIndex((line) => line.includes(' drop'));
    expect(lines.slice(first).some((line) => / accept$/.test(line))).toBe(false);
  });

  it('replaces its table and nothing else', () => {
    for (const rules of [firewallRules(spec), masqueradeRules(spec)]) {
      expect(rules).not.toContain('flush ruleset');
      expect(rules).toMatch(/^table (\S+ \S+)\ndelete table \1\n\ntable \1 \{$/m);
    }
  });
});

describe('all files of a machine', () => {
  it('have one path each', () => {
    for (const { name } of spec.machines) {
      const paths = everyFile(spec, machineOf(spec, name), makeFacts()).map(({ path }) => path);
      expect(new Set(paths).size).toBe(paths.length);
    }
  });

  it('do not depend on the order in which machines are listed', () => {
    const turned = { ...spec, machines: [...spec.machines].reverse() };
    expect(firewallRules(turned)).toBe(firewallRules(spec));
    const [one, other] = [spec, turned].map((of) =>
      filesOn(of, machineOf(spec, 'cp1'), csrApproval, certificateRenewal),
    );
    expect(one).toEqual(other);
  });

  it('end with a line feed and have no trailing blanks', () => {
    for (const { path, content } of everyFile(spec, machineOf(spec, 'cp1'), makeFacts())) {
      expect(String(content), path).toMatch(/[^\n]\n$/);
      expect(String(content), path).not.toMatch(/[ \t]$/m);
    }
  });
});
