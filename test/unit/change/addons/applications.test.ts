// The add-ons for applications, switched on and off in a running cluster.

import { beforeAll, expect, it } from 'vitest';
import { objectSteps, retireObjectSteps } from '../../../../src/change/addons/cluster-objects.ts';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import type { Step } from '../../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { unpinSteps } from '../../../../src/change/software/images.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { withoutEviction } from '../../../../src/spec/settings/eviction.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { APPLICATIONS } from '../../../helpers/api/applications.ts';
import { layout } from '../../../helpers/api/evictions.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';
import { makeFacts } from '../../node/helpers.ts';

const plain = makeSpec();
const on: ClusterSpec = { ...plain, ...APPLICATIONS };
let without: Seen;
let withAll: Seen;
beforeAll(async () => {
  [without, withAll] = await Promise.all([healthyCluster(plain), healthyCluster(on)]);
});

const steps = (spec: ClusterSpec, observed: Seen) => makePlan(spec, observed, PHASES).flatMap((phase) => phase.steps);
const deleted = (spec: ClusterSpec) => retireObjectSteps(spec, withAll)[0]?.title ?? '';

it('a cluster that has them needs no step', () => {
  expect(steps(on, withAll)).toEqual([]);
});

it('the three switches apply their objects, and neither drain a node nor restart a member', () => {
  const found = steps({ ...on, containerd: undefined }, without);
  expect(found.map(({ id }) => id)).toEqual(
    expect.arrayContaining(['metallb-objects', 'storage-objects', 'gateway-objects', 'w1/network']),
  );
  expect(found.filter(({ disruption }) => disruption !== undefined)).toEqual([]);
  // Control planes get a new copy of cluster.yaml for their backups, without a roll.
  const ofPlanes = found.flatMap(({ id }) => /\/(roll|cluster-file)$/.exec(id)?.[1] ?? []);
  expect(ofPlanes).toEqual(Array(3).fill('cluster-file'));
});

it('switching off deletes workloads and classes, but no namespace and no definition', () => {
  for (const name of ['DaemonSet speaker', 'Deployment traefik', 'StorageClass local-path', 'RuntimeClass crun'])
    expect(deleted(plain)).toContain(name);
  expect(deleted(plain)).not.toMatch(/Namespace|CustomResourceDefinition|coredns/);
  expect(deleted({ ...on, storage: undefined })).not.toMatch(/speaker|traefik|crun/);
});

it("a cluster that shrinks to one node loses the gateway's budget, which would block its drain", () => {
  const title = deleted({ ...makeSpec({ controlPlanes: 1, workers: 0 }), ...APPLICATIONS });
  expect(title.match(/(?<=PodDisruptionBudget )[\w-]+/g)).toEqual(['traefik']);
});

it("the user's own pinned busybox stays pinned", () => {
  const unpinned = (image: string) =>
    unpinSteps(plain, makeMachine({ name: 'w1', role: 'worker' }), { ...makeFacts(), pinnedImages: [image] });
  expect(unpinned('docker.io/library/busybox:1.36')).toEqual([]);
  expect(unpinned('docker.io/library/busybox:1.37.0-musl')).toHaveLength(1);
});

it("a plan names the rule that the taint hold adds to a role of Kubernetes, and the rule's removal", async () => {
  const held = layout({ workers: 2 });
  const unheld = { ...held, machines: held.machines.map(withoutEviction) };
  const [withHold, withoutHold] = await Promise.all([healthyCluster(held), healthyCluster(unheld)]);
  const details = async (found: readonly Step[]) =>
    (await Promise.all(found.map((step) => step.explain?.(silentContext(), {} as Toolbox) ?? []))).flat();
  const line = (how: string) =>
    `ClusterRole system:auth-delegator: ${how} the rule to list and watch leases.coordination.k8s.io`;
  expect(await details(objectSteps(held, withoutHold).first)).toContain(line('add'));
  expect(await details(retireObjectSteps(unheld, withHold))).toEqual([line('remove')]);
  expect(await details(objectSteps(held, withHold).first)).toEqual([]);
});
