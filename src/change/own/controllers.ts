// In a new cluster, controller manager and scheduler start once an API server is ready. Before that, each refused
// request doubles the pause of their informers, up to a minute, and they compete with the API server for CPU.
import { clusterView } from '../../cluster/view/view.ts';
import { filesOf } from '../../node/component.ts';
import { staticPods } from '../../node/control-plane/static-pods.ts';
import { API_SERVER_MANIFEST, MANIFESTS_DIR } from '../../node/paths.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { writeManagedFiles, writtenCopyPath } from '../files/written.ts';
import type { Step } from '../plan/step.ts';

const MANIFESTS = ['kube-controller-manager', 'kube-scheduler'].map((name) => `${MANIFESTS_DIR}/${name}.yaml`);

/** The manifests that controllerSteps writes. One that has a copy was written before, and is repaired like any file. */
export function pendingControllers({ spec, observed, machine, facts }: FileGroupInput): readonly string[] {
  if (machine.role !== 'control-plane') return [];
  const hasCopy = (path: string) => writtenCopyPath(path) in facts.files;
  if (clusterView(spec, observed).life !== 'new' && !hasCopy(API_SERVER_MANIFEST)) return [];
  return MANIFESTS.filter((path) => !(path in facts.files) && !hasCopy(path));
}

/** At most one step. */
export function controllerSteps(input: FileGroupInput): Step[] {
  const pending = pendingControllers(input);
  if (pending.length === 0) return [];
  const { name } = input.machine;
  return [
    {
      id: `${name}/controllers`,
      lane: name,
      machine: name,
      title: 'start the controller manager and the scheduler',
      why: 'they need a ready API server',
      run: async (ctx, tools) => {
        const files = filesOf(staticPods, input).filter(({ path }) => pending.includes(path));
        await tools.kube(ctx);
        await writeManagedFiles(ctx, tools.fleet.machine(name), files);
      },
    },
  ];
}
