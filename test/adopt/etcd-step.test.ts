// kubeadm v1.33 installs an etcd from which etcd's guide allows no upgrade to 3.6.
import { describe, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import { start } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { planned } from './support/clients.ts';
import { OLD_ETCD } from './support/old-etcd.ts';
import { useShape } from './support/owned-cluster.ts';
import { OLD_VERSIONS, VERSIONS } from './support/software.ts';

const { 33: OLD, 34: NEW } = OLD_VERSIONS;
const PATCH = '3.5.37';
const IMAGE = `registry.k8s.io/etcd:${PATCH}-0`;
const UPGRADE = ['upgrade', '--to', NEW, '--yes'];

describe('A: one control plane and a worker, at v1.33', () => {
  const cluster = useShape('A', 'step', '10.183.0', { version: OLD, later: [NEW] });
  const { hosts, kubectl } = cluster;
  const etcd = async () => /Version: (\S+)/.exec(await hosts.run('cp1', '/proc/$(pgrep -x etcd)/exe --version'))?.[1];
  const manifest = () => hosts.run('cp1', 'cat /etc/kubernetes/manifests/etcd.yaml');

  it("fails a rehearsal with a gate in a kubelet's file that v1.34 has dropped", async () => {
    expect([(await cluster.adopt('--yes')).exitCode, await etcd()]).toEqual([0, OLD_ETCD]);
    const edit = (script: string) => hosts.run('w1', `sed -i '${script}' /var/lib/kubelet/config.yaml`);
    await edit('/^featureGates:/a\\  DevicePluginCDIDevices: true');
    const { exitCode, stdout } = await cluster.attempt('upgrade', '--to', NEW, '--rehearse');
    await edit('/DevicePluginCDIDevices/d');
    expect(exitCode).toBe(8);
    expect(stdout).toMatch(/configuration +kubelet: [^;]*unrecognized feature gate: DevicePluginCDIDevices \(w1\)\n/);
    expect(stdout).toContain(`etcd first changes to ${PATCH}`);
    expect(stdout).not.toMatch(/not checked: (etcd|kube)/);
  });

  it('rolls back an etcd that does not start, also after a kill and without the API', async () => {
    const tag = (from: string, to: string) => hosts.run('cp1', `ctr -n k8s.io images tag --force ${from} ${to}`);
    const before = await manifest();
    await tag(IMAGE, `${IMAGE}-kept`);
    await tag(imageReference('pause', VERSIONS[0]), IMAGE);
    try {
      const first = start([...UPGRADE, '-f', cluster.file], cluster.env);
      const isGone = async () => (await hosts.run('cp1', 'pgrep -x etcd || true')) === '';
      await until('etcd has stopped', async () => first.exitCode ?? (await isGone()));
      first.kill('SIGKILL');
      const { signal, all } = await first;
      expect(signal, all).toBe('SIGKILL');
      expect((await cluster.attempt(...UPGRADE)).stderr).toContain(`cp1 was rolled back to etcd ${OLD_ETCD}\n`);
    } finally {
      await tag(`${IMAGE}-kept`, IMAGE);
    }
    expect([await etcd(), await manifest()]).toEqual([OLD_ETCD, before]);
  });

  it('goes to 3.6 through the patch release, and leaves kube-proxy off', async () => {
    const { apiVersion, kind, spec } = JSON.parse(await kubectl('-n kube-system get daemonset kube-proxy -o json'));
    const labels = { app: 'own-proxy' };
    const own = { selector: { matchLabels: labels }, template: { ...spec.template, metadata: { labels } } };
    const replacement = { apiVersion, kind, metadata: { name: 'own-proxy' }, spec: own };
    const off = { spec: { template: { spec: { nodeSelector: { 'non-calico': 'true' } } } } };
    await kubectl('-n kube-system patch daemonset kube-proxy -p "$(cat)"', 'cp1', JSON.stringify(off));
    await kubectl('-n kube-system create -f -', 'cp1', JSON.stringify(replacement));
    const seen = new Set([await etcd()]);
    const timer = setInterval(() => etcd().then(seen.add.bind(seen), () => {}), 2000);
    const writer = cluster.write();
    await cluster.run(...UPGRADE).finally(() => clearInterval(timer));
    expect((await writer.stop()).lost).toEqual([]);
    expect([...seen]).toEqual([OLD_ETCD, PATCH, expect.stringMatching(/^3\.6\./)]);
    expect(await kubectl("get nodes -o jsonpath='{..kubeletVersion}'")).toBe(`${NEW} ${NEW}`);
    expect(await kubectl('-n kube-system get pods -l k8s-app=kube-proxy -o name')).toBe('');
    expect(await kubectl('-n kube-system get configmap kubeadm-config -o yaml')).not.toContain('imageTag');
    expect(await planned(cluster)).toBe(0);
  });
});
