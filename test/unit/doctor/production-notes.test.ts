import { expect, it } from 'vitest';
import { noteOf } from '../../../src/cluster/findings/views.ts';
import { productionNotes } from '../../../src/doctor/production-notes.ts';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';

const FILE = renderClusterYaml({ driver: 'ssh' });
const notes = (text: string) => productionNotes(parseSpec(text, 'cluster.yaml').spec).map(noteOf);
const ids = (text: string) => notes(text).map(({ id }) => id);

it('the file of init has notes, which their settings end', () => {
  expect(ids(FILE)).toEqual(['backups-not-copied', 'not-monitored']);
  const s3 = '{ endpoint: "https://s3.example.com", bucket: backups, credentialsFile: ~/.aws/credentials }';
  const edited = `${FILE}  etcd: { snapshots: { s3: ${s3} } }\n  monitoring:\n    enabled: true\n`;
  expect(ids(edited)).toEqual(['alerts-not-sent']);
  expect(ids(`${edited}    alertmanagerConfig: ~/alertmanager.yml\n`)).toEqual([]);
});

it('a local cluster has none', () => {
  expect(ids(renderClusterYaml())).toEqual([]);
});

it('another directory may be on another host', () => {
  expect(notes(`${FILE}  etcd: { snapshots: { directory: /mnt/nas } }\n`)[0]?.text).toContain(
    'unless /mnt/nas is a network',
  );
});

it.each([
  ['kube-prometheus-stack', false],
  ['prometheus-adapter', true],
])('chart %s leaves the cluster unmonitored: %s', (chart, expected) => {
  const addons = `  addons: [{ name: a, chart: "oci://example.com/charts/${chart}", version: 1.0.0 }]\n`;
  expect(ids(FILE + addons).includes('not-monitored')).toBe(expected);
});

it.each([
  ['192.0.3.12', 'with cp2, which would be 192.0.2.0/23'],
  ['198.51.100.12', 'with cp2, but the addresses are unrelated'],
])('a control plane at %s puts the virtual IP in doubt', (address, text) => {
  const file = FILE.replaceAll('192.0.2.12', address);
  expect(notes(file)[0]?.text).toContain(text);
  expect(ids(`${file}  loadBalancer: { type: external }\n`)).not.toContain('virtual-ip-network');
  expect(ids(FILE.replaceAll('192.0.2.21', address))).not.toContain('virtual-ip-network');
});
