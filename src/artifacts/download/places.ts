// Where quorate's images are pulled from: upstream's registry, or the registries that cluster.yaml names.
import { apiRootOf, mirrorsOf, registryOf } from '../../spec/registries.ts';
import type { RegistriesSpec } from '../../spec/types.ts';
import { NO_ACCESS, type RegistryAccess } from './registry-access.ts';

/** One repository of a registry, and a tag in it. */
export interface ImagePlace {
  /** https://registry.example.com/v2/k8s/coredns/coredns */
  readonly url: string;
  readonly tag: string;
  /** `user:password` in base64. */
  readonly login?: string;
}

/** The repositories to try for an image, in order. With registries.default set, upstream is not tried. */
export function placesOf(
  reference: string,
  registries: RegistriesSpec = {},
  { logins }: RegistryAccess = NO_ACCESS,
): readonly ImagePlace[] {
  const [, registry = '', repository = '', tag = ''] = /^([^/]+)\/(.+):([^:/]+)$/.exec(reference) ?? [];
  const mirrors = mirrorsOf(registries, registry, true);
  const roots = registries.default === undefined ? [...mirrors, apiRootOf(registry)] : mirrors;
  return roots.map((root) => {
    const login = logins.get(registryOf(root));
    return { url: `${root}/${repository}`, tag, ...(login === undefined ? {} : { login }) };
  });
}
