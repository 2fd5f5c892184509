// The memory limits of the control plane, from cluster.yaml to manifests and plans.
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { QuorateError } from '../../../../src/core/errors.ts';
import { defaultMemoryLimit, goMemoryLimit, MEMORY_LIMITS } from '../../../../src/node/control-plane/memory-limits.ts';
import { staticPods } from '../../../../src/node/control-plane/static-pods.ts';
import { MANIFESTS_DIR } from '../../../../src/node/paths.ts';
import { unrenderedSettings } from '../../../../src/rke2/unrendered-settings.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { SpecProblem } from '../../../../src/spec/problem.ts';
import { parseQuantity } from '../../../../src/spec/upstream/kinds.ts';
import { page, section } from '../../../helpers/manual/pages.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { ledBy, planned } from '../../change/up/scenario.ts';
import { fileOf, filesOn, machineOf } from '../helpers.ts';

const GIB = 1024 ** 3;
const COMPONENTS = Object.keys(MEMORY_LIMITS) as (keyof typeof MEMORY_LIMITS)[];

const fileWith = (settings: string, machines = '') => `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: demo }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: 10.88.0.10
  ${settings}
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: cp2, role: control-plane, local: {} }
    - { name: cp3, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
${machines}`;
const specWith = (settings: string) => parseSpec(fileWith(settings)).spec;

function manifestOf(settings: string, component: string): string {
  const spec = specWith(settings);
  return fileOf(filesOn(spec, machineOf(spec, 'cp1'), staticPods), `${MANIFESTS_DIR}/${component}.yaml`);
}

function limitsOf(settings: string, component: string): { pod?: string; go?: string } {
  const [{ resources, env }] = parse(manifestOf(settings, component)).spec.containers;
  return { pod: resources.limits?.memory, go: env.find(({ name }: { name: string }) => name === 'GOMEMLIMIT')?.value };
}

function problemsOf(text: string): readonly SpecProblem[] {
  try {
    return parseSpec(text).warnings;
  } catch (error) {
    if (error instanceof QuorateError) return error.data.problems as readonly SpecProblem[];
    throw error;
  }
}

describe('the default limits', () => {
  it('do not change with what the kernel reserves from boot to boot', () => {
    for (const nominal of [4, 6, 8, 12, 16, 24, 32, 48, 64, 96]) {
      const seen = [0, 0.02, 0.05, 0.08].map((share) => defaultMemoryLimit('etcd', nominal * (1 - share) * GIB));
      expect(new Set(seen).size).toBe(1);
    }
  });

  it('never fall below what an idle cluster needs many times over', () => {
    expect(defaultMemoryLimit('kube-apiserver', 0)).toBe('2Gi');
    expect(defaultMemoryLimit('etcd', GIB)).toBe('2Gi');
    expect(defaultMemoryLimit('kube-scheduler', 2 * GIB)).toBe('1Gi');
  });

  it.each(COMPONENTS)('give %s most of every machine, and leave the others and the system enough', (component) => {
    for (let size = 3.6 * GIB; size < 1024 * GIB; size *= 1.01) {
      const limit = parseQuantity(defaultMemoryLimit(component, size)) ?? 0;
      expect(size - limit).toBeGreaterThan(0.75 * GIB + 0.09 * size);
      expect(size - limit).toBeLessThan(0.75 * GIB + 0.28 * size);
    }
  });

  it('are known to the programs, which collect their garbage before they reach them', () => {
    expect([goMemoryLimit('2Gi'), goMemoryLimit('1Gi')]).toEqual(['1843MiB', '921MiB']);
  });

  it('are those of the manual', () => {
    const { text } = section(page('docs/guides/settings.md'), 'Memory limits');
    const rows = [...text.matchAll(/^\| (?:up to )?(\d+) GB \| (\w+) \| (\w+) \| (\w+) \|$/gm)];
    expect(rows.length).toBeGreaterThan(2);
    for (const [, size, apiServer, etcd, others] of rows) {
      const limits = COMPONENTS.map((component) => defaultMemoryLimit(component, Number(size) * 0.97 * GIB));
      expect(limits).toEqual([apiServer, etcd, others, others]);
    }
  });
});

describe('memoryLimit in cluster.yaml', () => {
  it.each(COMPONENTS)('changes the limit and GOMEMLIMIT of %s, and no other manifest', (component) => {
    const settings = `${MEMORY_LIMITS[component].section}: { memoryLimit: 3500Mi }`;
    expect(limitsOf(settings, component)).toEqual({ pod: '3500Mi', go: '3150MiB' });
    for (const other of COMPONENTS.filter((name) => name !== component))
      expect(manifestOf(settings, other)).toBe(manifestOf('', other));
  });

  it('can be a fraction, or none', () => {
    expect(limitsOf('etcd: { memoryLimit: 1.5Gi }', 'etcd')).toEqual({ pod: '1.5Gi', go: '1382MiB' });
    expect(limitsOf('etcd: { memoryLimit: none }', 'etcd')).toEqual({});
  });

  it('restarts one control plane at a time behind the quorum gate, the leader last', async () => {
    const running = ledBy(await healthyCluster(specWith('')), 'cp2');
    const steps = planned(specWith('apiServer: { memoryLimit: 4Gi }\n  etcd: { memoryLimit: 3Gi }'), running);
    const rolls = steps.filter(({ id }) => id.endsWith('/roll')).map(({ machine, quorum }) => [machine, quorum]);
    expect(rolls).toEqual(['cp1', 'cp3', 'cp2'].map((name) => [name, '3 voters, 1 planned down, tolerance left 0']));
    expect(steps.filter(({ machine }) => machine === 'w1')).toEqual([]);
  });

  it('is in the copy of cluster.yaml that control planes and backups hold', () => {
    const spec = specWith('scheduler: { memoryLimit: none }\n  etcd: { memoryLimit: 3Gi }');
    expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  });

  it('is named once as a setting that RKE2 has elsewhere', () => {
    const left = unrenderedSettings(specWith('apiServer: { memoryLimit: 4Gi }\n  etcd: { memoryLimit: 3Gi }'));
    expect(left.filter(({ setting }) => /memoryLimit|apiServer/.test(setting))).toEqual([
      { setting: 'memoryLimit', instead: 'control-plane-resource-limits' },
    ]);
  });

  it.each([
    ['apiServer: { memoryLimit: 4GB }', 'is not a memory limit', 'in a form such as 4Gi'],
    ['apiServer: { memoryLimit: 4096m }', 'is not a memory limit', 'write: memoryLimit: 4096Mi'],
    ['apiServer: { memoryLimit: 4 }', 'must be', 'in a form such as 4Gi'],
    ['apiServer: { memoryLimit: 50% }', 'is not a memory limit', 'in a form such as 4Gi'],
    ['etcd: { memoryLimit: unlimited }', 'with Mi or Gi, or none', 'in a form such as 4Gi'],
    ['apiServer: { memoryLimit: 4Mi }', 'is less than 1Gi', 'write: memoryLimit: 1Gi or more'],
    ['scheduler: { memoryLimit: 0Gi }', 'is less than 256Mi', 'write: memoryLimit: 256Mi or more'],
  ])('is refused as %s', (settings, message, fix) => {
    expect(problemsOf(fileWith(settings))).toMatchObject([
      { kind: 'invalid', line: 7, message: expect.stringContaining(message), fix: expect.stringContaining(fix) },
    ]);
  });

  it('is refused for external etcd, which is no pod', () => {
    const members = [1, 2, 3].map((index) => `    - { name: etcd${index}, role: etcd, local: {} }\n`).join('');
    expect(problemsOf(fileWith('etcd: { topology: external, memoryLimit: 4Gi }', members))).toMatchObject([
      { kind: 'invalid', message: expect.stringContaining('only for stacked etcd') },
    ]);
  });
});
