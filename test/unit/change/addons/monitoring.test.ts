// Monitoring switched on and off in a cluster that runs: what is planned, and that nothing is left to do afterwards.

import { beforeAll, describe, expect, it } from 'vitest';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { addonKey } from '../../../../src/cluster/kube/addons.ts';
import { alertmanagerSecret } from '../../../../src/node/addons/monitoring/alertmanager.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const plain = makeSpec();
const monitored: ClusterSpec = { ...plain, monitoring: { enabled: true } };
let without: Seen;
let with_: Seen;
beforeAll(async () => {
  [without, with_] = await Promise.all([healthyCluster(plain), healthyCluster(monitored)]);
});

const steps = (spec: ClusterSpec, observed: Seen) =>
  makePlan(spec, observed, PHASES).flatMap((phase) => phase.steps.map((step) => ({ ...step, phase: phase.phase.id })));
const ids = (spec: ClusterSpec, observed: Seen) => steps(spec, observed).map(({ id }) => id);

describe('monitoring', () => {
  it('needs no step when it matches cluster.yaml, enabled or disabled', () => {
    expect(ids(monitored, with_)).toEqual([]);
    expect(ids(plain, without)).toEqual([]);
  });

  it('is installed on every machine and in the API without restarting anything that serves', () => {
    const found = steps(monitored, without);
    expect(found.filter(({ disruption }) => disruption !== undefined)).toEqual([]);
    expect(found.map(({ id }) => id)).toEqual(
      expect.arrayContaining([
        'alertmanager-config',
        'monitoring-objects',
        'cp1/load-balancer',
        'cp1/network',
        'w2/exporter-program',
        'w2/exporter',
      ]),
    );
    // Control planes get a new copy of cluster.yaml for their backups, without a roll.
    const ofPlanes = found.flatMap(({ id }) => /\/(roll|cluster-file)$/.exec(id)?.[1] ?? []);
    expect(ofPlanes).toEqual(Array(3).fill('cluster-file'));
  });

  it('leaves nothing behind when it is disabled', () => {
    const found = steps(plain, with_);
    expect(found.find(({ id }) => id === 'w1/exporter')).toMatchObject({
      title: 'remove quorate-node-exporter, quorate-machine-metrics.timer',
      why: 'no longer in cluster.yaml',
    });
    expect(found.map(({ id }) => id)).toContain('w1/exporter-program');
    expect(found.find(({ id }) => id === 'retired-objects')?.title).toMatch(
      /^delete \d+ objects \(.*Deployment prometheus.*Secret alertmanager/,
    );
  });

  it('takes the operator’s configuration, and leaves the cluster its own where he has none', () => {
    const spec: ClusterSpec = { ...plain, monitoring: { enabled: true, alertmanagerConfig: '~/alertmanager.yml' } };
    const changed = { ...with_, alertmanagerConfig: { sha256: 'another' } };
    expect(ids(spec, changed)).toEqual(expect.arrayContaining(['alertmanager-config', 'monitoring-objects']));
    expect(ids(spec, with_).filter((id) => /monitoring|alertmanager/.test(id))).toEqual([]);
    const { [addonKey(alertmanagerSecret(''))]: _gone, ...addons } = with_.kube?.addons ?? {};
    const lost = { ...with_, ...(with_.kube ? { kube: { ...with_.kube, addons } } : {}) };
    expect(() => ids(spec, lost)).toThrowError(
      expect.objectContaining({ code: 'CREDENTIALS_UNREADABLE', message: 'cannot read ~/alertmanager.yml' }),
    );
  });
});
