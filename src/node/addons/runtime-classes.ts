// A RuntimeClass for each further runtime of containerd (containerd/containerd.ts).
import { type Addon, NAME_ANNOTATION } from './addon.ts';

const [apiVersion, kind] = ['node.k8s.io/v1', 'RuntimeClass'];

export const runtimeClasses: Addon = {
  id: 'runtime-classes',
  about: 'A RuntimeClass for each further runtime',
  setting: 'containerd.runtimes',
  part: 'runtime',
  isWanted: ({ containerd }) => containerd !== undefined,
  objects: ({ containerd }) =>
    Object.entries(containerd?.runtimes ?? {}).map(([name, { nodeSelector }]) => ({
      apiVersion,
      kind,
      metadata: { name, annotations: { [NAME_ANNOTATION]: name } },
      handler: name,
      ...(nodeSelector === undefined ? {} : { scheduling: { nodeSelector } }),
    })),
  step: { id: 'runtime-objects', lane: 'cluster' },
  removable: (_spec, { applied = [] }) => applied.filter((object) => object.kind === kind),
  kinds: [[apiVersion, kind]],
  mayBeForeign: true,
};
