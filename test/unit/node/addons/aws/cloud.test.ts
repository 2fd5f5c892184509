// Clusters in a cloud: what kubelets are told, and the controllers of AWS.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../../../src/core/errors.ts';
import { awsObjects } from '../../../../../src/node/addons/aws/index.ts';
import { addonGroups } from '../../../../../src/node/addons/index.ts';
import { toYaml } from '../../../../../src/node/object.ts';
import { parseSpec } from '../../../../../src/spec/load.ts';
import type { CloudSpec, ClusterSpec } from '../../../../../src/spec/types.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { everyFile, fileOf, machineOf, makeFacts } from '../../helpers.ts';

const FILE = readFileSync(join(import.meta.dirname, '../../../spec/fixtures/valid-aws.yaml'), 'utf8');

function specIn(cloud?: CloudSpec): ClusterSpec {
  const machines = makeSpec().machines.map((machine) => ({ ...machine, providerID: `aws:///a/i-${machine.name}` }));
  return makeSpec({ driver: 'ssh', overrides: { machines, ...(cloud ? { cloud } : {}) } });
}

describe('a kubelet', () => {
  it.each<[string, CloudSpec | undefined, boolean, boolean]>([
    ['no cloud', undefined, false, false],
    ['AWS', { provider: 'aws' }, true, false],
    ['another cloud', { provider: 'external' }, true, true],
  ])('with %s registers as it has to', (_what, cloud, hasId, isExternal) => {
    const spec = specIn(cloud);
    const files = everyFile(spec, machineOf(spec, 'w1'), makeFacts());
    expect(fileOf(files, '/var/lib/kubelet/config.yaml').includes('providerID: aws:///a/i-w1')).toBe(hasId);
    expect(fileOf(files, '/var/lib/kubelet/kubeadm-flags.env').includes('--cloud-provider=external')).toBe(isExternal);
  });

  it('allows DNS pods before an external cloud controller has initialized the node', () => {
    const tolerates = (cloud?: CloudSpec) =>
      toYaml(addonGroups(specIn(cloud), { caCertificate: '' }).dns).includes(
        'cloudprovider.kubernetes.io/uninitialized',
      );
    expect([tolerates({ provider: 'external' }), tolerates({ provider: 'aws' }), tolerates()]).toEqual([
      true,
      false,
      false,
    ]);
  });
});

describe('the controllers of AWS', () => {
  it('match the golden file', async () => {
    const text = awsObjects(specIn({ provider: 'aws' }))
      .map(toYaml)
      .join('---\n');
    await expect(text).toMatchFileSnapshot('../../../../golden/manifests/aws/objects.yaml');
  });

  it('are only in clusters that ask for them, and volumes can be left out', () => {
    const namesOf = (cloud?: CloudSpec) =>
      (addonGroups(specIn(cloud), { caCertificate: '' }).cloud ?? [])
        .flat()
        .map(({ kind, metadata }) => `${kind} ${metadata.name}`);
    expect(namesOf()).toEqual([]);
    expect(namesOf({ provider: 'external' })).toEqual([]);
    expect(namesOf({ provider: 'aws' })).toContain('StorageClass ebs');
    expect(namesOf({ provider: 'aws', volumes: false })).not.toContain('StorageClass ebs');
  });

  it.each([
    ['a node without an ID', /\n +providerID: \S+1$/m, '', 'worker1 has none'],
    [
      'an ID of another cloud',
      'aws:///eu-central-1b/i-0123456789abcdef1',
      'hcloud://1',
      'not the ID of an AWS instance',
    ],
    ['another zone', 'zone: eu-central-1b', 'zone: b', 'the instance of worker1 is in eu-central-1b'],
    ['an option of AWS elsewhere', 'provider: aws', 'provider: external', 'cloud.volumes has no effect'],
  ])('are refused with %s', (_what, pattern, by, message) => {
    const text = FILE.replace(pattern, by);
    expect(text).not.toBe(FILE);
    const refused = () => parseSpec(text);
    expect(refused).toThrowError(QuorateError);
    expect(refused).toThrowError(message);
  });
});
