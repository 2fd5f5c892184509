// quorate adopt and quorate release on clusters that the real kubeadm built.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { AdoptionReport } from '../../src/adopt/report.ts';
import { FAMILIES } from '../../src/core/error-codes.ts';
import { type CliResult, quorate } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { changedLines, useShape } from './support/owned-cluster.ts';
import { SHAPES } from './support/shapes.ts';
import { VERSIONS } from './support/software.ts';

const [NAME, PREFIX] = ['ado', '10.152.0'];
const KINDS = 'namespaces,configmaps,secrets,serviceaccounts,clusterroles,clusterrolebindings,deployments,daemonsets';

const reportOf = ({ stdout }: CliResult) => JSON.parse(stdout) as AdoptionReport;
const idsOf = (result: CliResult) => reportOf(result).findings.map(({ id }) => id);

describe('a single machine with etcd in /data/etcd', () => {
  const c = useShape('D', NAME, PREFIX);
  const state = async () => [...(await c.files()), ...(await c.kubectl(`get ${KINDS} -A -o name`)).split('\n')];
  let before: readonly string[] = [];
  let processes: readonly string[] = [];

  it('is only inspected until the owner agrees', async () => {
    [before, processes] = [await state(), await c.processes()];
    expect((await c.adopt('--dry-run')).exitCode).toBe(0);
    expect(existsSync(c.file)).toBe(false);
    expect((await c.adopt()).stderr).toContain('CONFIRMATION_NEEDED');
    expect(readFileSync(c.file, 'utf8')).toContain('allowSchedulingOnControlPlanes: true');
    expect(changedLines(before, await state())).toEqual([]);
  });

  it('is offered adoption before a wipe by a file that quorate would build from', async () => {
    const machines = [
      { name: 'cp1', role: 'control-plane', ssh: { host: `${PREFIX}.11`, keyPath: c.hosts.ssh.keyPath } },
    ];
    const spec = { kubernetesVersion: VERSIONS[0], controlPlaneEndpoint: `${PREFIX}.10`, machines };
    const file = `${c.file}.built`;
    writeFileSync(
      file,
      JSON.stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: NAME }, spec }),
    );
    expect((await quorate(['plan', '-f', file], { env: c.env })).stderr).toMatch(/quorate adopt.*--wipe-foreign/s);
  });

  it('gets only new files, and nothing restarts', async () => {
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    expect(changedLines(before, await state()).filter((line) => /^- (?!.*ld\.so\.cache)/.test(line))).toEqual([]);
    expect(await c.processes()).toEqual(processes);
    expect(
      await c.hosts.run('cp1', 'systemctl is-active quorate-backup.timer; command -v etcdctl || echo hidden'),
    ).toMatch(/^active\nhidden/);
  });

  it('needs no change after that', async () => {
    expect(JSON.parse((await c.adopt('--yes', '-o', 'json')).stdout)).toMatchObject({ adopted: true, changes: 0 });
    expect(JSON.parse(await c.run('plan', '-o', 'json'))).toMatchObject({ changes: 0 });
    await c.run('doctor');
    expect(await c.run('up', '--yes', '--timeout', '90s')).toContain('nothing to do');
  });

  it('is not destroyed, and not mistaken for another cluster', async () => {
    expect((await c.attempt('down', '--yes')).stderr).toContain('quorate release');
    expect((await c.attempt('up', '--yes', '--wipe-foreign', 'cp1', '--no-color')).stderr).toContain('ADOPTED_CLUSTER');
    const text = readFileSync(c.file, 'utf8');
    for (const other of [
      text.replace(/sha256:\w{64}/, `sha256:${'0'.repeat(64)}`),
      text.replace(/id: "?\w{8}/, 'id: aaaaaaaa'),
    ]) {
      writeFileSync(c.file, other.replace(/(id: aaaaaaaa[\w-]+)"/, '$1'));
      const { stderr } = await c.attempt('up', '--yes');
      writeFileSync(c.file, text);
      expect(stderr).toContain('FOREIGN_MACHINE');
    }
  });

  it('is left as it was by a release', async () => {
    const etcdctl = '/proc/$(pgrep -x etcd)/root/usr/local/bin/etcdctl --cacert ca.crt --cert peer.crt --key peer.key';
    const keys = () => c.hosts.run('cp1', `cd /etc/kubernetes/pki/etcd; ${etcdctl} get --prefix --keys-only /quorate/`);
    expect(await keys()).toContain('cp1');
    await c.run('release', '--yes');
    expect(await keys()).toBe('');
    expect(changedLines(before, await state())).toEqual([]);
    expect(await c.processes()).toEqual(processes);
    expect(await c.run('release', '--yes')).toContain('no reachable machine has anything of quorate');
  });

  it('is adopted when all of its certificates have expired', async () => {
    const id = await c.kubectl('get namespace kube-system -o jsonpath={.metadata.uid}');
    await c.hosts.asOwner('cp1', ['expire']);
    await until('the API is refused', () =>
      c.kubectl('get nodes').then(
        () => undefined,
        () => true,
      ),
    );
    rmSync(c.file, { force: true });
    const result = await c.adopt('--yes', '-o', 'json');
    expect(result.exitCode).toBe(0);
    expect(reportOf(result).id).toBe(id.trim());
    expect(idsOf(result)).toEqual(expect.arrayContaining(['api-unreadable', 'certificates-expired']));
  });
});

describe('a control plane and a worker', () => {
  const c = useShape('A', NAME, PREFIX);
  const become = (letter: string) => SHAPES[letter]?.build(c.hosts, VERSIONS[0]);

  it('is found through a control plane when the kubeconfig is rejected', async () => {
    const text = readFileSync(c.kubeconfig, 'utf8');
    writeFileSync(c.kubeconfig, text.replace(/client-certificate-data: .*\n.*client-key-data: .*/, 'token: expired'));
    const result = await c.adopt('--dry-run', '-o', 'json');
    writeFileSync(c.kubeconfig, text);
    expect(reportOf(result).machines.map(({ name, reached }) => [name, reached])).toEqual([
      ['cp1', true],
      ['w1', true],
    ]);
    expect(idsOf(result)).toEqual(expect.arrayContaining(['kubeconfig-unusable', 'no-endpoint', 'one-control-plane']));
  });

  it('keeps a node that the file omits, and is released in two runs while it is off', async () => {
    const before = await c.files();
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    const text = readFileSync(c.file, 'utf8');
    c.edit((document) => document.deleteIn(['spec', 'machines', 1]));
    expect(JSON.parse(await c.run('plan', '-o', 'json')).notes).toContainEqual(
      expect.objectContaining({ id: 'not-in-file' }),
    );
    writeFileSync(c.file, text);
    await c.hosts.run('w1', 'ip route add blackhole $(ip route show default | cut -d " " -f 3)/32');
    expect((await c.attempt('release', '--yes')).exitCode).toBe(FAMILIES.incomplete);
    await c.hosts.run('w1', 'ip route flush type blackhole');
    expect(await c.run('release', '--yes')).toContain('w1');
    expect(changedLines(before, await c.files())).toEqual([]);
  });

  it('has each fault named: a missing CA key, a copied manifest, Cilium with one address, no kubeadm-config', async () => {
    await become('J');
    await until(
      'Cilium has pods',
      async () => (await c.kubectl('-n kube-system get pods -o name')).includes('cilium') || undefined,
    );
    await c.kubectl('-n kube-system delete configmap kubeadm-config');
    await become('I');
    // The kubelet restarts the API server for the copy, some seconds later.
    const isReady = () => c.kubectl('get --raw /readyz').then(Boolean);
    await until(
      'the API server has stopped',
      () =>
        isReady().then(
          () => undefined,
          () => true,
        ),
      { deadlineMs: 30_000 },
    ).catch(() => {});
    await until('the API server is ready', isReady);
    await c.adopt('--dry-run');
    const result = await c.adopt('--dry-run', '-o', 'json');
    expect(idsOf(result)).toEqual(
      expect.arrayContaining(['ca-key-missing', 'stray-manifest', 'pinned-client', 'kubeadm-config-missing']),
    );
    expect(reportOf(result).abilities.find(({ what }) => what.includes('add and replace'))?.stoppedBy).toContain(
      'ca-key-missing',
    );
  });

  it('is declined once Cluster API manages it', async () => {
    await become('K');
    const { exitCode, stderr } = await c.adopt('--yes');
    expect(exitCode).toBe(FAMILIES.precondition);
    expect(stderr).toMatch(/Cluster API.*quorate assess/s);
  });
});

describe('a conversion that was begun by hand', () => {
  const c = useShape('F', NAME, PREFIX);

  it('has each leftover named', async () => {
    await c.adopt('--dry-run');
    const ids = idsOf(await c.adopt('--dry-run', '-o', 'json'));
    expect(ids).toEqual(
      expect.arrayContaining(['even-members', 'stale-cluster-info', 'stale-kube-proxy', 'stale-kubelet']),
    );
    expect(ids).not.toContain('no-endpoint');
  });

  it('keeps a voter that has no Node', async () => {
    await c.hosts.run('cp2', 'systemctl stop kubelet');
    await c.kubectl('delete node cp2');
    const result = await c.adopt('--yes', '-o', 'json');
    expect([result.exitCode, idsOf(result)]).toEqual([0, expect.arrayContaining(['member-without-node'])]);
    expect(await c.run('etcd', 'members', '-o', 'json')).toContain(`${PREFIX}.12`);
  });
});
