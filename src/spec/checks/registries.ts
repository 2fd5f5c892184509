import { assignment } from '../mistakes/fixes.ts';
import { invalid, type SpecFinding, type SpecPath, warning } from '../problem.ts';
import { DOCKER_HUB, registryOf } from '../settings/registries.ts';
import { REGISTRY } from '../syntax.ts';
import type { SpecView } from './view.ts';

const REGISTRIES: SpecPath = ['spec', 'registries'];
const PROXY: SpecPath = ['spec', 'proxy'];

export function* checkRegistries({ spec }: SpecView): Iterable<SpecFinding> {
  const { default: own, mirrors, caFiles, credentialsFile, credentialsFor } = spec.registries ?? {};
  for (const [field, entries] of Object.entries({ mirrors, caFiles })) {
    for (const [name, value] of Object.entries(entries ?? {})) yield* checkName([...REGISTRIES, field], name, value);
  }
  for (const [index, name] of (credentialsFor ?? []).entries()) {
    if (typeof name !== 'string' || (name === registryOf(name) && REGISTRY.test(name))) continue;
    const meant = REGISTRY.test(registryOf(name)) ? registryOf(name) : undefined;
    const fix = meant === undefined ? 'write the registry as HOST or HOST:PORT' : `write: ${meant}`;
    yield invalid([...REGISTRIES, 'credentialsFor', index], whyNoName(name), fix);
  }
  if (credentialsFor?.length && credentialsFile === undefined) {
    const message = 'spec.registries.credentialsFor has no effect without credentialsFile';
    const fix = 'add, for example: credentialsFile: ~/.docker/config.json';
    yield invalid([...REGISTRIES, 'credentialsFor'], message, fix, { at: 'key' });
  }
  const host = own?.split('/', 1)[0] ?? '';
  if (own && registryOf(host) !== host) {
    const path = [...REGISTRIES, 'default'];
    yield invalid(path, hubMessage(host), `write: ${assignment(path, `${DOCKER_HUB}${own.slice(host.length)}`)}`);
  }
}

/** containerd selects a registry by the host part of an image name. */
function* checkName(parent: SpecPath, name: string, value: unknown): Iterable<SpecFinding> {
  const meant = registryOf(name);
  if (name === meant && REGISTRY.test(name)) return;
  const path = [...parent, name];
  const isName = REGISTRY.test(meant);
  // null marks an invalid value, which was already reported.
  const isWhole = value !== null && !(Array.isArray(value) && value.includes(null));
  const example = isWhole ? assignment([...parent, meant], value) : meant;
  const fix = isName ? `write: ${example}` : 'write the registry as HOST or HOST:PORT';
  yield invalid(path, whyNoName(name), fix, { at: 'key' });
}

function hubMessage(host: string): string {
  return `${host} is Docker Hub, whose images are named ${DOCKER_HUB}/…`;
}

function whyNoName(name: string): string {
  const isName = REGISTRY.test(registryOf(name));
  if (registryOf(name) === DOCKER_HUB && REGISTRY.test(name)) return hubMessage(name);
  if (name.includes('://')) return `"${name}" is a URL, not the name of a registry`;
  if (isName && name.includes('/')) return `"${name}" has a path, but this setting applies to whole registries`;
  return `"${name}" is not the name of a registry, as in docker.io/library/nginx`;
}

export function* checkProxy({ spec: { proxy } }: SpecView): Iterable<SpecFinding> {
  if (!proxy) return;
  if (proxy.http === undefined && proxy.https === undefined) {
    const message = 'spec.proxy names no proxy';
    yield invalid(PROXY, message, 'add, for example: https: http://proxy.example.com:3128', { at: 'key' });
  } else if (proxy.https === undefined) {
    const message = 'spec.proxy has no https, so the machines pull images without a proxy';
    yield warning(PROXY, message, 'add the same URL as https', { at: 'key' });
  } else if (proxy.http === undefined) {
    const message = 'spec.proxy has no http, so the machines fetch packages from http:// sources without a proxy';
    yield warning(PROXY, message, 'add the same URL as http', { at: 'key' });
  }
}
