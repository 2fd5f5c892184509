// Names of container registries, as they appear in images, mirrors and Docker credentials.
import type { RegistriesSpec } from '../types.ts';

export const DOCKER_HUB = 'docker.io';
/** Images of Docker Hub are named docker.io/…, its API has another host, and docker login has a third name. */
const DOCKER_HUB_HOSTS = ['index.docker.io', 'registry-1.docker.io', 'registry.hub.docker.com', 'hub.docker.com'];
const DOCKER_HUB_API = 'registry-1.docker.io';

/** registry.example.com:5000 for any URL, image or login of that registry. */
export function registryOf(text: string): string {
  const host = text
    .trim()
    .replace(/^[a-z]+:\/\//i, '')
    .replace(/\/.*$/, '')
    .toLowerCase();
  return DOCKER_HUB_HOSTS.includes(host) ? DOCKER_HUB : host;
}

/** The root of a registry's or mirror's API: https://mirror.example.com/v2 or https://harbor.example.com/v2/hub. */
export function apiRoot(url: string): string {
  const { origin, pathname } = new URL(url);
  const path = pathname.replace(/\/+$/, '');
  return /^\/v2(\/|$)/.test(path) ? `${origin}${path}` : `${origin}${path}/v2`;
}

/** The API root for an image name prefix: registry.example.com/k8s. Registries on loopback have no TLS. */
export function apiRootOf(prefix: string): string {
  const [, host = '', path = ''] = /^([^/]+)(.*)$/.exec(prefix) ?? [];
  const scheme = /^(localhost|127\.[\d.]+)(:\d+)?$/.test(host) ? 'http' : 'https';
  return `${scheme}://${registryOf(host) === DOCKER_HUB ? DOCKER_HUB_API : host}/v2${path}`;
}

/**
 * Mirrors' API roots to try before the registry itself. `isOurs`: the registry hosts images that quorate installs, so
 * registries.default has copies of them.
 */
export function mirrorsOf(
  { default: own, mirrors = {} }: RegistriesSpec,
  registry: string,
  isOurs: boolean,
): readonly string[] {
  const named = Object.hasOwn(mirrors, registry) ? (mirrors[registry] ?? []) : [];
  const roots = [...named.map(apiRoot), ...(isOurs && own !== undefined ? [apiRootOf(own)] : [])];
  return [...new Set(roots)];
}
