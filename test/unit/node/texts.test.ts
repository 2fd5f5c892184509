// Names, labels and taints that YAML 1.1 takes for booleans and numbers reach Kubernetes as texts.
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { addonObjects } from '../../../src/node/addons/index.ts';
import { toYaml } from '../../../src/node/object.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { everyFile, makeFacts } from './helpers.ts';

const TRAPS = ['on', 'no', 'y', '1e3', '0x1f', '0b11', '0o17', '007', '12'];
const labels = [...TRAPS, 'Yes', '1.30', '1_000', '2026-12-20', ''].map((text, index) => `label${index}: "${text}"`);
const machines = TRAPS.map((name, index) => {
  const role = index < 3 ? 'control-plane' : 'worker';
  const taints = `taints: [{ key: "${name}", value: "${name}", effect: NoSchedule }]`;
  return `    - { name: "${name}", role: ${role}, zone: "${name}", local: {}, labels: { ${labels.join(', ')} }, ${taints} }`;
});
const { spec } = parseSpec(`apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: "off" }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: 192.0.2.10
  monitoring: { enabled: true }
  machines:
${machines.join('\n')}
`);

/** Reads a text, and the texts in it that are YAML too, as both versions do. */
function expectSameMeaning(text: string): void {
  const value: unknown = parse(text, { version: '1.2' });
  expect(parse(text, { version: '1.1' })).toEqual(value);
  JSON.stringify(value, (_, inner: unknown) => {
    if (typeof inner === 'string' && /^apiVersion: /m.test(inner)) expectSameMeaning(inner);
    return inner;
  });
}

describe('strings that look like booleans or numbers', () => {
  it.each(spec.machines.map((machine) => [machine.name, machine] as const))(
    'stay strings in the files of machine %s',
    (name, machine) => {
      const files = everyFile(spec, machine, makeFacts()).filter(({ path }) => path.endsWith('.yaml'));
      for (const { content } of files) expectSameMeaning(String(content));
      const kubelet = files.find(({ path }) => path === '/var/lib/kubelet/config.yaml');
      expect(String(kubelet?.content)).toContain(`value: "${name}"`);
    },
  );

  it('stay strings in objects, and in the cluster.yaml that control planes keep', () => {
    for (const object of addonObjects(spec, { caCertificate: 'CA' })) expectSameMeaning(toYaml(object));
    expectSameMeaning(clusterFileText(spec));
    expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  });
});
