import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readContent } from '../../../src/charts/content.ts';
import { objectLines, valueLines } from '../../../src/charts/differences.ts';
import { parseObjects } from '../../../src/charts/objects.ts';
import { whyNotReady } from '../../../src/charts/ready.ts';
import { writeYaml } from '../../../src/core/formats/yaml.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { AddonEntry } from '../../../src/spec/settings/charts.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useFileDirectory } from '../../helpers/system/directory.ts';
import { VERSION } from '../../support/versions.ts';

const REMOTE = { name: 'shop', chart: 'shop', repository: 'https://charts.example.com', version: '1.2.3' };
const parse = (...addons: object[]) =>
  parseSpec(
    writeYaml({
      ...{ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'demo' } },
      spec: {
        ...{ kubernetesVersion: VERSION, controlPlaneEndpoint: '10.87.0.10:6443', addons },
        machines: [{ name: 'cp1', role: 'control-plane', local: {} }],
      },
    }),
  );

describe('spec.addons', () => {
  it.each([
    [{ ...REMOTE, version: undefined }, 'has no version'],
    [{ ...REMOTE, version: '^1.2.0' }, 'is not an exact chart version'],
    [{ ...REMOTE, chart: '--help' }, 'is neither a name in repository'],
    [{ ...REMOTE, repository: 'https://me:word@example.com' }, 'is not the URL of a chart repository'],
    [{ ...REMOTE, repository: undefined }, 'applies only to a chart from a repository'],
    [{ ...REMOTE, repository: undefined, chart: 'oci://ghcr.io/a/shop:1.2.3' }, 'its tag in version'],
    [{ ...REMOTE, manifests: ['a.yaml'] }, 'both a chart and manifests'],
    [{ ...REMOTE, podNetwork: true }, 'the cluster has flannel'],
    [{ name: 'shop' }, 'neither a chart nor manifests'],
    [{ name: 'shop', manifests: ['https://example.com/a.yaml'] }, 'paths, not URLs'],
    [{ name: 'shop', manifests: ['a.yaml'], values: {} }, 'applies only to a chart'],
  ])('refuses %j', (entry, message) => {
    expect(() => parse(entry)).toThrow(message);
  });

  it('refuses a name twice', () => {
    expect(() => parse(REMOTE, { ...REMOTE, namespace: 'other' })).toThrow('two entries');
  });

  it('has its values neither in warnings nor in the copy for control planes', () => {
    const { spec, warnings } = parse({ ...REMOTE, values: { word: 'open\u00a0sesame' } });
    const copy = clusterFileText(spec);
    expect(copy + JSON.stringify(warnings)).not.toContain('sesame');
    expect(parseSpec(copy).spec.addons).toEqual([{ ...REMOTE, valuesOmitted: true }]);
  });
});

const MAP = 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\n';
const top = useFileDirectory();

function read(entry: AddonEntry, files: Readonly<Record<string, string>>) {
  const directory = mkdtempSync(join(top, 'operator-'));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  return readContent(makeSpec({ overrides: { file: join(directory, 'cluster.yaml') } }), entry);
}

describe('the files of an entry', () => {
  const local = { name: 'shop', chart: 'shop', valuesFiles: ['v.yaml'], values: { a: { b: 1 } } };
  const files = { 'shop/Chart.yaml': 'name: shop', 'shop/templates/a.yaml': MAP, 'v.yaml': 'a: { b: 0, c: 2 }' };

  it('have one digest in every checkout, and another after any change that installs something', async () => {
    const { digest, values } = await read(local, files);
    expect(values).toEqual({ a: { b: 1, c: 2 } });
    expect((await read({ ...local, timeout: '1h', takeOver: true }, files)).digest).toBe(digest);
    const others = await Promise.all([
      read(local, { ...files, 'shop/templates/a.yaml': '' }),
      read(local, { ...files, 'v.yaml': '' }),
      read({ ...local, values: { a: { b: '1' } } }, files),
    ]);
    expect(new Set([digest, ...others.map((one) => one.digest)]).size).toBe(4);
  });

  it.each([
    [{ 'm/a.yaml': '# nothing\n' }, 'no objects'],
    [{ 'm/a.yaml': MAP, 'm/b.yml': MAP }, 'ConfigMap a twice'],
    [{ 'm/a.yaml': `${MAP}---\nkind: Secret` }, 'document 2 has no apiVersion'],
    [{ 'm/a.yaml': `${MAP}data: "hunter2` }, /a\.yaml: line 4 is not valid YAML \(missing char\)$/],
    [{ 'm/kustomization.yaml': '' }, 'kustomization'],
    [{}, 'there is no such file'],
  ])('are refused: %j', async (given, message) => {
    await expect(read({ name: 'm', manifests: ['m'] }, given)).rejects.toThrow(message);
  });

  it('are read as Kubernetes reads YAML', () => {
    const [object] = parseObjects(`kind: List\nitems:\n- { apiVersion: v1, kind: X, metadata: { name: a },
      spec: [0644, "0644", yes, "no", ., 2026-01-01, 12:30] }`);
    expect(object?.spec).toEqual([420, '0644', true, 'no', '.', '2026-01-01', '12:30']);
  });
});

describe('the differences in a plan', () => {
  it('name values and fields, and show only harmless content', () => {
    const version = (word: string, replicas: number) =>
      parseObjects(`{ apiVersion: apps/v1, kind: Deployment, metadata: { name: a }, spec: { replicas: ${replicas},
        template: { spec: { containers: [{ image: "a:${replicas}", env: [{ name: A, value: ${word} }] }] } } } }`);
    const dropped = parseObjects(`${MAP}---\n${MAP.replace('ConfigMap', 'PersistentVolumeClaim')}`);
    expect(objectLines([...version('old', 1), ...dropped], version('new', 2), 'shop')).toEqual([
      '~ Deployment a',
      '    ~ spec.replicas: 1 -> 2',
      '    ~ spec.template.spec.containers[0].image: a:1 -> a:2',
      '    ~ spec.template.spec.containers[0].env[0].value',
      '- ConfigMap a',
      '  PersistentVolumeClaim a is kept',
    ]);
    expect(valueLines({ a: 'x', b: 1, c: {} }, { a: 'y', c: {}, d: { e: 1 } })).toEqual([
      '~ values.a',
      '- values.b',
      '+ values.d.e',
    ]);
  });
});

describe('an object of manifests', () => {
  const rolled = { observedGeneration: 2, replicas: 2, updatedReplicas: 2, availableReplicas: 2 };
  it.each([
    ['apps/v1 Deployment', rolled, true],
    ['apps/v1 Deployment', { ...rolled, observedGeneration: 1 }, false],
    ['apps/v1 Deployment', { ...rolled, replicas: 3 }, false],
    ['apps/v1 StatefulSet', { ...rolled, updatedReplicas: 1 }, false],
    ['apps/v1 DaemonSet', { observedGeneration: 2, desiredNumberScheduled: 1, updatedNumberScheduled: 1 }, false],
    ['batch/v1 Job', {}, false],
    ['example.com/v1 Issuer', {}, true],
    ['example.com/v1 Issuer', { conditions: [{ type: 'Ready', status: 'False' }] }, false],
  ])('%s with %j is ready: %s', (type, status, isReady) => {
    const [apiVersion = '', kind = ''] = type.split(' ');
    const object = { metadata: { name: 'a', generation: 2 }, spec: { replicas: 2 }, status };
    expect(whyNotReady({ apiVersion, kind, name: 'a' }, object) === undefined).toBe(isReady);
  });
});
