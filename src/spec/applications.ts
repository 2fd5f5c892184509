// The settings for applications, resolved. A setting without effect is absent, so it changes no stored text.
import type { ClusterFile } from './schema.ts';

export const RUNC_SHIM = 'io.containerd.runc.v2';

export interface RuntimeSpec {
  readonly binary?: string;
  readonly type?: string;
  readonly options?: Readonly<Record<string, string | number | boolean>>;
  readonly nodeSelector?: Readonly<Record<string, string>>;
}

export const ZONE_LABEL = 'topology.kubernetes.io/zone';

export interface BgpPeer {
  readonly address: string;
  readonly asn: number;
  readonly localASN?: number;
  readonly zones?: readonly string[];
}

export interface BgpSettings {
  readonly localASN: number;
  readonly peers: readonly BgpPeer[];
  readonly passwordFile?: string;
  readonly holdSeconds?: number;
}

export interface ApplicationSettings {
  readonly services?: { readonly addresses: readonly string[]; readonly bgp?: BgpSettings };
  readonly storage?: { readonly local: boolean; readonly keepDeleted?: string };
  readonly gateway?: boolean;
  readonly traefik?: { readonly extraArgs: Readonly<Record<string, string | number | boolean>> };
  /** Servers by zone. */
  readonly dns?: { readonly forward: Readonly<Record<string, readonly string[]>> };
  readonly containerd?: { readonly runtimes: Readonly<Record<string, RuntimeSpec>> };
}

/** Takes cluster.yaml or a resolved specification. */
export function applicationSettings(spec: ClusterFile['spec'] | ApplicationSettings): ApplicationSettings {
  const { services, storage, gateway, traefik, dns, containerd } = spec;
  const hasAny = (values: object = {}) => Object.keys(values).length > 0;
  return {
    services: hasAny(services?.addresses) ? services : undefined,
    storage: storage?.local ? storage : undefined,
    gateway: gateway || undefined,
    traefik: hasAny(traefik?.extraArgs) ? traefik : undefined,
    dns: hasAny(dns?.forward) ? dns : undefined,
    containerd: hasAny(containerd?.runtimes) ? containerd : undefined,
  };
}

/** In lower case and without the final dot; the root stays `.`. */
export function canonicalZone(zone: string): string {
  return zone === '.' ? zone : zone.toLowerCase().replace(/\.$/, '');
}
