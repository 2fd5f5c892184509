// The plan that takes a running cluster from flannel to Cilium, node by node, and back while it is under way.

import { beforeAll, describe, expect, it } from 'vitest';
import { refuseImpossibleChanges } from '../../../../src/change/engine/guards/guard.ts';
import { addonDigest, addonKey } from '../../../../src/cluster/kube/addons.ts';
import { withPreviousNetwork } from '../../../../src/cluster/network/former-network.ts';
import { CILIUM_NODE_LABEL } from '../../../../src/node/addons/cilium/beside-flannel.ts';
import { ciliumConfig } from '../../../../src/node/addons/cilium/config.ts';
import { addonObjects } from '../../../../src/node/addons/index.ts';
import { firewallRules } from '../../../../src/node/network/network.ts';
import { CILIUM_CONFLIST_PATH, HOLD_CONFLIST_PATH } from '../../../../src/node/paths.ts';
import type { CiliumSettings, ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../helpers/spec/spec.ts';
import { outline, planned, withFacts, withNode } from '../up/scenario.ts';

const flannel = makeSpec({ controlPlanes: 3, workers: 2 });
const withCilium = (settings: Partial<CiliumSettings> = {}): ClusterSpec => ({
  ...flannel,
  networking: ciliumNetworking(settings),
});
const cilium = withCilium();
const FILE = { sha256: '', mode: 0o600, mtimeMs: 0 };

let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(flannel);
});

/** The cluster after these nodes have got Cilium. */
function halfway(...names: readonly string[]): Seen {
  const changing = withPreviousNetwork(cilium, healthy);
  const objects = addonObjects(changing, { caCertificate: '' });
  const kube = healthy.kube ?? expect.fail('answers');
  const addons = { ...kube.addons, ...Object.fromEntries(objects.map((one) => [addonKey(one), addonDigest(one)])) };
  return names.reduce<Seen>(withAgent, { ...healthy, kube: { ...kube, addons } });
}

function withAgent(observed: Seen, name: string): Seen {
  const labels = observed.kube?.nodes.find((node) => node.name === name)?.labels;
  return withFacts(withNode(observed, name, { labels: { ...labels, ...CILIUM_NODE_LABEL } }), name, ({ files }) => ({
    files: { ...files, [CILIUM_CONFLIST_PATH]: FILE },
  }));
}

const changes = (spec: ClusterSpec, observed: Seen) =>
  outline(spec, observed).flatMap((line) => (line.startsWith('change-pod-network: ') ? [line.slice(20)] : []));

describe('from flannel to Cilium', () => {
  it('changes the workers, then the control planes, and removes flannel at the end', () => {
    const steps = changes(cilium, healthy);
    const nodes = ['w1', 'w2', 'cp1', 'cp2', 'cp3'].map((name) => `${name}/pod-network`);
    expect(steps.slice(0, 6)).toEqual([...nodes, 'former-objects']);
    expect(steps.slice(-3)).toEqual(['former-files', 'network-objects', 'record']);
    const order = planned(cilium, healthy).map(({ phase }) => phase);
    expect(order.indexOf('form-cluster')).toBeLessThan(order.indexOf('change-pod-network'));
  });

  it('goes on with the nodes that are left, and with one that a killed run has left in the middle', () => {
    expect(changes(cilium, halfway('w1', 'cp1')).slice(0, 4)).toEqual([
      ...['w2/pod-network', 'cp2/pod-network', 'cp3/pod-network'],
      'former-objects',
    ]);
    const held = withFacts(halfway('w1', 'w2'), 'w1', ({ files }) => ({
      files: { ...files, [HOLD_CONFLIST_PATH]: FILE },
    }));
    expect(changes(cilium, held)[0]).toBe('w1/pod-network');
  });

  it('keeps flannel as long as a node does not answer', () => {
    const observed = halfway('w1', 'cp1', 'cp2', 'cp3');
    const machines = { ...observed.machines, w2: { name: 'w2', state: 'unreachable' as const } };
    expect(changes(cilium, { ...observed, machines })).toEqual([]);
  });

  it('keeps both networks open and policies off until the last node has changed', () => {
    const changing = withPreviousNetwork(cilium, healthy);
    expect(ciliumConfig(changing)).toMatchObject({ 'enable-policy': 'never', 'tunnel-port': '8473' });
    for (const port of [8472, 8473])
      expect(firewallRules(changing)).toContain(`ip saddr != @machines udp dport ${port}`);
    const addons = Object.fromEntries(
      Object.entries(halfway().kube?.addons ?? {}).filter(([key]) => !key.includes('flannel')),
    );
    const kube = { ...(healthy.kube ?? expect.fail('answers')), addons };
    const settled = withPreviousNetwork(cilium, { kube });
    expect(ciliumConfig(settled)).toMatchObject({ 'enable-policy': 'default', 'tunnel-port': '8473' });
    expect(firewallRules(settled)).not.toContain('8472');
  });

  it("keeps flannel's device from the agents, which would compile all programs again when it goes", () => {
    const settings = { devices: '!flannel.1 !veth+', 'force-device-detection': 'true' };
    expect(ciliumConfig(withPreviousNetwork(cilium, healthy))).toMatchObject(settings);
    for (const name of Object.keys(settings)) expect(ciliumConfig(cilium)).not.toHaveProperty([name]);
  });

  it('removes what is left of flannel on machines after a run was killed at the end', () => {
    const all = halfway('w1', 'w2', 'cp1', 'cp2', 'cp3');
    const kube = all.kube ?? expect.fail('answers');
    const addons = Object.fromEntries(Object.entries(kube.addons).filter(([key]) => !key.includes('flannel')));
    expect(changes(cilium, { ...all, kube: { ...kube, addons } })).toEqual(['former-files']);
  });
});

describe('back to flannel', () => {
  it('changes only the nodes that have Cilium, and removes it', () => {
    const steps = ['w1/pod-network', 'cp1/pod-network', 'former-objects', 'record'];
    expect(changes(flannel, halfway('w1', 'cp1'))).toEqual(steps);
  });

  it('is a plan without changes of the pod network before anything has begun', () => {
    expect(outline(flannel, healthy)).toEqual([]);
  });
});

describe('what is refused', () => {
  const refusal = (spec: ClusterSpec, observed: Seen) => {
    try {
      refuseImpossibleChanges(spec, observed);
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  };

  it.each([
    ['native routing', { routing: 'native' as const }, 'spec.networking.cilium.routing: tunnel to native'],
    ['no kube-proxy', { kubeProxyReplacement: true }, 'spec.networking.cilium.kubeProxyReplacement: false to true'],
  ])('%s in a cluster that has flannel, or already Cilium', async (_what, settings, line) => {
    expect(refusal(withCilium(settings), healthy)).toContain(line);
    const built = await healthyCluster(cilium);
    expect(refusal(withCilium(settings), built)).toContain(line);
    expect(refusal(cilium, built)).toBe('');
  });

  it('the way back once every node has changed', async () => {
    expect(refusal(flannel, await healthyCluster(cilium))).toContain('spec.networking.cni: cilium to flannel');
  });

  it('a cluster with nodes that joined by hand', () => {
    const [node] = healthy.kube?.nodes ?? [];
    const kube = healthy.kube ?? expect.fail('answers');
    const guest = { ...(node ?? expect.fail('a node')), name: 'guest', address: '10.88.0.77' };
    expect(refusal(cilium, { ...healthy, kube: { ...kube, nodes: [...kube.nodes, guest] } })).toContain('guest');
  });
});
