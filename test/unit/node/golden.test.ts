// Every file and object as text. A change here is a change on users' machines: read the difference before accepting it.
import { describe, expect, it } from 'vitest';
import { parseAllDocuments, parse as parseYaml } from 'yaml';
import { addonObjects } from '../../../src/node/addons/index.ts';
import { toYaml } from '../../../src/node/object.ts';
import { isNode } from '../../../src/spec/types.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { asText, everyFile, machineOf, makeFacts, RESTRICTED_HOST } from './helpers.ts';
import { CA, fileDifferences, goldenGroups, objectDifferences, REFERENCE } from './reference-cluster.ts';

const GOLDEN = '../../golden/manifests';

const CLUSTERS = [
  { title: '3cp-2w', spec: REFERENCE, facts: makeFacts(), shown: ['cp3'] },
  {
    title: '1cp-restricted-host',
    shown: ['cp1'],
    spec: makeSpec({ controlPlanes: 1, workers: 0, driver: 'local' }),
    facts: makeFacts(RESTRICTED_HOST),
  },
  {
    title: '5cp-fast',
    shown: ['cp5', 'w1'],
    spec: makeSpec({ controlPlanes: 5, workers: 1, driver: 'ssh', overrides: { failover: 'fast' } }),
    facts: makeFacts(),
  },
  {
    title: '3cp-2lb-haproxy',
    shown: ['cp1', 'lb1'],
    spec: makeSpec({ workers: 0, loadBalancers: 2, driver: 'ssh' }),
    facts: makeFacts(),
  },
  {
    title: '3cp-2lb-nginx',
    shown: ['lb1'],
    spec: makeSpec({ workers: 0, loadBalancers: 2, driver: 'local', overrides: { loadBalancer: { type: 'nginx' } } }),
    facts: makeFacts(RESTRICTED_HOST),
  },
  {
    title: '3cp-nginx',
    shown: ['cp1'],
    spec: makeSpec({ workers: 0, driver: 'ssh', overrides: { loadBalancer: { type: 'nginx' } } }),
    facts: makeFacts(),
  },
  {
    title: '3cp-external',
    shown: ['cp1'],
    spec: makeSpec({ workers: 0, driver: 'ssh', overrides: { loadBalancer: { type: 'external' } } }),
    facts: makeFacts(),
  },
];

describe('the reference cluster', () => {
  const filesOf = (name: string) => everyFile(REFERENCE, machineOf(REFERENCE, name), makeFacts());

  it('has these files on cp1', async () => {
    await expect(asText(filesOf('cp1'))).toMatchFileSnapshot(`${GOLDEN}/3cp-2w/cp1.txt`);
  });

  it('differs from them on w1', async () => {
    await expect(fileDifferences('cp1', filesOf('w1'))).toMatchFileSnapshot(`${GOLDEN}/3cp-2w/w1.diff`);
  });

  it('has these objects', async () => {
    const text = Object.entries(goldenGroups(REFERENCE))
      .map(([group, stages]) => `# group ${group}\n${stages.flat().map(toYaml).join('---\n')}`)
      .join('---\n');
    await expect(text).toMatchFileSnapshot(`${GOLDEN}/3cp-2w/objects.yaml`);
  });
});

describe('objects that differ from the reference cluster', () => {
  const titles = ['1cp-restricted-host', '5cp-fast'];
  it.each(CLUSTERS.filter(({ title }) => titles.includes(title)))('are these in $title', async ({ title, spec }) => {
    await expect(objectDifferences(spec)).toMatchFileSnapshot(`${GOLDEN}/${title}/objects.diff`);
  });
});

describe.each(CLUSTERS)('$title', ({ title, spec, facts, shown }) => {
  const names = spec.machines.map(({ name }) => name);

  it.each(shown)('differs from the reference cluster in these files on %s', async (name) => {
    const text = fileDifferences(name, everyFile(spec, machineOf(spec, name), facts));
    await expect(text).toMatchFileSnapshot(`${GOLDEN}/${title}/${name}.diff`);
  });

  it('writes YAML that reads back as it was', () => {
    const objects = addonObjects(spec, { caCertificate: CA });
    const documents = parseAllDocuments(objects.map(toYaml).join('---\n'));
    expect(documents.map((document) => document.toJS())).toEqual(JSON.parse(JSON.stringify(objects)));
  });

  it('writes configuration that is valid YAML wherever it says yaml', () => {
    for (const name of names) {
      const files = everyFile(spec, machineOf(spec, name), facts).filter(({ path }) => path.endsWith('.yaml'));
      expect(files.length > 0).toBe(isNode(machineOf(spec, name)));
      for (const { content } of files) expect(parseYaml(String(content))).toBeTypeOf('object');
    }
  });
});
