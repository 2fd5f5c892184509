// The story of docs/guides/one-to-three.md: an expired v1.32 cluster on three hosts becomes highly available on them.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import { start } from '../support/cli.ts';
import type { Writer } from '../support/clients/creating-client.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { until } from '../support/wait.ts';
import { save } from './support/backups.ts';
import { dnsNodes, planned } from './support/clients.ts';
import { OLD_ETCD } from './support/old-etcd.ts';
import { useShape } from './support/owned-cluster.ts';
import { OLD_VERSIONS, VERSIONS } from './support/software.ts';

const PREFIX = '10.167.0';
const ENDPOINT = `${PREFIX}.10:8443`;
const { 32: FIRST, 33: BETWEEN, 34: LAST } = OLD_VERSIONS;
/** kubeadm v1.33 installs an etcd from which etcd's guide allows no upgrade to 3.6. */
const ETCD_PATCH = '3.5.37';
const ETCD_IMAGE = `registry.k8s.io/etcd:${ETCD_PATCH}-0`;
const UPGRADE = ['upgrade', '--to', LAST, '--yes'];

/** A pod whose volume is a directory of w1. */
function notes(): string {
  const labels = { app: 'notes' };
  const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'own' };
  const onW1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
  const volume = { local: { path: '/srv/notes' }, nodeAffinity: { required: { nodeSelectorTerms: [onW1] } } };
  const pod = {
    containers: [
      {
        name: 'notes',
        image: imageReference('pause', VERSIONS[1]),
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      },
    ],
  };
  const set = {
    serviceName: 'notes',
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
    volumeClaimTemplates: [
      { metadata: { name: 'data' }, spec: { ...storage, resources: { requests: { storage: '1Mi' } } } },
    ],
  };
  const metadata = { name: 'notes' };
  const items = [
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata,
      spec: { ...storage, ...volume, capacity: { storage: '1Mi' } },
    },
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec: set },
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

describe('L: one control plane and two workers, at v1.32', () => {
  const cluster = useShape('L', 'old', PREFIX, { version: FIRST, later: [BETWEEN, LAST] });
  const { hosts, kubectl } = cluster;
  const asPod = (command: string) =>
    hosts.run('w1', `for p in $(pgrep -x pause); do if cd /proc/$p/root/data 2> /dev/null; then ${command}; fi; done`);
  const podId = () => kubectl('get pod notes-0 -o jsonpath={.metadata.uid}');
  const etcd = async () => /Version: (\S+)/.exec(await hosts.run('cp1', '/proc/$(pgrep -x etcd)/exe --version'))?.[1];
  const manifest = () => hosts.run('cp1', 'cat /etc/kubernetes/manifests/etcd.yaml');
  const kubelets = async () => (await kubectl("get nodes -o jsonpath='{..kubeletVersion}'")).split(' ');
  let writer: Writer | undefined;

  it('is adopted and revived when its certificates have expired', async () => {
    await hosts.run('w1', 'mkdir -p /srv/notes');
    await kubectl('apply -f -', 'cp1', notes());
    await kubectl('rollout status statefulset/notes --timeout=600s');
    await asPod('echo kept > note');
    await hosts.asOwner('cp1', ['expire']);
    await until('the API is refused', () =>
      kubectl('get nodes').then(
        () => undefined,
        () => true,
      ),
    );
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    await cluster.run('certs', 'renew', '--yes');
    expect((await cluster.adopt('--yes', '--force')).exitCode).toBe(0);
    expect(readFileSync(cluster.file, 'utf8')).toMatch(/name: w1[\s\S]*name: w2/);
  });

  it('has a backup that etcd 3.5 and its own API server open', async () => {
    expect(await cluster.run('backup', 'rehearse', await save(cluster))).toContain(FIRST);
  });

  it('starts its climb with v1.33, where the operator is killed', async () => {
    writer = cluster.write();
    const place = { phase: 'kubeadm-upgrade-workers', steps: 1 };
    const { signal, output } = await interrupt([...UPGRADE, '-f', cluster.file], place, 'SIGKILL', cluster.env);
    expect(signal, output.slice(-4000)).toBe('SIGKILL');
    expect([(await kubelets())[0], await etcd()]).toEqual([BETWEEN, OLD_ETCD]);
  });

  it('climbs on, and rolls back an etcd that does not start, also after a kill and without the API', async () => {
    const tag = (from: string, to: string) => hosts.run('cp1', `ctr -n k8s.io images tag --force ${from} ${to}`);
    const before = await manifest();
    await tag(ETCD_IMAGE, `${ETCD_IMAGE}-kept`);
    await tag(imageReference('pause', VERSIONS[0]), ETCD_IMAGE);
    try {
      const first = start([...UPGRADE, '-f', cluster.file], cluster.env);
      const isGone = async () => (await hosts.run('cp1', 'pgrep -x etcd || true')) === '';
      await until('etcd has stopped', async () => first.nodeChildProcess.exitCode ?? (await isGone()));
      first.kill('SIGKILL');
      const { signal, all } = await first;
      expect(signal, all).toBe('SIGKILL');
      expect((await cluster.attempt(...UPGRADE)).stderr).toContain(`cp1 was rolled back to etcd ${OLD_ETCD}\n`);
    } finally {
      await tag(`${ETCD_IMAGE}-kept`, ETCD_IMAGE);
    }
    expect([await etcd(), await manifest()]).toEqual([OLD_ETCD, before]);
    expect(await kubelets()).toEqual([BETWEEN, BETWEEN, BETWEEN]);
  });

  it("fails a rehearsal with a gate in a kubelet's file that v1.34 has dropped", async () => {
    const edit = (script: string) => hosts.run('w1', `sed -i '${script}' /var/lib/kubelet/config.yaml`);
    await edit('/^featureGates:/a\\  DevicePluginCDIDevices: true');
    const { exitCode, stdout } = await cluster.attempt('upgrade', '--to', LAST, '--rehearse');
    await edit('/DevicePluginCDIDevices/d');
    expect(exitCode).toBe(8);
    expect(stdout).toMatch(/configuration +kubelet: [^;]*unrecognized feature gate: DevicePluginCDIDevices \(w1\)\n/);
    expect(stdout).toContain(`etcd first changes to ${ETCD_PATCH}`);
    expect(stdout).not.toMatch(/not checked: (etcd|kube)/);
  });

  it('reaches v1.34, and etcd 3.6 through the patch release, and leaves kube-proxy off', async () => {
    const { apiVersion, kind, spec } = JSON.parse(await kubectl('-n kube-system get daemonset kube-proxy -o json'));
    const labels = { app: 'own-proxy' };
    const own = { selector: { matchLabels: labels }, template: { ...spec.template, metadata: { labels } } };
    const replacement = { apiVersion, kind, metadata: { name: 'own-proxy' }, spec: own };
    const off = { spec: { template: { spec: { nodeSelector: { 'non-calico': 'true' } } } } };
    await kubectl('-n kube-system patch daemonset kube-proxy -p "$(cat)"', 'cp1', JSON.stringify(off));
    await kubectl('-n kube-system create -f -', 'cp1', JSON.stringify(replacement));
    const seen = new Set([await etcd()]);
    const timer = setInterval(() => etcd().then(seen.add.bind(seen), () => {}), 2000);
    await cluster.run(...UPGRADE).finally(() => clearInterval(timer));
    writer?.mark('the upgrades of the only control plane');
    expect([...seen]).toEqual([OLD_ETCD, ETCD_PATCH, expect.stringMatching(/^3\.6\./)]);
    expect(await kubelets()).toEqual([LAST, LAST, LAST]);
    expect(await asPod('cat note')).toBe('kept\n');
    expect(await kubectl('-n kube-system get pods -l k8s-app=kube-proxy -o name')).toBe('');
    expect(await kubectl('-n kube-system get configmap kubeadm-config -o yaml')).not.toContain('imageTag');
    expect(await planned(cluster)).toBe(0);
    // The move to the endpoint needs a kube-proxy that runs.
    const on = { spec: { template: { spec: { nodeSelector: { 'non-calico': null } } } } };
    await kubectl('-n kube-system delete --cascade=foreground daemonset own-proxy');
    await kubectl('-n kube-system patch daemonset kube-proxy -p "$(cat)"', 'cp1', JSON.stringify(on));
    await kubectl('-n kube-system rollout status daemonset/kube-proxy --timeout=300s');
  });

  it('makes its workers control planes, whose pods keep running', async () => {
    const before = await podId();
    cluster.edit((document) => {
      document.setIn(['spec', 'controlPlaneEndpoint'], ENDPOINT);
      for (const index of [1, 2]) document.setIn(['spec', 'machines', index, 'role'], 'control-plane');
    });
    expect((await cluster.attempt('up', '--yes')).stderr).toContain('allowSchedulingOnControlPlanes: true');
    cluster.edit((document) => document.setIn(['spec', 'allowSchedulingOnControlPlanes'], true));
    await cluster.run('up', '--yes');
    writer?.mark('the promotions');
    writer?.use(ENDPOINT);
    expect(await kubectl('get nodes -l node-role.kubernetes.io/control-plane -o name')).toBe(
      'node/cp1\nnode/w1\nnode/w2\n',
    );
    expect(await kubectl("get nodes -o jsonpath='{..taints}'")).toBe('');
    expect([await podId(), await asPod('cat note')]).toEqual([before, 'kept\n']);
    expect((await dnsNodes(cluster)).size).toBe(2);
    expect(await planned(cluster)).toBe(0);
  });

  it('serves the API and DNS when the first machine loses power', async () => {
    await hosts.kill('cp1');
    const atEndpoint = (args: string) =>
      hosts.run('w1', `kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://${ENDPOINT} ${args}`);
    await until('the API takes a write', () => atEndpoint('label namespace default cp1=off --overwrite'));
    const query = String.raw`\0\1\1\0\0\1\0\0\0\0\0\0\12kubernetes\7default\3svc\7cluster\5local\0\0\1\0\1`;
    const lookUp = `printf '${query}' | socat -t2 - UDP:10.96.0.10:53 | tail -c4 | od -An -tu1 | xargs`;
    await until('DNS answers', async () => (await hosts.run('w2', lookUp)) === '10 96 0 1\n');
    writer?.mark('the power cut');
    expect((await writer?.stop())?.lost).toEqual([]);
    expect(await asPod('cat note')).toBe('kept\n');
  });
});
