// Settings of cluster.yaml in the files and objects of a cluster.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { etcdService } from '../../../../src/node/control-plane/etcd-service.ts';
import { staticPodDigests, staticPods } from '../../../../src/node/control-plane/static-pods.ts';
import { OWN_MOUNTS } from '../../../../src/spec/checks/components/volumes.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { migrateStoredFile } from '../../../../src/spec/stored-file.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { nodeInput } from '../../../helpers/system/files.ts';
import { everyFile, fileOf, filesOn, machineOf, makeFacts } from '../helpers.ts';
import { fileDifferences, objectDifferences } from '../reference-cluster.ts';

const TEXT = readFileSync(join(import.meta.dirname, '../../spec/fixtures/valid-settings.yaml'), 'utf8');
/** The reference cluster has none of the newer defaults. */
const SPEC = parseSpec(migrateStoredFile(TEXT)).spec;

const digestsOf = (spec: ClusterSpec) => staticPodDigests(nodeInput(spec, machineOf(spec, 'cp1'), makeFacts()));

/** Static pods that a change replaces. */
function replacedBy(change: Partial<ClusterSpec>): readonly string[] {
  const after = digestsOf({ ...SPEC, ...change });
  return Object.entries(digestsOf(SPEC)).flatMap(([name, digest]) => (after[name] === digest ? [] : [name]));
}

describe('settings of components', () => {
  it.each(['cp1', 'w1'])('are in the files of %s', async (name) => {
    const text = fileDifferences(name, everyFile(SPEC, machineOf(SPEC, name), makeFacts()));
    await expect(text).toMatchFileSnapshot(`../../../golden/manifests/settings/${name}.diff`);
  });

  it("are in kubeadm's records and in kube-proxy", async () => {
    await expect(objectDifferences(SPEC)).toMatchFileSnapshot('../../../golden/manifests/settings/objects.diff');
  });

  it('restart only what reads them', () => {
    const { apiServer, scheduler } = SPEC;
    expect(replacedBy({ apiServer: { ...apiServer, authentication: { jwt: [] } } })).toEqual([]);
    expect(replacedBy({ apiServer: { ...apiServer, auditPolicy: { rules: [{ level: 'None' }] } } })).toEqual([
      'kube-apiserver',
    ]);
    expect(replacedBy({ apiServer: { ...apiServer, admission: { plugins: [] } } })).toEqual(['kube-apiserver']);
    expect(replacedBy({ scheduler: { ...scheduler, configuration: {} } })).toEqual(['kube-scheduler']);
    expect(replacedBy({ kubelet: {}, kubeProxy: {} })).toEqual([]);
  });

  it('reach the etcd service, even with values that systemd would split or expand', () => {
    const spec = makeSpec({ driver: 'ssh' });
    const machine = { ...machineOf(spec, 'cp1'), name: 'etcd1', role: 'etcd' as const };
    const etcd = {
      ...spec.etcd,
      topology: 'external' as const,
      extraArgs: { 'log-format': 'a b%c$d"e', cors: ['x', 'y'] },
    };
    const unit = fileOf(
      filesOn({ ...spec, etcd, machines: [...spec.machines, machine] }, machine, etcdService),
      '/etc/systemd/system/etcd.service',
    );
    expect(unit).toContain('  "--log-format=a b%%c$$d\\"e" \\\n');
    expect(unit).toContain('  --cors=x,y \\\n');
  });

  it('cannot hide what a pod mounts itself', () => {
    const pods = {
      apiServer: 'kube-apiserver',
      controllerManager: 'kube-controller-manager',
      scheduler: 'kube-scheduler',
    };
    const bare = { ...SPEC, apiServer: undefined, scheduler: { configuration: {} } } as ClusterSpec;
    const files = filesOn(bare, machineOf(bare, 'cp1'), staticPods);
    for (const [section, pod] of Object.entries(pods)) {
      const { spec } = parse(fileOf(files, `/etc/kubernetes/manifests/${pod}.yaml`)) as {
        spec: { containers: { volumeMounts: { name: string; mountPath: string }[] }[] };
      };
      const mounts = (spec.containers[0]?.volumeMounts ?? []).map(({ name, mountPath }) => [name, mountPath]);
      expect(Object.fromEntries(mounts)).toEqual(OWN_MOUNTS[section as keyof typeof OWN_MOUNTS]);
    }
  });
});
