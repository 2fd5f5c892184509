import { describe, expect, it } from 'vitest';
import { addonGroups } from '../../../../../src/node/addons/index.ts';
import { firewallRules } from '../../../../../src/node/network/network.ts';
import type { KubeObject } from '../../../../../src/node/object.ts';
import { toYaml } from '../../../../../src/node/object.ts';
import type { CiliumSettings, ClusterSpec } from '../../../../../src/spec/types.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { everyFile, machineOf, makeFacts } from '../../helpers.ts';
import { fileDifferences } from '../../reference-cluster.ts';

const GOLDEN = '../../../../golden/manifests/3cp-2w-cilium';

function cluster(settings: Partial<CiliumSettings> = {}, overrides: Partial<ClusterSpec> = {}): ClusterSpec {
  return makeSpec({ driver: 'ssh', overrides: { networking: ciliumNetworking(settings), ...overrides } });
}

function networkObjects(spec: ClusterSpec): readonly KubeObject[] {
  return addonGroups(spec, { caCertificate: 'CERT' }).networking?.flat() ?? [];
}

function configOf(spec: ClusterSpec): Readonly<Record<string, string>> {
  const object = networkObjects(spec).find(({ metadata }) => metadata.name === 'cilium-config');
  return (object as unknown as { data: Record<string, string> }).data;
}

describe('a cluster with Cilium', () => {
  it('gets these objects', async () => {
    const objects = networkObjects(cluster()).filter(({ metadata }) => metadata.name.includes('cilium'));
    await expect(objects.map(toYaml).join('---\n')).toMatchFileSnapshot(`${GOLDEN}/objects.yaml`);
  });

  it('has files that differ from those with flannel only where the network matters', async () => {
    const files = everyFile(cluster(), machineOf(cluster(), 'w1'), makeFacts());
    await expect(fileDifferences('w1', files)).toMatchFileSnapshot(`${GOLDEN}/w1.diff`);
  });

  it('has no kube-proxy if Cilium replaces it', () => {
    const names = (spec: ClusterSpec) => networkObjects(spec).map(({ metadata }) => metadata.name);
    expect(names(cluster())).toContain('kube-proxy');
    const replaced = cluster({ kubeProxyReplacement: true });
    expect(names(replaced).filter((name) => name.includes('proxy'))).toEqual([]);
    expect(configOf(replaced)).toMatchObject({ 'kube-proxy-replacement': 'true', 'enable-bpf-masquerade': 'true' });
  });

  it('sends packets by routes, without VXLAN, if told so', () => {
    const config = configOf(cluster({ routing: 'native' }));
    expect(config).toMatchObject({ 'routing-mode': 'native', 'auto-direct-node-routes': 'true' });
    expect(config).not.toHaveProperty('tunnel-protocol');
  });

  it('replaces the pods when settings change, because they read them only when they start', () => {
    const mark = (spec: ClusterSpec) =>
      networkObjects(spec).flatMap((object) =>
        object.kind === 'DaemonSet' && object.metadata.name === 'cilium' ? [JSON.stringify(object)] : [],
      );
    expect(mark(cluster({ hubble: false }))).not.toEqual(mark(cluster()));
    expect(mark(cluster())).toEqual(mark(cluster()));
  });

  it('opens ports of metrics to machines and pods only with monitoring', () => {
    const ports = (spec: ClusterSpec) => /@machines tcp dport \{ (.*) \}/.exec(firewallRules(spec))?.[1]?.split(', ');
    expect(ports(cluster())).toContain('4240');
    expect(ports(cluster())).not.toContain('9962');
    const monitored = cluster({}, { monitoring: { enabled: true } });
    expect(ports(monitored)).toEqual(expect.arrayContaining(['4240', '9962', '9963', '9965']));
  });
});
