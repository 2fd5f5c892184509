// The rules for evictions as plans, health and `assess` see them. test/assess/eviction.test.ts shows their effect.
import { describe, expect, it } from 'vitest';
import { resultOf } from '../../../../src/cluster/findings/condition.ts';
import { drift } from '../../../../src/cluster/health/drift.ts';
import { objectsPresent } from '../../../../src/cluster/health/objects.ts';
import { labSpec } from '../../../../src/lab/scene.ts';
import { monitoringObjects } from '../../../../src/node/addons/monitoring/index.ts';
import { recordAfterChange, recordBeforeChange } from '../../../../src/node/cluster-record.ts';
import { controllerManagerExtraFlags } from '../../../../src/node/control-plane/leader-elected.ts';
import { nodeLabels } from '../../../../src/node/kubelet/node-labels.ts';
import { demoSpec, renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { EXCLUDE_DISRUPTION, taintHoldSeconds, withEvictionRules } from '../../../../src/spec/settings/eviction.ts';
import { type ClusterSpec, workloadMachines } from '../../../../src/spec/types.ts';
import { LOSSES, layout, modelledDelays, modelledEvictions } from '../../../helpers/api/evictions.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { planned, withNode } from '../../change/up/scenario.ts';

const excluded = ({ machines }: ClusterSpec) =>
  machines.filter((machine) => EXCLUDE_DISRUPTION in nodeLabels(machine)).map(({ name }) => name);

describe('the rules', () => {
  it('leave out a control plane that has its taint back', () => {
    const taint = 'taints: [{ key: node-role.kubernetes.io/control-plane, effect: NoSchedule }]';
    const text = renderClusterYaml({ workers: 0 }).replace('name: cp2,', `name: cp2, ${taint},`);
    expect(excluded(parseSpec(text).spec)).toEqual(['cp2']);
  });

  it('hold taints longer in larger and slower clusters', () => {
    const slow = parseSpec(`${renderClusterYaml()}  timeFactor: 3\n`).spec;
    expect([layout({ workers: 20 }), layout({ workers: 21 }), slow].map(taintHoldSeconds)).toEqual([10, 20, 30]);
  });

  it('are absent without applicationFailover, from a single machine and from labs', () => {
    const plain = parseSpec(renderClusterYaml().replace('\nspec:\n', '$&  applicationFailover: default\n')).spec;
    const lab = labSpec({ name: 'x' }, '10.87.9.0/24');
    for (const spec of [plain, demoSpec({ single: true }), lab]) {
      expect([excluded(spec), taintHoldSeconds(spec)]).toEqual([[], undefined]);
      expect(controllerManagerExtraFlags(spec)).not.toHaveProperty('node-eviction-rate');
    }
    expect([workloadMachines(lab), lab.services, lab.storage]).toEqual([[], undefined, undefined]);
  });

  it("leave the controller manager's lease longer than a user's renew deadline", () => {
    const controllerManager = { extraArgs: { 'leader-elect-renew-deadline': '13s' } };
    const flags = controllerManagerExtraFlags({ ...demoSpec(), controllerManager });
    expect(flags['leader-elect-lease-duration']).toBe('15s');
  });
});

it.each(['worker', 'control-plane'])('keeps a replica of Prometheus and of Alertmanager off the %s nodes', (role) => {
  const deployments = monitoringObjects(demoSpec()).filter(({ kind }) => kind === 'Deployment');
  expect(deployments).toHaveLength(2);
  for (const one of deployments)
    expect(JSON.stringify(one)).toMatch(
      new RegExp(`requiredDuring.*hostname.*preferredDuring.*"topologyKey":"node-role.kubernetes.io/${role}"`),
    );
});

describe('a running cluster', () => {
  const older = makeSpec({ overrides: { applicationFailover: 'fast' } });
  const spec = { ...older, machines: withEvictionRules(older.machines, older) };

  it('is healthy without the rules, and gets them without a drain', async () => {
    const seen = await healthyCluster(older);
    expect([resultOf(objectsPresent, spec, seen).state, drift(spec, seen)]).toEqual(['ok', []]);
    const plan = JSON.stringify(planned(spec, seen));
    for (const part of [EXCLUDE_DISRUPTION, 'ValidatingAdmissionPolicy', 'kube-controller-manager'])
      expect(plan).toContain(part);
    expect(plan).not.toContain('drain');
  });

  it('records them only at the end of the change', () => {
    expect(taintHoldSeconds(recordBeforeChange(spec, recordAfterChange(older, undefined), [], 0))).toBeUndefined();
    expect(taintHoldSeconds(recordBeforeChange(older, recordAfterChange(spec, undefined), [], 0))).toBe(10);
  });

  it('has drifted if it loses them', async () => {
    const seen = await healthyCluster(spec);
    expect(planned(spec, seen)).toEqual([]);
    expect(JSON.stringify(drift(spec, withNode(seen, 'cp1', { labels: {} })))).toContain(EXCLUDE_DISRUPTION);
  });

  it('loses them with the setting', async () => {
    const plan = JSON.stringify(planned(makeSpec(), await healthyCluster(spec)));
    expect(plan).toMatch(/remove from the node: [^"]*exclude-disruption/);
    expect(plan).toContain('ValidatingAdmissionPolicy quorate-taint-hold');
  });
});

describe('assess', () => {
  it.each(LOSSES)('$title', ({ spec, lost, evicted }) => {
    expect(modelledEvictions(spec, lost)).toEqual(evicted);
  });

  it('adds the hold only if several counted nodes are down', () => {
    expect(modelledDelays(layout({ workers: 3 }), ['worker1'])).toEqual({ worker1: 0 });
    expect(modelledDelays(layout({ workers: 3 }), ['cp1', 'worker1'])).toEqual({ cp1: 1, worker1: 1 });
    expect(modelledDelays(layout({ workers: 3 }), ['worker1', 'worker2'])).toEqual({ worker1: 10, worker2: 10 });
  });
});
