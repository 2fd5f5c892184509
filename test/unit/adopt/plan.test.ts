import { describe, expect, it } from 'vitest';
import { makePlan, planOf } from '../../../src/change/engine/plan.ts';
import { createToolbox } from '../../../src/change/engine/toolbox.ts';
import { openFleet } from '../../../src/change/open/open-fleet.ts';
import { ADOPTION_PHASES, UP_PHASES } from '../../../src/change/up/phases.ts';
import { down } from '../../../src/cli/operations/down.ts';
import { withOwnFacts } from '../../../src/cluster/machines/foreign.ts';
import { EMPTY_OBSERVATION } from '../../../src/cluster/observed.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../src/node/facts/layout.ts';
import { UPGRADING_ETCD_PATH, UPGRADING_PATH } from '../../../src/node/paths.ts';
import { caHash } from '../../../src/pki/inspect.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import type { Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { kubeadmControlPlane, kubeadmWorker } from '../../support/hosts/layouts.ts';
import { CA, host, ID, OTHER_CA } from './cluster.ts';

const adopted = { id: ID, ca: caHash(CA), level: 'operate' } as const;
const BUILT = makeSpec({ prefix: '10.0.0', controlPlanes: 1, workers: 1 });
const SPEC: ClusterSpec = { ...BUILT, adopted, kubernetesVersion: 'v1.29.4', loadBalancer: { type: 'external' } };
const foreign = [{ name: 'Kubernetes', place: '/etc/kubernetes/kubelet.conf' }];

function observed(spec: ClusterSpec, w1: Partial<MachineFacts> = {}): Seen {
  const facts = {
    cp1: host('10.0.0.11', kubeadmControlPlane(), { foreign, hasEtcdData: true, packages: ['curl', 'openssl'] }),
    w1: host('10.0.0.21', kubeadmWorker(), { foreign, packages: ['socat'], ...w1 }),
  };
  const seen = Object.entries(facts).map(([name, one]) => ({ name, state: 'running' as const, facts: one }));
  const machines = Object.fromEntries(withOwnFacts({ spec, wipeForeign: [] }, seen).map((one) => [one.name, one]));
  const kube = { version: 'v1.29.4', nodes: [], leases: {}, workloads: [], staticPods: {}, dnsNodes: [], addons: {} };
  return { ...EMPTY_OBSERVATION, machines, kube };
}

const up = (spec: ClusterSpec, w1: Partial<MachineFacts> = {}) => planOf(spec, observed(spec, w1), UP_PHASES);

describe('the plan for an adopted cluster', () => {
  it('adds a mark, tools and timers once, and disrupts nothing, even with a version that quorate lacks', () => {
    const steps = up(SPEC).flatMap((phase) => phase.steps);
    const ids = steps.map(({ id }) => id);
    expect(ids).toEqual(
      expect.arrayContaining(['cp1/adoption', 'cp1/packages', 'cp1/tools', 'w1/adoption', 'cp1/timers', 'record']),
    );
    expect(new Set(ids).size).toBe(ids.length);
    expect(steps.find(({ id }) => id === 'cp1/packages')?.title).toBe('install the packages age, jq, socat');
    expect(steps.filter(({ disruption, title }) => disruption || /restart|reload/.test(title))).toEqual([]);
  });

  it.each([UPGRADING_PATH, UPGRADING_ETCD_PATH])("keeps etcd's tools while %s exists", (mark) => {
    const seen = observed(SPEC);
    const ids = () => makePlan(SPEC, seen, ADOPTION_PHASES).flatMap(({ steps }) => steps.map(({ id }) => id));
    expect(ids()).toContain('cp1/tools');
    Object.assign(seen.machines.cp1?.facts ?? {}, { files: { [mark]: { sha256: '', mode: 0o600, mtimeMs: 0 } } });
    expect(ids()).not.toContain('cp1/tools');
  });

  it('has no such step in a cluster that quorate builds', () => {
    expect(makePlan(BUILT, EMPTY_OBSERVATION, ADOPTION_PHASES)).toEqual([]);
  });

  it.each<[string, Partial<ClusterSpec>, Partial<MachineFacts>]>([
    ['needs level manage', { kubernetesVersion: 'v1.29.5' }, {}],
    ["quorate's load balancer needs level manage", { loadBalancer: { type: 'haproxy' } }, {}],
    ['joining w1 needs level manage', {}, { layout: EMPTY_LAYOUT, certificates: {}, foreign: undefined }],
    ['w1 has data of Kubernetes with another CA', {}, { certificates: { '/etc/kubernetes/pki/ca.crt': OTHER_CA } }],
    ['metadata.name: former to demo', {}, { adopted: { ...adopted, name: 'former' } }],
  ])('is refused: %s', (message, fields, w1) => {
    expect(() => up({ ...SPEC, ...fields }, w1)).toThrow(message);
  });

  it('never wipes, and never makes keys', async () => {
    const ctx = silentContext();
    const refusal = expect.objectContaining({ code: 'ADOPTED_CLUSTER' });
    expect(() => down(ctx, SPEC, { confirm: async () => {} })).toThrow(refusal);
    expect(() => openFleet(ctx, SPEC, { wipeForeign: ['w1'] })).toThrow(refusal);
    await expect(createToolbox(openFleet(ctx, { ...SPEC, machines: [] })).shared(ctx)).rejects.toEqual(refusal);
  });
});

it('a kubeadm host in the file of a new cluster is offered adoption before a wipe', () => {
  const hint = expect.stringMatching(/quorate adopt; .*--wipe-foreign cp1 w1/);
  expect(() => up(BUILT)).toThrow(expect.objectContaining({ hint }));
});
