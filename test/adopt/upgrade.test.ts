// A minor upgrade through kubeadm and apt keeps everything that the owner has set.

import { describe, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { PlanReport } from '../../src/change/engine/plan.ts';
import { asList, definition, shop } from '../support/applications/application.ts';
import { start } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { useShape } from './support/owned-cluster.ts';
import { DOMAIN } from './support/shapes.ts';
import { VERSIONS } from './support/software.ts';

const [NEW, OLD] = VERSIONS;
const DROP_IN = '/etc/systemd/system/kubelet.service.d/90-test.conf';

describe('E: FQDNs, an endpoint in /etc/hosts, OIDC flags and patches', () => {
  const cluster = useShape('E', 'man', '10.154.0', { version: OLD });
  const { hosts, kubectl } = cluster;
  const kubelets = () => kubectl("get nodes -o jsonpath='{..kubeletVersion}'");
  const packages = (host: string) =>
    hosts.run(host, `dpkg-query -W -f '\${db:Status-Want} \${Version}\\n' kubeadm kubelet kubectl | uniq`);
  const corefile = () => kubectl("-n kube-system get configmap coredns -o jsonpath='{.data.Corefile}'");

  it('is refused until changes to the kubelet and CoreDNS are imported', async () => {
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    await hosts.run('w1', "echo 'maxPods: 77' >> /var/lib/kubelet/config.yaml");
    await kubectl('-n kube-system set resources deployment coredns --limits=memory=200Mi');
    // kubeadm takes a Corefile that differs only in arguments for its own, and resets it.
    const data = { Corefile: (await corefile()).replace('max_concurrent 1000', 'max_concurrent 999') };
    await kubectl('-n kube-system patch configmap coredns -p "$(cat)"', 'cp1', JSON.stringify({ data }));
    const { stderr } = await cluster.attempt('upgrade', '--to', NEW, '--yes');
    expect(stderr).toContain(`kubelet on w1${DOMAIN}: maxPods is 77`);
    expect(stderr).toContain('CoreDNS: resources.limits.memory is 200Mi');
    await cluster.run('import', 'kubeadm', '--yes');
  });

  it('gets a deleted namespace back, with its retained volume', async () => {
    const nodeSelectorTerms = [
      { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [`w1${DOMAIN}`] }] },
    ];
    const place = { local: { path: '/srv/db' }, nodeAffinity: { required: { nodeSelectorTerms } } };
    const spec = { ...place, storageClassName: 'kept', accessModes: ['ReadWriteOnce'], capacity: { storage: '1Mi' } };
    const volume = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'db' }, spec };
    const isReady = () => kubectl('-n shop rollout status statefulset/db --timeout=600s');
    await hosts.run('w1', 'mkdir -p /srv/db; echo old > /srv/db/note');
    await kubectl('apply -f -', 'cp1', asList(definition('orders', 'Order'), volume));
    await kubectl('wait crd/orders.example.test --for=condition=Established');
    await kubectl('apply -f -', 'cp1', asList(...shop({ image: imageReference('pause', OLD) })));
    await isReady();
    await cluster.run('backup', 'save');
    await kubectl('delete namespace shop');
    await cluster.run('backup', 'restore', 'latest', '-n', 'shop', '--yes');
    await isReady();
    expect(
      await hosts.run('w1', 'for p in $(pgrep -x pause); do cat /proc/$p/root/data/note 2> /dev/null || true; done'),
    ).toBe('old\n');
    await kubectl('delete namespace shop');
  });

  it('fails a rehearsal with a feature gate that the new API server has dropped', async () => {
    const edit = (script: string) =>
      hosts.run(
        'cp1',
        `cd /etc/kubernetes; sed '${script}' manifests/kube-apiserver.yaml > edited; mv edited manifests/kube-apiserver.yaml`,
      );
    const runs = (has: boolean) =>
      until('the API server has restarted', async () => {
        const line = await hosts.run('cp1', 'pgrep -ax kube-apiserver');
        return line.includes('BtreeWatchCache') === has && (await kubectl('get --raw /readyz')) === 'ok';
      });
    await edit('/^    - kube-apiserver$/a\\    - --feature-gates=BtreeWatchCache=true');
    await runs(true);
    const { exitCode, stdout } = await cluster.attempt('upgrade', '--to', NEW, '--rehearse');
    await edit('/BtreeWatchCache/d');
    await runs(false);
    expect([exitCode, stdout]).toEqual([8, expect.stringContaining('unrecognized feature gate: BtreeWatchCache')]);
    await cluster.run('upgrade', '--to', NEW, '--rehearse');
  });

  it('resumes after a kill, and rolls back a worker whose new kubelet fails', async () => {
    const unit = `[Service]\nRestartSec=1\nExecStartPre=/bin/sh -c 'kubelet --version | grep ${OLD}'\n`;
    await hosts.run('w1', `mkdir -p $(dirname ${DROP_IN}); cat > ${DROP_IN}`, unit);
    const writer = cluster.write();
    const args = ['upgrade', '--to', NEW, '--yes'];
    const first = start([...args, '-f', cluster.file], cluster.env);
    const kubeadm = "pgrep -f '[k]ubeadm upgrade apply' || true";
    await until(
      'kubeadm upgrades cp1',
      async () => first.nodeChildProcess.exitCode ?? ((await hosts.run('cp1', kubeadm)) || undefined),
    );
    first.kill('SIGKILL');
    const { signal, all } = await first;
    expect(signal, all).toBe('SIGKILL');
    expect((await cluster.attempt(...args)).stderr).toContain(`w1${DOMAIN} was rolled back\n`);
    expect((await writer.stop()).lost).toEqual([]);
    expect(await kubelets()).toBe(`${NEW} ${OLD}`);
    expect(await packages('w1')).toBe(`hold ${OLD.slice(1)}-1.1\n`);
  });

  it("finishes, and keeps the owner's settings", async () => {
    await hosts.run('w1', `rm -f ${DROP_IN}`);
    await cluster.run('upgrade', '--to', NEW, '--yes');
    expect(await kubelets()).toBe(`${NEW} ${NEW}`);
    for (const host of ['cp1', 'w1']) expect(await packages(host)).toBe(`hold ${NEW.slice(1)}-1.1\n`);
    const objects = await kubectl(
      "-n kube-system get pods -o jsonpath='{.items[*].metadata.annotations}{.items[*].spec.containers}'",
    );
    for (const kept of ['--oidc-client-id=kubernetes', 'example.test/patched', '200Mi'])
      expect(objects).toContain(kept);
    expect(objects).not.toContain(`:${OLD}`);
    expect(await kubectl('-n kube-system get configmap kubeadm-config -o yaml')).toContain(`kubernetesVersion: ${NEW}`);
    expect(await corefile()).toContain('max_concurrent 999');
    expect(await hosts.run('w1', 'cat /var/lib/kubelet/config.yaml')).toContain('maxPods: 77');
    expect(await kubectl("get nodes -o jsonpath='{..unschedulable}'")).toBe('');
    expect(await cluster.run('import', 'kubeadm')).toContain('kubeadm would write what runs');
    expect((JSON.parse(await cluster.run('plan', '-o', 'json')) as PlanReport).changes).toBe(0);
  });
});
