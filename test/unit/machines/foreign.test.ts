import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import { withoutForeignFacts } from '../../../src/machines/foreign.ts';
import { BINARIES_STAMP } from '../../../src/node/facts/facts.ts';
import { CLUSTER_PATH } from '../../../src/node/paths.ts';
import { renderScript } from '../../../src/node/scripts/script.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

describe("another cluster's data on a host", () => {
  const root = useDirectory();

  /** What the script finds where only `paths` exist. Processes of this host do not count. */
  async function find(...paths: string[]): Promise<readonly string[]> {
    for (const path of paths) {
      mkdirSync(join(root, dirname(path)), { recursive: true });
      writeFileSync(join(root, path), '');
    }
    const moved = renderScript('. lib/foreign.sh\n').replace(/(^|[\s"=])\/(etc|var|usr|proc)\//gm, `$1${root}/$2/`);
    const { stdout } = await runCommand(silentContext(), ['sh', '-c', `${moved}foreign`]);
    return stdout.split('\n').flatMap((line) => (line === '' ? [] : [line.replace(root, '').replaceAll('\t', ' ')]));
  }

  it.each([
    ['/var/lib/rancher/k3s/server/token', 'foreign k3s /var/lib/rancher/k3s'],
    ['/etc/rancher/rke2/config.yaml', 'foreign RKE2 /etc/rancher/rke2'],
    ['/var/lib/k0s/pki/ca.crt', 'foreign k0s /var/lib/k0s'],
    ['/var/snap/microk8s/current/args', 'foreign MicroK8s /var/snap/microk8s/current'],
    ['/etc/kubernetes/kubelet.conf', 'foreign Kubernetes /etc/kubernetes/kubelet.conf'],
    ['/etc/kubernetes/manifests/etcd.yaml', 'foreign Kubernetes /etc/kubernetes/manifests/etcd.yaml'],
    ['/var/lib/etcd/member/wal/0.wal', 'foreign etcd /var/lib/etcd/member'],
    ['/var/lib/etcd/default/member/snap/db', 'foreign etcd /var/lib/etcd/default/member'],
  ])('is seen by %s', async (path, line) => {
    expect(await find(path)).toEqual([line]);
  });

  it('is not reported where there are only binaries or a kubeconfig', async () => {
    expect(await find('/usr/bin/kubelet', '/etc/kubernetes/admin.conf', '/var/lib/etcd/.keep')).toEqual([]);
  });

  it.each([CLUSTER_PATH, BINARIES_STAMP])('is not reported next to the marker %s', async (mark) => {
    expect(await find('/etc/kubernetes/kubelet.conf', '/var/lib/etcd/member/wal/0.wal', mark)).toEqual([]);
  });

  it('is not taken for a part of this cluster', async () => {
    const { facts } = (await healthyCluster(makeSpec())).machines.cp1 ?? expect.fail('is there');
    const bare = withoutForeignFacts(facts ?? expect.fail('has facts'));
    expect(bare).toMatchObject({
      files: {},
      certificates: {},
      hasEtcdData: false,
      running: [],
      packages: facts?.packages,
    });
    expect(Object.keys(bare.units)).not.toContain('kubelet.service');
    expect(bare.addresses).toEqual(facts?.addresses);
  });
});
