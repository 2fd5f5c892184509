// Where quorate's images are pulled from: upstream's registry, or the registries that cluster.yaml names.
import { apiRootOf, mirrorsOf, registryOf } from '../../spec/settings/registries.ts';
import type { RegistriesSpec } from '../../spec/types.ts';
import { ANONYMOUS_ACCESS, type RegistryAccess } from './registry-access.ts';

/** One repository of a registry, and a tag in it. */
export interface ImageLocation {
  /** https://registry.example.com/v2/k8s/coredns/coredns */
  readonly url: string;
  readonly tag: string;
  /** `user:password` in base64. */
  readonly credential?: string;
}

/** The repositories to try for an image, in order. With registries.default set, upstream is not tried. */
export function imageLocations(
  reference: string,
  registries: RegistriesSpec = {},
  { credentials }: RegistryAccess = ANONYMOUS_ACCESS,
): readonly ImageLocation[] {
  const [, registry = '', repository = '', tag = ''] = /^([^/]+)\/(.+):([^:/]+)$/.exec(reference) ?? [];
  const mirrors = mirrorsOf(registries, registry, true);
  const roots = registries.default === undefined ? [...mirrors, apiRootOf(registry)] : mirrors;
  return roots.map((root) => {
    const credential = credentials.get(registryOf(root));
    return { url: `${root}/${repository}`, tag, ...(credential === undefined ? {} : { credential }) };
  });
}
