import { storedValuesOf } from '../omitted-fields.ts';
import { type SpecFinding, unsupported, warning } from '../problem.ts';
import { isSameMinor, minimumVersion, PINNABLE, type Pinnable } from '../versions/pinned-versions.ts';
import { listedComponents } from '../versions/release-components.ts';
import { KUBERNETES_VERSIONS, whyUnsupported } from '../versions/releases.ts';
import { isOlder, withVPrefix } from '../versions/versions.ts';
import type { SpecView } from './view.ts';

const ANOTHER_MINOR: Readonly<Record<Pinnable, string>> = {
  runc: 'it is untested with this containerd and kubelet',
  containerd: 'it may need another configuration, and is untested with this kubelet',
  etcd: 'it has other flags and another storage version, so it changes only with Kubernetes',
};

export function* checkPinnedVersions({ spec, omitted }: SpecView): Iterable<SpecFinding> {
  const kubernetes = withVPrefix(spec.kubernetesVersion ?? '');
  if (whyUnsupported(kubernetes) !== undefined) return;
  for (const name of PINNABLE) {
    const written = spec.versions?.[name];
    const field = `versions.${name}`;
    // Stored copies have the former default, which stands for the release's own version.
    if (typeof written !== 'string' || field in omitted || written === storedValuesOf({})[field]) continue;
    const [pin, path] = [withVPrefix(written), ['spec', 'versions', name]];
    const minimumWith = (one: string) => minimumVersion({ ...listedComponents(one), kubernetes: one }, name, pin);
    const own = minimumWith(kubernetes);
    const releases = [kubernetes, ...KUBERNETES_VERSIONS.filter((one) => isOlder(one, kubernetes))];
    // The pin of an earlier Kubernetes release stays valid, so that an upgrade can begin and roll back.
    if (isOlder(pin, own) && releases.some((one) => isSameMinor(minimumWith(one), pin))) {
      const message = `${name} ${pin} has no effect: Kubernetes ${kubernetes} comes with the newer ${own}`;
      yield warning(path, message, 'remove it, unless you may still roll back an upgrade');
    } else if (!isSameMinor(pin, own)) {
      const message = `${name} ${pin} is another minor version than the ${own} of Kubernetes ${kubernetes}: ${ANOTHER_MINOR[name]}`;
      yield unsupported(path, message, `remove it, or write a patch release of ${own.replace(/\.\d+$/, '')}`);
    }
  }
}
