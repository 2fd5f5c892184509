import { isPresent } from '../../core/reading.ts';
import { STATIC_PODS } from '../../machines/log.ts';
import { isOurs } from '../../spec/owners.ts';
import { controlPlanes } from '../../spec/types.ts';
import { apiUnavailable, type Condition, expectNoProblems } from './condition.ts';

export const controlPlanePods: Condition = {
  id: 'control-plane-pods',
  needsKubeOnly: true,
  title: 'every control plane pod is ready',
  check: (spec, { kube, machines }) => {
    if (!isPresent(kube)) return apiUnavailable(kube);
    // External etcd does not run in pods.
    const components = STATIC_PODS.filter((component) => component !== 'etcd' || spec.etcd.topology === 'stacked');
    // The owner's etcd can be a service.
    const hasEtcdPod = (name: string) =>
      isOurs(spec, 'etcd') || `etcd-${name}` in kube.staticPods || machines[name]?.facts?.layout.staticPods.etcd;
    const wanted = controlPlanes(spec).flatMap(({ name }) =>
      components
        .filter((component) => component !== 'etcd' || hasEtcdPod(name))
        .map((component) => `${component}-${name}`),
    );
    const problems = wanted.flatMap((name) => {
      const pod = kube.staticPods[name];
      if (pod === undefined) return [`${name} is not in the API`];
      return pod.ready ? [] : [`${name} is not ready${pod.waiting === undefined ? '' : ` (${pod.waiting})`}`];
    });
    return expectNoProblems(problems, `${wanted.length} of ${wanted.length}`);
  },
};
