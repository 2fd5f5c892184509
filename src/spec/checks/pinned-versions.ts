import { type SpecFinding, unsupported, warning } from '../problem.ts';
import { isSameMinor, PINNABLE, type Pinnable } from '../versions/pinned-versions.ts';
import { listedComponents } from '../versions/release-components.ts';
import { KUBERNETES_VERSIONS, whyUnsupported } from '../versions/releases.ts';
import { isOlder, withVPrefix } from '../versions/versions.ts';
import type { SpecView } from './view.ts';

const ANOTHER_MINOR: Readonly<Record<Pinnable, string>> = {
  runc: 'it is untested with this containerd and kubelet',
  containerd: 'it may need another configuration, and is untested with this kubelet',
  etcd: 'it has other flags and another storage version, so it changes only with Kubernetes',
};

export function* checkPinnedVersions({ spec }: SpecView): Iterable<SpecFinding> {
  const kubernetes = withVPrefix(spec.kubernetesVersion ?? '');
  if (whyUnsupported(kubernetes) !== undefined) return;
  for (const name of PINNABLE) {
    const written = spec.versions?.[name];
    if (typeof written !== 'string') continue;
    const [pin, own, path] = [withVPrefix(written), listedComponents(kubernetes)[name], ['spec', 'versions', name]];
    // The pin of an earlier Kubernetes release stays valid, so that an upgrade can begin and roll back.
    if (isOlder(pin, own) && KUBERNETES_VERSIONS.some((one) => isSameMinor(listedComponents(one)[name], pin))) {
      const message = `${name} ${pin} has no effect: Kubernetes ${kubernetes} comes with the newer ${own}`;
      yield warning(path, message, 'remove it, unless you may still roll back an upgrade');
    } else if (!isSameMinor(pin, own)) {
      const message = `${name} ${pin} is another minor version than the ${own} of Kubernetes ${kubernetes}: ${ANOTHER_MINOR[name]}`;
      yield unsupported(path, message, `remove it, or write a patch release of ${own.replace(/\.\d+$/, '')}`);
    }
  }
}
