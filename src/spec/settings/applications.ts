// The settings for applications, resolved. A setting without effect is absent, so it changes no stored text.
import type { SpecField, SpecFields } from '../schema.ts';

export const RUNC_SHIM = 'io.containerd.runc.v2';

export type RuntimeSpec = SpecField<'containerd'>['runtimes'][string];

export const ZONE_LABEL = 'topology.kubernetes.io/zone';

export type BgpSettings = NonNullable<SpecField<'services'>['bgp']>;
export type BgpPeer = BgpSettings['peers'][number];

export type ApplicationSettings = Pick<
  SpecFields,
  'services' | 'storage' | 'gateway' | 'traefik' | 'dns' | 'containerd'
>;

/** Takes cluster.yaml or a resolved specification. */
export function applicationSettings(spec: ApplicationSettings): ApplicationSettings {
  const { services, storage, gateway, traefik, dns, containerd } = spec;
  const hasAny = (values: object = {}) => Object.keys(values).length > 0;
  return {
    services: hasAny(services?.addresses) ? services : undefined,
    storage: storage?.local ? storage : undefined,
    gateway: gateway || undefined,
    traefik: hasAny(traefik?.extraArgs) ? traefik : undefined,
    dns: hasAny(dns?.forward) || hasAny(dns?.hosts) || dns?.extraPlugins || dns?.extraServers ? dns : undefined,
    containerd: hasAny(containerd?.runtimes) ? containerd : undefined,
  };
}

/** In lower case and without the final dot; the root stays `.`. */
export function canonicalZone(zone: string): string {
  return zone === '.' ? zone : zone.toLowerCase().replace(/\.$/, '');
}
