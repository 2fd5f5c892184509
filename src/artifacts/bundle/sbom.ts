// The software bill of materials of a bundle: CycloneDX 1.6 as JSON.
import { randomUUID } from 'node:crypto';
import type { Origin } from '../cache.ts';
import { archOf, osOf } from '../platform.ts';
import { manifestUrls } from '../recipes/manifests.ts';
import { recipeOfBinary, recipesOfImage } from '../recipes/recipes.ts';
import type { Artifact } from '../types.ts';

export interface SbomComponent {
  readonly type: 'application' | 'container' | 'data' | 'library' | 'platform';
  readonly name: string;
  readonly version: string;
  /** An SPDX expression; absent if unknown. */
  readonly licence?: string;
  /** https://github.com/package-url/purl-spec */
  readonly purl: string;
  readonly sha256?: string;
  /** URL of the download or of the source code. */
  readonly url?: string;
  /** How this host obtained the component. */
  readonly source?: string;
  /** Its file in the bundle. */
  readonly path?: string;
  readonly parts?: readonly SbomComponent[];
}

/** All other projects of the catalogue are under Apache-2.0. */
const LICENCES: Readonly<Record<string, string>> = { busybox: 'GPL-2.0-only', traefik: 'MIT' };

/** `digest`: of an image, as container runtimes show it. */
export function sbomComponent(
  artifact: Artifact,
  found: { readonly sha256: string; readonly source?: Origin; readonly digest?: string; readonly path?: string },
): SbomComponent {
  const { name, version } = artifact;
  const { digest, ...file } = found;
  const url = upstreamReference(artifact, found.source);
  const common = {
    name,
    version,
    licence: LICENCES[name] ?? 'Apache-2.0',
    ...file,
    ...(url === undefined ? {} : { url }),
  };
  if (artifact.kind === 'binary') {
    const platform = artifact.platform && { arch: archOf(artifact), os: osOf(artifact) };
    return { type: 'application', purl: purl('generic', name, version, platform), ...common };
  }
  if (artifact.kind === 'manifest') return { type: 'data', purl: purl('generic', name, version), ...common };
  const repository = artifact.reference.slice(0, artifact.reference.lastIndexOf(':'));
  const qualifiers = { arch: archOf(artifact), repository_url: repository, tag: version };
  const id = repository.slice(repository.lastIndexOf('/') + 1);
  return { type: 'container', purl: purl('oci', id, digest ?? version, qualifiers), ...common };
}

/**
 * An artifact's origin: a release file, an image, or the Go module that it was built from. Artifacts that came from a
 * bundle or are not cached yet get upstream's URL.
 */
export function upstreamReference(artifact: Artifact, source?: Origin): string | undefined {
  if (artifact.kind === 'image' && source !== 'pack') return `https://${artifact.reference}`;
  if (artifact.kind === 'manifest') return manifestUrls(artifact)[0]?.replace(/\/[^/]*$/, '/');
  const recipe = artifact.kind === 'binary' ? recipeOfBinary(artifact) : recipesOfImage(artifact).binaries[0];
  const [module] = recipe?.project.modules ?? [];
  const code = module && `https://pkg.go.dev/${module.path}@${module.version}`;
  return artifact.kind === 'image' || source === 'build' ? code : (recipe?.release?.url ?? code);
}

export function purl(
  type: string,
  name: string,
  version: string,
  qualifiers: Readonly<Record<string, string>> = {},
): string {
  const pairs = Object.entries(qualifiers).map(([key, value]) => `${key}=${encodeURIComponent(value)}`);
  const path = name.split('/').map(encodeURIComponent).join('/');
  return `pkg:${type}/${path}@${encodeURIComponent(version)}${pairs.length === 0 ? '' : `?${pairs.sort().join('&')}`}`;
}

/** `subject`: what the bundle is for. */
export function renderSbom(
  subject: { readonly name: string; readonly version: string },
  tool: { readonly version: string },
  components: readonly SbomComponent[],
  now = new Date(),
): string {
  const document = {
    $schema: 'http://cyclonedx.org/schema/bom-1.6.schema.json',
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    serialNumber: `urn:uuid:${randomUUID()}`,
    version: 1,
    metadata: {
      timestamp: now.toISOString(),
      tools: { components: [{ type: 'application', name: 'quorate', version: tool.version }] },
      component: { type: 'platform', 'bom-ref': 'bundle', ...subject },
    },
    components: components.map((component) => render(component)),
  };
  return `${JSON.stringify(document, null, 1)}\n`;
}

function render({ type, name, version, licence, purl: id, sha256, url, source, path, parts }: SbomComponent): object {
  const properties = Object.entries({ 'quorate:path': path, 'quorate:source': source }).flatMap(([key, value]) =>
    value === undefined ? [] : [{ name: key, value }],
  );
  return {
    type,
    // A package can be in the bundle for several systems.
    'bom-ref': path === undefined ? id : `${id}#${path}`,
    name,
    version,
    ...(sha256 === undefined ? {} : { hashes: [{ alg: 'SHA-256', content: sha256 }] }),
    ...(licence === undefined ? {} : { licenses: [{ expression: licence }] }),
    purl: id,
    ...(url === undefined ? {} : { externalReferences: [{ type: 'distribution', url }] }),
    ...(properties.length === 0 ? {} : { properties }),
    ...(parts === undefined ? {} : { components: parts.map((part) => render(part)) }),
  };
}
