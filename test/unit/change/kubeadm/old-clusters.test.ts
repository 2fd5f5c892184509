import { describe, expect, it } from 'vitest';
import { documents } from '../../../../src/change/kubeadm/config.ts';
import { containerdObstacles, networkObstacles } from '../../../../src/change/kubeadm/join/check-peers.ts';
import { ownersPods } from '../../../../src/change/kubeadm/join/owners-pods.ts';
import { skippedPhases } from '../../../../src/change/kubeadm/join/run-join.ts';
import { runtimeWarnings } from '../../../../src/change/kubeadm/upgrade/checks.ts';
import { stopsOnTheWay } from '../../../../src/change/kubeadm/upgrade/upgrade-path.ts';
import { deadVoters } from '../../../../src/cluster/health/etcd/dead-voters.ts';
import type { Observed } from '../../../../src/cluster/observed.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import type { MachineSpec } from '../../../../src/spec/types.ts';
import { whyUnsupported } from '../../../../src/spec/versions/releases.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { kubeadmControlPlane } from '../../../support/hosts/layouts.ts';
import { makeFacts } from '../../node/helpers.ts';

const SPEC = makeSpec({ prefix: '10.0.0', overrides: { adopted: { id: 'id', ca: 'ca', level: 'manage' } } });

/** `nodes` have joined. */
function observe(facts: Record<string, Partial<MachineFacts>>, nodes: readonly string[]): Observed {
  const machines = Object.entries(facts).map(([name, one]) => [
    name,
    { name, state: 'running', facts: makeFacts(one) },
  ]);
  return {
    machines: Object.fromEntries(machines),
    kube: { nodes: nodes.map((name) => ({ name })) },
  } as unknown as Observed;
}

describe('the climb', () => {
  const offered = async () => ['v1.31.2', 'v1.31.14', 'v1.32.9', 'v1.33.1', 'v1.34.4'];

  it.each([
    ['v1.30.1', 'v1.30.1', ['v1.31.14', 'v1.32.9', 'v1.33.1']],
    // An interrupted run is finished with its own version.
    ['v1.30.1', 'v1.31.2', ['v1.31.2', 'v1.32.9', 'v1.33.1']],
    ['v1.33.1', 'v1.33.1', []],
  ])('from %s, with %s in the file', async (reached, inFile, stops) => {
    expect(await stopsOnTheWay({ reached, inFile, to: 'v1.34.4' }, offered)).toEqual(stops);
  });

  it('does not begin if a version on the way is missing', async () => {
    const way = { reached: 'v1.32.9', inFile: 'v1.32.9', to: 'v1.35.4' };
    await expect(stopsOnTheWay(way, offered)).rejects.toThrow('leads through v1.35');
  });

  it('is only for adopted clusters', () => {
    const supported = (version: string) => [true, false].map((is) => whyUnsupported(version, is) === undefined);
    expect(['v1.29.9', 'v1.30.0', 'v1.34.0'].flatMap(supported)).toEqual([false, false, true, false, true, true]);
  });

  it('names a containerd that is too old', () => {
    const node = (name: string, version: string) => ({
      metadata: { name },
      status: { nodeInfo: { containerRuntimeVersion: `containerd://${version}` } },
    });
    const nodes = [node('a', '1.6.20~ds1'), node('b', '2.0.6')] as never;
    expect(runtimeWarnings(nodes, 'v1.34.4')).toEqual([{ warning: expect.stringMatching(/: a \(1.6.20\)$/) }]);
  });
});

it('v1beta3 has flags as a map', () => {
  const extraArgs = [{ name: 'audit-log-path', value: '-' }];
  const text = (version: string) => documents({ apiVersion: `kubeadm.k8s.io/${version}`, apiServer: { extraArgs } });
  expect(text('v1beta3')).toMatch(/audit-log-path: /);
  expect(text('v1beta4')).toContain('name: audit-log-path');
});

it.each(['v1.30.3', 'v1.32.3', 'v1.34.3'])('kubeadm %s adds the member only when that is wanted', (version) => {
  expect(skippedPhases(['control-plane-join'], version)).toContain('control-plane-join/etcd');
  expect(skippedPhases(['etcd-join'], version)).toContain('control-plane-join/mark-control-plane');
  expect(skippedPhases(['etcd-join'], version)).not.toContain('control-plane-join');
});

describe('a new machine', () => {
  it('is refused in the management network, with its address in that of its peers', () => {
    const cp1 = {
      layout: kubeadmControlPlane(),
      networks: [{ cidr: '10.0.0.0/24' }, { cidr: '10.9.0.0/24' }],
    } as never;
    const observed = observe({ cp1, cp2: { addresses: ['10.9.0.12', '10.0.0.12'] } }, ['cp1']);
    const at = (address: string) => networkObstacles(SPEC, observed, { name: 'cp2', address } as MachineSpec);
    expect(at('10.9.0.12')).toMatchObject([{ hint: expect.stringContaining('address: 10.0.0.12') }]);
    expect(at('10.0.0.12')).toEqual([]);
  });

  it.each([
    ['1.7.27', 'SystemdCgroup = false', 'v1.34.4', 'set SystemdCgroup = true'],
    ['1.7.27', 'SystemdCgroup = true', 'v1.34.4', undefined],
    ['2.1.4', 'SystemdCgroup = false', 'v1.34.4', undefined],
    ['2.1.4', 'SystemdCgroup = false', 'v1.30.3', 'set SystemdCgroup = true'],
    ['1.7.27', 'disabled_plugins = ["cri"]', 'v1.34.4', 'remove cri'],
  ])('with containerd %s and %s at %s', (version, line, kubernetes, hint) => {
    const dump = `containerd containerd.io ${version} abc\n[plugins]\n${line}\n`;
    const hints = containerdObstacles('cp2', dump, 'systemd', kubernetes).map((one) => one.hint);
    expect(hints).toEqual(hint === undefined ? [] : [expect.stringContaining(hint)]);
  });

  it('gets the static pods that every control plane has', () => {
    const withPods = (...names: readonly string[]) => {
      const layout = kubeadmControlPlane();
      const more = Object.fromEntries(names.map((name) => [name, `/${name}.yaml`]));
      return { layout: { ...layout, staticPods: { ...layout.staticPods, ...more } } };
    };
    const observed = observe({ cp1: withPods('shipper', 'debug'), cp2: withPods('shipper') }, ['cp1', 'cp2']);
    expect(ownersPods(SPEC, observed)).toEqual({ all: ['shipper'], some: ['debug'] });
  });
});

it('a dead voter is removed, and the text says what etcd survives', () => {
  const voter = (name: string, isUp = true) => ({ name, address: '10.0.0.1', isUp, hasMachine: isUp });
  expect(deadVoters([voter('a'), voter('b'), voter('c'), voter('d', false)])).toMatchObject([
    { title: expect.stringContaining('survives no further failure'), command: 'quorate etcd member remove d' },
  ]);
});
