import { isPresent } from '../../core/reading.ts';
import { STATIC_PODS } from '../../machines/log.ts';
import { isOurs } from '../../spec/owners.ts';
import { controlPlanes } from '../../spec/types.ts';
import { apiUnavailable, type Condition, expectNoProblems, type Problem } from '../findings/condition.ts';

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
        .map((component) => ({ component, machine: name })),
    );
    const problems = wanted.flatMap(({ component, machine }): Problem[] => {
      const name = `${component}-${machine}`;
      const pod = kube.staticPods[name];
      if (pod?.ready) return [];
      const why = pod?.waiting === undefined ? '' : ` (${pod.waiting})`;
      const text = pod === undefined ? `${name} is not in the API` : `${name} is not ready${why}`;
      return [{ text, machines: [machine], subject: component }];
    });
    return expectNoProblems(problems, `${wanted.length} of ${wanted.length}`);
  },
};
