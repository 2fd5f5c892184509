// Pasted settings that replace one of quorate's safeguards. Only warnings: they may be intended.
import { type SpecFinding, warning } from '../../problem.ts';
import { ownValue } from '../../yaml/values.ts';
import type { SpecView } from '../view.ts';

const PLUGINS = ['spec', 'apiServer', 'admission', 'plugins'];

export function* checkSafeguards(view: SpecView): Iterable<SpecFinding> {
  const plugins = ownValue(view, PLUGINS);
  for (const [index, plugin] of (Array.isArray(plugins) ? plugins : []).entries()) {
    const path = [...PLUGINS, index];
    const setting = (...fields: string[]) => ownValue(plugin, ['configuration', ...fields]);
    const [name, level] = [ownValue(plugin, ['name']), setting('defaults', 'enforce') ?? 'privileged'];
    if (
      name === 'PodSecurity' &&
      level !== 'privileged' &&
      ![setting('exemptions', 'namespaces')].flat().includes('kube-system')
    ) {
      const message = `level ${level} would refuse the pods of the control plane, kube-proxy and the pod network`;
      yield warning(
        path,
        message,
        'add kube-system to configuration.exemptions.namespaces, or use security.podSecurity',
      );
    }
    if (name === 'EventRateLimit' && !JSON.stringify(setting('limits') ?? []).match(/"(Namespace|Server)"/))
      yield warning(
        path,
        "this replaces quorate's limit on events, which keeps them from filling etcd",
        'add a limit of type Namespace',
      );
  }
}
