import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { packageSteps, requireBundledPackages } from '../../../../src/change/software/packages.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { installPackages } from '../../../../src/machines/packages/packages.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = silentContext();
const plain = makeSpec({ driver: 'local' });
const observed = await healthyCluster(plain);
const listing = (...hostPackages: string[]): ClusterSpec => ({ ...plain, hostPackages });
const parse = (...names: string[]): ClusterSpec => parseSpec(clusterFileText(listing(...names))).spec;

describe('spec.hostPackages', () => {
  it('survives an export, sorted and without repeats', () => {
    expect(parse('open-iscsi', 'g++', 'python3.11', 'g++').hostPackages).toEqual(['g++', 'open-iscsi', 'python3.11']);
    expect(clusterFileText(parse())).not.toContain('hostPackages');
  });

  it.each(['jq-', '--purge', 'a b', 'jq=1', 'jq:arm64', 'jq/sid', 'nfs*', './a.deb', 'NFS', 'jq\n', ''])(
    'refuses %j',
    (name) => {
      expect(() => parse(name)).toThrow(/is not a package name/);
    },
  );

  it('refuses a package of a component that quorate installs', () => {
    expect(() => parse('containerd.io')).toThrow(/containerd.io would replace or compete with/);
  });

  it('plans the missing packages for every machine, and no restart', () => {
    const steps = makePlan(listing('jq', 'nfs-common'), observed, PHASES).flatMap((phase) => phase.steps);
    const installing = steps.filter(({ title }) => title === 'install 1 package (nfs-common)');
    expect(installing.map(({ machine }) => machine)).toEqual(['cp1', 'cp2', 'cp3', 'w1', 'w2']);
    expect(steps.filter((step) => !installing.includes(step)).map(({ why }) => why)).toEqual(
      Array(3).fill('differs: /etc/quorate/cluster.yaml'),
    );
    expect(steps.filter((step) => step.disruption)).toEqual([]);
  });

  it('plans them for a local machine that does not exist yet', () => {
    const absent: Observation = { ...observed, machines: { cp1: { name: 'cp1', state: 'absent' } } };
    const machine = makeMachine({ name: 'cp1', driver: 'local' });
    expect(packageSteps(listing('nfs-common'), absent, machine)).toMatchObject([{ id: 'cp1/host-packages' }]);
    expect(packageSteps(plain, absent, machine)).toEqual([]);
  });

  it('refuses a bundle without a package that a machine needs', async () => {
    const bundle = async () => ({ dir: '/usb', sums: new Map([['packages/debian-12/nfs-common_1_amd64.deb', '']]) });
    const check = (spec: ClusterSpec) => requireBundledPackages(ctx, bundle, spec, observed);
    await expect(check(listing('jq', 'nfs-common'))).resolves.toBeUndefined();
    await expect(check(listing('nfs', 'nfs-common'))).rejects.toMatchObject({
      code: 'BUNDLE_UNFIT',
      message: 'the bundle /usb lacks nfs for cp1 (debian-12), which spec.hostPackages lists',
    });
  });

  it.each([
    [{ exitCode: 45, stderr: 'E: Unable to locate package nfs\n' }, 'which the package sources of cp1 do not have'],
    [{ exitCode: 46, stdout: 'nfs\n' }, 'which is a virtual package on cp1'],
  ])('names the package that apt does not install: %j', async (result, why) => {
    const machine = { name: 'cp1', exec: async () => result } as unknown as Machine;
    const facts = { os: { id: 'ubuntu', versionId: '1.04', name: 'Ubuntu' }, arch: 'amd64' };
    const installing = installPackages(ctx, machine, facts, ['jq', 'nfs'], {}, undefined, { isListed: true });
    await expect(installing).rejects.toMatchObject({
      code: 'HOST_PACKAGES_MISSING',
      message: `spec.hostPackages lists nfs, ${why}`,
    });
  });
});
