// Metrics of controller manager and scheduler at the machine's address, while both listen on 127.0.0.1.

import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { SERIAL_LANE } from '../../../../src/change/plan/step.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { controllerManagerMetrics, schedulerMetrics } from '../../../../src/node/control-plane/metrics-sockets.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { asText, filesOn, machineOf } from '../helpers.ts';

const spec = makeSpec();
const ownAddress = makeSpec({ overrides: { scheduler: { extraArgs: { 'bind-address': '0.0.0.0' } } } });

describe('metrics sockets', () => {
  it('are on control planes, unless cluster.yaml sets the address', async () => {
    const units = (of: ClusterSpec, name: string) =>
      filesOn(of, machineOf(of, name), controllerManagerMetrics, schedulerMetrics);
    await expect(asText(units(spec, 'cp1'))).toMatchFileSnapshot('../../../golden/manifests/metrics-sockets.txt');
    expect(units(spec, 'w1')).toEqual([]);
    expect(units(ownAddress, 'cp1').map(({ path }) => path)).toEqual([
      '/etc/systemd/system/quorate-controller-manager-metrics.service',
      '/etc/systemd/system/quorate-controller-manager-metrics.socket',
    ]);
  });

  it('start and go right after the static pods of a machine have changed', async () => {
    const idsOf = async (seen: ClusterSpec, wanted: ClusterSpec) =>
      makePlan(wanted, await healthyCluster(seen), PHASES)
        .flatMap(({ steps }) => steps)
        .filter(({ lane }) => lane === SERIAL_LANE)
        .map(({ id }) => id);
    const inTurn = ['cp2', 'cp3', 'cp1'].flatMap((name) => [`${name}/roll`, `${name}/scheduler-metrics`]);
    expect(await idsOf(spec, spec)).toEqual([]);
    expect(await idsOf(spec, ownAddress)).toEqual(inTurn);
    expect(await idsOf(ownAddress, spec)).toEqual(inTurn);
  });
});
