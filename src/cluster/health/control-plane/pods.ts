// The static pods of the control planes, as the API shows them.

import { ifPresent, isPresent } from '../../../core/reading.ts';
import { STATIC_PODS } from '../../../machines/log.ts';
import { isOurs } from '../../../spec/owners.ts';
import { type ClusterSpec, controlPlanes } from '../../../spec/types.ts';
import { apiUnavailable, type Condition, ok } from '../../findings/condition.ts';
import { type Finding, failing } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { brokenPods } from '../layers/static-pods.ts';

function wantedPods(spec: ClusterSpec, { kube, machines }: Observation) {
  // External etcd does not run in pods.
  const components = STATIC_PODS.filter((component) => component !== 'etcd' || spec.etcd.topology === 'stacked');
  // The owner's etcd can be a service.
  const hasEtcdPod = (name: string) =>
    isOurs(spec, 'etcd') ||
    ifPresent(kube)?.staticPods[`etcd-${name}`] ||
    machines[name]?.facts?.layout.staticPods.etcd;
  return controlPlanes(spec).flatMap(({ name }) =>
    components
      .filter((component) => component !== 'etcd' || hasEtcdPod(name))
      .map((component) => ({ component, machine: name })),
  );
}

function unreadyPods(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  const { kube } = observed;
  if (!isPresent(kube)) return apiUnavailable('control-plane-pods', kube);
  return wantedPods(spec, observed).flatMap(({ component, machine }) => {
    const name = `${component}-${machine}`;
    const pod = kube.staticPods[name];
    if (pod?.ready) return [];
    const why = pod?.waiting === undefined ? '' : ` (${pod.waiting})`;
    const title = pod === undefined ? `${name} is not in the API` : `${name} is not ready${why}`;
    return failing('control-plane-pods', title, [machine], { subject: component });
  });
}

export const controlPlanePods: Condition = {
  id: 'control-plane-pods',
  needsKubeOnly: true,
  title: 'every control plane pod is ready',
  find: (spec, observed) => [
    ...unreadyPods(spec, observed),
    ...brokenPods(['kube-controller-manager', 'kube-scheduler'])(spec, observed),
  ],
  summarize: (spec, observed) => {
    const { length } = wantedPods(spec, observed);
    return ok(`${length} of ${length}`);
  },
};
