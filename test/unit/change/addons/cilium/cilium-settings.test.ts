// Changes of Cilium's settings in a running cluster.

import { describe, expect, it } from 'vitest';
import { ciliumRolloutSteps } from '../../../../../src/change/addons/cilium/rollout.ts';
import { networkChanges } from '../../../../../src/change/engine/guards/network.ts';
import { parseFlow } from '../../../../../src/cluster/cilium/hubble/flow.ts';
import { evaluate } from '../../../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../../../../src/cluster/health/health.ts';
import { situationsOf } from '../../../../../src/diagnosis/situations.ts';
import { isPortUsed } from '../../../../../src/doctor/machines/connections.ts';
import { inspectionRequests } from '../../../../../src/doctor/machines/index.ts';
import { readRecord, recordAfterChange, recordObject } from '../../../../../src/node/cluster-record.ts';
import type { CiliumSettings, ClusterSpec } from '../../../../../src/spec/types.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { outline, withNode } from '../../up/scenario.ts';

skipPauses();

const cluster = (settings: Partial<CiliumSettings> = {}): ClusterSpec =>
  makeSpec({ overrides: { networking: ciliumNetworking(settings) } });
const healthy = await healthyCluster(cluster());
const tuned = cluster({ extraConfig: { debug: 'true' } });
const ctx = recordingContext();
const { tools } = recordingTools(tuned);
const stepOf = (spec: ClusterSpec, observed: Seen = healthy) =>
  ciliumRolloutSteps(spec, observed, 'lane')[0] ?? expect.fail('no step');

/** Runs the step on five nodes. `updated`: the agents that have restarted after so many minutes. */
function rollOut(updated: (minutes: number) => number, observed?: Seen): Promise<unknown> {
  const start = Date.now();
  const get = async (kind: string) => {
    if (kind === 'Deployment') return { spec: { replicas: 0 } };
    const updatedNumberScheduled = Math.min(5, updated((Date.now() - start) / 60_000));
    return { status: { desiredNumberScheduled: 5, numberAvailable: 5, updatedNumberScheduled } };
  };
  const kube = { get };
  return stepOf(tuned, observed).run(ctx, { ...tools, kube: async () => kube as never });
}

describe("a change of Cilium's settings", () => {
  it('is applied, and then waited for', () => {
    const steps = (spec: ClusterSpec) => outline(spec, healthy).filter((line) => /network-objects|cilium/.test(line));
    expect(steps(tuned)).toEqual([
      'form-cluster: network-objects',
      'form-cluster: cilium-operator',
      'form-cluster: cilium-rollout',
    ]);
    expect(steps(cluster())).toEqual([]);
  });

  it('may take as long as agents keep restarting', async () => {
    const start = Date.now();
    await rollOut((minutes) => Math.floor(minutes / 4));
    expect(Date.now() - start).toBeGreaterThanOrEqual(20 * 60_000);
  });

  it('fails if an agent does not start, and names its log', async () => {
    await expect(rollOut(() => 1)).rejects.toMatchObject({
      code: 'WAIT_TIMED_OUT',
      message: expect.stringContaining('1 of 5 updated'),
      hint: expect.stringContaining('logs -l k8s-app=cilium'),
    });
  });

  it('warns instead of waiting while a node is down', async () => {
    const observed = withNode(healthy, 'w2', { ready: false });
    expect(await stepOf(tuned, observed).explain?.(ctx, tools)).toEqual([{ warning: expect.stringContaining('w2') }]);
    await rollOut(() => 0, observed);
  });

  it('warns of new identities only for another name or ID', async () => {
    expect(await stepOf(tuned).explain?.(ctx, tools)).toEqual([]);
    expect(await stepOf(cluster({ clusterName: 'east', clusterID: 7 })).explain?.(ctx, tools)).toEqual([
      { warning: expect.stringContaining('from default (ID 0) to east (ID 7)') },
    ]);
  });

  it('is refused for the size of a mesh', () => {
    const sized = (size: string) =>
      networkChanges(cluster({ extraConfig: { 'max-connected-clusters': size } }), healthy);
    expect(sized('511')).toMatchObject([{ was: '255', is: '511' }]);
    expect(sized('255')).toEqual([]);
  });

  it('leaves a record that reads back unchanged', () => {
    const extraConfig = { debug: 'true', 'max-connected-clusters': '511' };
    const record = recordAfterChange(cluster({ clusterName: 'east', clusterID: 300, extraConfig }), undefined);
    expect(readRecord(recordObject(record).data as Record<string, string>).record).toEqual(record);
  });
});

it('a node keeps its name in the flows of a cluster that has one', () => {
  const nodeOf = (name: string) => parseFlow(JSON.stringify({ time: '2026-12-20T12:00:00Z', node_name: name }))?.node;
  expect(['east/w1', 'w1'].map(nodeOf)).toEqual(['w1', 'w1']);
});

describe.each([
  ['was built with Cilium', {}, 8472, 8473],
  ['had flannel', { tunnelPort: 8473 }, 8473, 8472],
])('in a cluster that %s', (_what, settings, used, unused) => {
  // cluster.yaml does not say which.
  const spec = cluster();

  it('health and recover name the port of its tunnels', async () => {
    const network = [{ from: 'w1', to: 'w2', what: 'tunnel', answer: 'silent', cause: 'blocked' }] as const;
    const observed = { ...(await healthyCluster(cluster(settings))), inspection: { network } };
    const { detail } = evaluate(HEALTH_CONDITIONS, spec, observed).find(({ id }) => id === 'pod-network') ?? {};
    expect(detail).toContain(`UDP port ${used} is blocked`);
    expect(JSON.stringify(situationsOf(spec, observed))).not.toContain(String(unused));
  });

  it('doctor wants only that port to be free', async () => {
    const observed = await healthyCluster(cluster(settings));
    const { ports = [] } = inspectionRequests(spec, { onlyNew: false, diskMs: 0 }).w1 ?? {};
    expect(ports.filter((port) => port.endsWith('/udp') && isPortUsed({ spec, observed }, port))).toEqual([
      `${used}/udp`,
    ]);
  });
});
