// What is planned and refused, from what is observed.
import { describe, expect, it } from 'vitest';
import { refuseEndpointChange } from '../../../../src/change/endpoint/guard.ts';
import { withEndpoint } from '../../../../src/change/endpoint/kubeadm-config.ts';
import { finishEndpoint, MOVE_TO_ENDPOINT, serveEndpoint } from '../../../../src/change/endpoint/phases.ts';
import { beforeRetiring } from '../../../../src/change/endpoint/retire.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { machineOf } from '../../node/helpers.ts';
import { apiUser, clusterFile, FIRST, observedAs, type Scene } from './scene.ts';

const [VIP, OLD] = ['10.0.0.10:8443', '10.0.0.9:8443'];
const ENDPOINT = `controlPlaneEndpoint: ${VIP}`;
const EXTERNAL = 'loadBalancer: { type: external }';
const ALL = ['cp1', 'cp2', 'cp3', 'w1'];
const DONE: Scene = { joined: ALL, recorded: VIP, clients: VIP, sans: ['10.0.0.10'] };
const HELM = { manager: 'Helm release kube-system/cilium' };

const specWith = (...lines: string[]) => parseSpec(clusterFile({ lines })).spec;

async function steps(scene: Scene, ...lines: string[]) {
  const [spec, observed] = [specWith(...lines), await observedAs(scene)];
  refuseEndpointChange(spec, observed);
  return [serveEndpoint, ...MOVE_TO_ENDPOINT, finishEndpoint].flatMap((phase) => phase.plan(spec, observed));
}

const ids = async (scene: Scene, ...lines: string[]) => (await steps(scene, ...lines)).map(({ id }) => id);
const titles = async (scene: Scene, ...lines: string[]) => (await steps(scene, ...lines)).map(({ title }) => title);

describe('the plan', () => {
  it('serves and proves the endpoint before a client moves, and records it last', async () => {
    expect(await ids({}, ENDPOINT)).toEqual([
      ...['free-address', 'cp1/certificate', 'cp1/load-balancer', 'proof'],
      ...['ConfigMap/kube-system/cluster-info', 'ConfigMap/kube-system/kube-proxy', 'cp1/admin.conf', 'w1/kubelet'],
      ...['kubeadm-config', 'mark-dns', 'cp2/load-balancer', 'cp3/load-balancer', 'spread-dns'],
    ]);
  });

  it('is empty without an endpoint, and once everything has it', async () => {
    expect(await ids({ joined: ALL })).toEqual([]);
    expect(await ids(DONE, ENDPOINT, EXTERNAL)).toEqual([]);
  });

  it("completes a half converted cluster, and points a control plane's kubelet to its own API server", async () => {
    expect(await titles({ ...DONE, kubelets: { cp2: FIRST, w1: 'cp1:6443' } }, ENDPOINT, EXTERNAL)).toEqual([
      `check that every node reaches the API at ${VIP}`,
      'point /etc/kubernetes/kubelet.conf to https://10.0.0.12:6443, restart kubelet',
      `point /etc/kubernetes/kubelet.conf to https://${VIP}, restart kubelet`,
    ]);
  });

  it.each(['127.0.0.1:6443', 'internal.example.test:6443'])("leaves a kubelet at the owner's %s", async (address) => {
    expect(await ids({ ...DONE, kubelets: { w1: address } }, ENDPOINT, EXTERNAL)).toEqual([]);
  });

  it('finishes steps that were killed after they had written', async () => {
    const users = [apiUser('kube-proxy', VIP, { moving: { from: FIRST, since: '2026-01-01T00:00:00Z' } })];
    const pending = { w1: { kubelet: `https://${FIRST}` }, cp1: { 'spread-dns': 'after the joins' } };
    expect(await ids({ ...DONE, users, pending }, ENDPOINT, EXTERNAL)).toEqual([
      'proof',
      'ConfigMap/kube-system/kube-proxy',
      'w1/kubelet',
      'spread-dns',
    ]);
  });

  it('changes Cilium, unless Helm would undo it', async () => {
    expect(await ids({ ...DONE, users: [apiUser('cilium', FIRST)] }, ENDPOINT, EXTERNAL)).toContain(
      'DaemonSet/kube-system/cilium',
    );
    expect(await ids({ ...DONE, users: [apiUser('cilium', FIRST, HELM)] }, ENDPOINT, EXTERNAL)).toEqual([]);
  });

  it('gives new control planes the names that were added to a certificate by hand', async () => {
    expect(await titles({ sans: ['api.example.test'] }, ENDPOINT)).toContain(
      `set controlPlaneEndpoint to ${VIP} and add api.example.test to certSANs in ConfigMap kube-system/kubeadm-config`,
    );
  });

  it("removes quorate's load balancer only once it serves nothing that is wanted", async () => {
    expect(await ids({ ...DONE, served: [VIP, OLD] }, ENDPOINT, EXTERNAL)).toEqual([]);
    expect(await ids({ served: [VIP], joined: ['cp1'] })).toEqual(
      expect.arrayContaining(['end', 'cp1/remove-balancer']),
    );
  });
});

describe('the refusal', () => {
  const AT_OLD: Scene = { joined: ALL, recorded: OLD, clients: OLD };
  const OURS: Scene = { ...AT_OLD, served: [OLD] };

  it.each<[string, Scene, string[], string]>([
    ['our old address', OURS, [], `"${OLD}"`],
    ["our old address, before the owner's", OURS, [EXTERNAL], `{ endpoint: "${OLD}", type: haproxy }`],
    ["the owner's old address, before ours", AT_OLD, [], `{ endpoint: "${OLD}", type: external }`],
    ["the owner's old address", AT_OLD, [EXTERNAL], `"${OLD}"`],
  ])('names an edit that works for %s', async (_what, scene, lines, entry) => {
    const edit = `previousEndpoints: [${entry}]`;
    await expect(ids(scene, ENDPOINT, ...lines)).rejects.toMatchObject({
      code: 'IMMUTABLE_CHANGE',
      hint: expect.stringContaining(edit),
    });
    expect(await ids(scene, ENDPOINT, ...lines, edit)).toContain('w1/kubelet');
  });

  it("keeps keepalived from taking the address of the owner's load balancer", async () => {
    await expect(ids(AT_OLD, ENDPOINT, `previousEndpoints: ["${OLD}"]`)).rejects.toThrow(
      'another load balancer serves it',
    );
  });

  it('does not let a cluster lose its endpoint', async () => {
    await expect(ids(OURS)).rejects.toMatchObject({ hint: expect.stringContaining(`controlPlaneEndpoint: ${OLD}`) });
    expect(await ids({ joined: ALL, recorded: 'localhost:6443', clients: 'localhost:6443' })).toEqual([]);
  });

  it('spares a restored backup whose objects have an ended endpoint', async () => {
    const restored = { ...DONE, recorded: OLD, users: [apiUser('kube-proxy', OLD)] };
    expect(await ids(restored, ENDPOINT, EXTERNAL)).toEqual([
      'proof',
      'ConfigMap/kube-system/kube-proxy',
      'kubeadm-config',
      'mark-dns',
      'spread-dns',
    ]);
  });

  it('keeps an address that kubelets use while the API is down', async () => {
    const { kube: _kube, ...down } = await observedAs(OURS);
    expect(() => refuseEndpointChange(specWith(ENDPOINT), down)).toThrow(`${OLD} is still used by`);
  });

  it('does not start while a control plane is unreachable', async () => {
    await expect(ids({ joined: ALL, unreachable: ['cp2'] }, ENDPOINT)).rejects.toMatchObject({
      code: 'MACHINE_UNREACHABLE',
    });
  });

  it.each<[Scene, string]>([
    [{ kubelets: { w1: OLD } }, 'still used by kubelet on w1'],
    [{ pending: { w1: { kubelet: `https://${OLD}` } } }, 'still used by kubelet on w1'],
    [{ users: [apiUser('cilium', OLD, HELM)] }, 'still used by DaemonSet kube-system/cilium'],
    [{ unreachable: ['w1'] }, 'w1 did not respond'],
  ])('keeps an address that may be in use: %j', async (scene, reason) => {
    await expect(ids({ ...DONE, served: [VIP, OLD], ...scene }, ENDPOINT)).rejects.toThrow(reason);
  });
});

describe('before the first machine is retired', () => {
  async function retiring(scene: Scene) {
    const spec = specWith(ENDPOINT);
    return beforeRetiring(spec, await observedAs({ ...DONE, served: [VIP], ...scene }), machineOf(spec, 'cp1'), 'lane');
  }

  it('its load balancer stops', async () => {
    expect((await retiring({})).map(({ id }) => id)).toEqual(['cp1/clients', 'cp1/remove-balancer']);
  });

  it("the owner is told Helm's values", async () => {
    await expect(retiring({ users: [apiUser('cilium', FIRST, HELM)] })).rejects.toMatchObject({
      code: 'ENDPOINT_IN_USE',
      hint: 'set k8sServiceHost=10.0.0.10,k8sServicePort=8443 in Helm release kube-system/cilium',
    });
  });

  it('nothing is refused if it is lost already', async () => {
    expect(await retiring({ clients: FIRST, unreachable: ['cp1'] })).toEqual([]);
  });
});

describe("kubeadm's configuration", () => {
  it.each([
    ['apiServer: {}\n', 'apiServer:\n  certSANs:\n  - a.test\n'],
    ['dns: {}\n', 'dns: {}\napiServer:\n  certSANs:\n  - a.test\n'],
    [
      'apiServer:\n  certSANs:\n  - b.test\n  extraArgs:\n  - name: x\n    value: "on"\n',
      'apiServer:\n  certSANs:\n  - b.test\n  - a.test\n  extraArgs:\n  - name: x\n    value: "on"\n',
    ],
  ])('keeps the rest of %j', (before, after) => {
    expect(withEndpoint(`controlPlaneEndpoint: old\n${before}`, VIP, ['a.test'])).toBe(
      `controlPlaneEndpoint: ${VIP}\n${after}`,
    );
  });
});
