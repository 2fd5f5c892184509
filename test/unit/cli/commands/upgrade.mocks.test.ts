// cluster.yaml keeps matching the running version. Also covers the output while the API is unreachable.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Artifact } from '../../../../src/artifacts/types.ts';
import type { ChangeOptions, ChangeReport } from '../../../../src/change/engine/change-cluster.ts';
import { renderVersions, upgradeReport } from '../../../../src/cli/commands/upgrade.ts';
import { upgrade } from '../../../../src/cli/operations/upgrade.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import type { ClusterRecord } from '../../../../src/node/cluster-record.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../../../src/spec/versions/releases.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const seen = vi.hoisted(() => ({ observed: undefined as unknown, wanted: [] as string[], changes: 0, fails: false }));
vi.mock('../../../../src/change/open/open-cluster.ts', () => ({
  openCluster: async () => ({ observed: seen.observed }),
}));
// The cache has ordinary builds, without those for monitoring.
vi.mock('../../../../src/artifacts/list.ts', () => ({
  listArtifacts: async (artifacts: readonly Artifact[]) =>
    artifacts.map(({ name, fips }) => ({ state: fips || name === 'prometheus' ? 'missing' : 'cached' })),
}));
vi.mock('../../../../src/cli/operations/up.ts', () => ({
  up: async (_ctx: unknown, { kubernetesVersion }: ClusterSpec, { confirm }: ChangeOptions) => {
    seen.wanted.push(kubernetesVersion);
    if (seen.changes > 0) await confirm?.({} as never, {} as never);
    if (seen.fails) throw new Error('killed');
    return { changes: seen.changes } as ChangeReport;
  },
}));

const ctx = silentContext();
const DEMO = { ...demoSpec(), kubernetesVersion: 'v1.36.1' };
const FILE = clusterFileText(DEMO).replace(/(kubernetesVersion: .*)/, '$1 # ours');
let healthy: Seen;
let dir: string;
let spec: ClusterSpec;

beforeAll(async () => {
  healthy = await healthyCluster(makeSpec());
});
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'upgrade-'));
  // Releases that this host has pulled would be listed too.
  vi.stubEnv('QUORATE_CACHE_DIR', join(dir, 'cache'));
  const file = join(dir, 'cluster.yaml');
  writeFileSync(file, FILE);
  spec = { ...DEMO, file };
  Object.assign(seen, { observed: healthy, wanted: [], changes: 0, fails: false });
});
afterEach(() => rmSync(dir, { recursive: true }));

const text = () => readFileSync(join(dir, 'cluster.yaml'), 'utf8');
const confirm = async () => {};
const recorded = (versions: Partial<ClusterRecord>): Seen => {
  const kube = healthy.kube ?? expect.fail('answers');
  return { ...healthy, kube: { ...kube, record: { ...(kube.record ?? expect.fail('is there')), ...versions } } };
};
const mute = (): Seen => {
  const { kube: _kube, ...rest } = healthy;
  return rest;
};

describe('upgrade', () => {
  it('writes the version into the file also when the cluster runs it already', async () => {
    await upgrade(ctx, spec, { to: 'v1.36.3', confirm });
    expect(text()).toBe(FILE.replace('v1.36.1', 'v1.36.3'));
  });

  it('writes it before the first change: a run that is killed is continued by apply', async () => {
    Object.assign(seen, { changes: 3, fails: true });
    await expect(upgrade(ctx, spec, { to: 'v1.36.3', confirm })).rejects.toThrow('killed');
    expect(text()).toContain('v1.36.3');
  });

  it('leaves the file as it is when the answer is no', async () => {
    seen.changes = 1;
    const no = async () => {
      throw new Error('declined');
    };
    await expect(upgrade(ctx, spec, { to: 'v1.36.3', confirm: no })).rejects.toThrow('declined');
    expect(text()).toContain('v1.36.1');
  });

  it('names a pair that upstream has not tested before it asks', async () => {
    seen.changes = 1;
    const notes: unknown[] = [];
    const asked = vi.fn(async () => expect(JSON.stringify(notes)).toContain('has not tested containerd v2.4.2 with'));
    const noting = { ...ctx, emit: (_type: string, data: unknown) => void notes.push(data) };
    const { untested } = await upgrade(noting, spec, { to: 'v1.36.3', confirm: asked });
    expect(asked).toHaveBeenCalledOnce();
    expect(untested).toEqual([{ component: 'containerd', version: 'v2.4.2', kubernetes: 'v1.36.3', listed: 'v1.37' }]);
  });

  it('needs no file: the demo has none', async () => {
    const { file: _file, ...demo } = spec;
    await upgrade(ctx, demo, { to: 'v1.36.3', confirm });
    expect(seen.wanted).toEqual(['v1.36.3']);
  });
});

describe('upgrade --rollback', () => {
  it('continues an interrupted rollback, and writes its version', async () => {
    seen.observed = recorded({ kubernetesVersion: 'v1.36.3', previousVersion: 'v1.36.0', rollingBackTo: 'v1.36.2' });
    await upgrade(ctx, spec, { to: 'previous', confirm });
    expect(seen.wanted).toEqual(['v1.36.2']);
    expect(text()).toContain('v1.36.2');
  });

  it('says so when there is nothing to undo', async () => {
    await expect(upgrade(ctx, spec, { to: 'previous', confirm })).rejects.toMatchObject({
      code: 'VERSION_SKEW',
      hint: expect.stringContaining('quorate upgrade'),
    });
  });

  it('points to quorate diagnose when the API is unreachable', async () => {
    seen.observed = mute();
    await expect(upgrade(ctx, spec, { to: 'previous', confirm })).rejects.toMatchObject({
      code: 'API_UNREACHABLE',
      hint: expect.stringContaining('quorate diagnose'),
    });
  });
});

describe('the report of versions', () => {
  const patches = async (_ctx: unknown, name: string) => (name === 'runc' ? 'v1.5.9' : undefined);
  const today = '2026-12-20';
  const upstream = { versions: ['v1.36.9', 'v1.36.8', 'v1.35.12'], checkedAt: '2026-12-20T19:00:00Z' };
  const releases = async () => upstream;

  it('lists what can be installed also when the API is unreachable, and says where to look', async () => {
    seen.observed = mute();
    const report = await upgradeReport(ctx, spec, { releases, patches, today });
    expect(report.targets.map(({ version }) => version)).toEqual(expect.arrayContaining(['v1.36.9', 'v1.36.3']));
    expect(report.targets.filter(({ ok }) => ok)).toEqual([]);
    const screen = renderVersions(report, PLAIN_THEME);
    expect(screen).toContain('add to spec.versions: { runc: v1.5.9 }');
    expect(screen).toContain('the API is unreachable; see: quorate status');
    expect(screen).toContain('v1.36.3');
    expect(screen).not.toContain('Nodes');
  });

  it('names the untested pairs of the running version, and of those that it can reach', async () => {
    const cilium = { ...spec, networking: { ...spec.networking, cni: 'cilium' as const } };
    const screen = renderVersions(await upgradeReport(ctx, cilium, { releases, patches, today }), PLAIN_THEME);
    expect(screen).toContain('upstream has not tested cilium v1.20.5 with Kubernetes v1.37.3; it lists v1.33 to v1.36');
    expect(screen).toMatch(/has not tested containerd v2\.4\.2 with Kubernetes v1\.36\.9, v1\.36\.8, v1\.36\.3;/);
  });

  it('recommends the newest patch release, and the next minor version after the end of life', async () => {
    const recommended = async (version: string, day: string) => {
      seen.observed = recorded({ kubernetesVersion: version });
      const { targets } = await upgradeReport(ctx, spec, { releases, patches, today: day });
      return targets.filter((target) => target.recommended).map((target) => target.version);
    };
    expect(await recommended('v1.36.3', today)).toEqual(['v1.36.9']);
    expect(await recommended('v1.35.4', today)).toEqual(['v1.35.12']);
    expect(await recommended('v1.35.4', '2027-03-01')).toEqual(['v1.36.9']);
    expect(await recommended('v1.35.12', today)).toEqual(['v1.36.9']);
    expect(await recommended(DEFAULT_KUBERNETES_VERSION.replace(/\d+$/, '99'), today)).toEqual([]);
  });

  it('calls a release cached only if this host has the builds that the cluster needs', async () => {
    const availability = async (needs: Partial<ClusterSpec>) => {
      const { targets } = await upgradeReport(ctx, { ...spec, ...needs }, { releases, patches, today });
      return targets.find(({ version }) => version === 'v1.36.3')?.availability;
    };
    expect(await availability({})).toBe('cached');
    expect(await availability({ fips: true })).toBe('released');
    expect(await availability({ monitoring: { ...spec.monitoring, enabled: true } })).toBe('released');
  });

  it('shows the date of its release list if upstream is unreachable', async () => {
    const unreachable = async () => ({ ...upstream, problem: 'dl.k8s.io cannot be resolved' });
    const report = await upgradeReport(ctx, spec, { releases: unreachable, today });
    const screen = renderVersions(report, PLAIN_THEME);
    expect(screen).toContain('dl.k8s.io cannot be resolved');
    expect(screen).toContain('as of 2026-12-20T19:00:00Z');
  });

  it('says that a rollback has not finished', async () => {
    seen.observed = recorded({ rollingBackTo: 'v1.36.1' });
    const report = await upgradeReport(ctx, spec, { releases, patches, today });
    expect(report).toMatchObject({ version: 'v1.36.3', rollingBackTo: 'v1.36.1', previous: 'v1.36.1' });
    expect(report).not.toHaveProperty('problem');
    expect(renderVersions(report, PLAIN_THEME)).toContain('the rollback to v1.36.1 has not finished');
  });
});
