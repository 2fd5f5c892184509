// Options and output that the artifacts commands share.

import { Argument, Option } from 'commander';
import { knownArchitectures } from '../../../artifacts/architectures.ts';
import type { BundleOpener } from '../../../artifacts/bundle/open.ts';
import { upstreamReference } from '../../../artifacts/bundle/sbom.ts';
import {
  ADDON_FILES,
  addonArtifacts,
  allArtifacts,
  helmArtifact,
  requiredArtifacts,
  testArtifacts,
  withFips,
} from '../../../artifacts/catalog.ts';
import { type ListedArtifact, listArtifacts } from '../../../artifacts/list.ts';
import { archiveDigest } from '../../../artifacts/oci.ts';
import { ARCHITECTURES, forArchitectures, platformOf } from '../../../artifacts/platform.ts';
import { discoverRelease } from '../../../artifacts/releases/learn.ts';
import type { Artifact } from '../../../artifacts/types.ts';
import { QuorateError } from '../../../core/errors.ts';
import { cacheDir } from '../../../core/files/paths.ts';
import { bytes, count } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { didYouMean } from '../../../spec/mistakes/suggest.ts';
import { withNewDefaults } from '../../../spec/omitted-fields.ts';
import type { ClusterSpec, RegistriesSpec } from '../../../spec/types.ts';
import type { PinnedVersions } from '../../../spec/versions/pinned-versions.ts';
import { recommendedContainerd } from '../../../spec/versions/release-components.ts';
import { withVPrefix } from '../../../spec/versions/versions.ts';
import type { Invocation, Result, Session } from '../../command.ts';

/** Arguments and options that select artifacts; `pull` and `verify` have them too. */
export const SELECTION_OPTIONS = {
  arguments: [new Argument('[artifacts...]', 'names of artifacts (default: all that the cluster needs)')],
  options: [
    new Option('--kubernetes-version <version>', "default: the cluster file's"),
    new Option(
      '--arch <list>',
      `architectures of the machines: ${ARCHITECTURES.join(', ')} (default: as quorate up found them, else this host's)`,
    ).argParser(listOf('--arch', 'architecture', ARCHITECTURES)),
    new Option('--with-monitoring', 'include monitoring artifacts (default: from the cluster file)'),
    new Option('--with-cilium', 'include Cilium artifacts (default: from the cluster file)'),
    new Option('--with-tests', 'include artifacts that only tests need'),
    new Option('--fips', "use builds with Go's FIPS 140-3 module (default: from the cluster file)"),
  ],
};

/** Parses the value of an option that lists choices, separated by commas. */
export function listOf(option: string, what: string, choices: readonly string[]): (text: string) => readonly string[] {
  return (text) => {
    const names = text.split(',').map((name) => name.trim());
    const unknown = names.find((name) => !choices.includes(name));
    if (unknown === undefined) return [...new Set(names)];
    throw new QuorateError('USAGE', `${option}: unknown ${what} "${unknown}"`, {
      hint: `choose from ${choices.join(', ')}`,
    });
  };
}

export interface SelectionFlags {
  /** Also what the cluster runs until `up` gives it new defaults. */
  readonly withRunning?: boolean;
  readonly arch?: readonly string[];
  readonly kubernetesVersion?: string;
  readonly withMonitoring?: boolean;
  readonly withCilium?: boolean;
  readonly withTests?: boolean;
  readonly fips?: boolean;
}

/** What `-o json` prints. */
export interface ArtifactReport {
  readonly kubernetesVersion: string;
  readonly cacheDir: string;
  readonly artifacts: readonly (ListedArtifact & {
    /** The digest of a cached image, as container runtimes show it. */
    readonly digest?: string;
    /** The address of the release, of the image, or of the source code. */
    readonly upstream?: string;
  })[];
}

export interface Selection {
  readonly kubernetesVersion: string;
  /** From cluster.yaml. */
  readonly registries?: RegistriesSpec;
  readonly artifacts: readonly Artifact[];
}

/** Until this host has seen the cluster, an omitted pod network can be flannel. */
function asItMayRun(spec: ClusterSpec): ClusterSpec {
  const isOpen = spec.omitted?.stored === undefined && spec.omitted?.defaults['networking.cni'] === 'cilium';
  return isOpen ? { ...spec, networking: { ...spec.networking, former: 'flannel' } } : spec;
}

/** Until this host has seen the cluster, it may be new, or have its release's containerd. A new one comes first. */
function possibleVersions(
  { omitted, versions }: ClusterSpec,
  kubernetesVersion: string,
): readonly (PinnedVersions | undefined)[] {
  const isOpen = omitted?.stored === undefined && omitted?.defaults['versions.containerd'] !== undefined;
  if (!isOpen) return [versions];
  return [recommendedContainerd(kubernetesVersion), undefined].map((containerd) => ({ ...versions, containerd }));
}

/** `bundle`: searched first. Throws SPEC_UNSUPPORTED for an unknown version, USAGE for an unknown name. */
export async function selectArtifacts(
  session: Session,
  call: Invocation<SelectionFlags, [string[]]>,
  bundle: { readonly bundle?: BundleOpener } = {},
): Promise<Selection> {
  const { options: flags, args } = call;
  const [names] = args;
  const running = await session.spec({ isOffline: true });
  const { registries, monitoring: monitored, networking, ...spec } = withNewDefaults(running);
  const kubernetesVersion = withVPrefix(flags.kubernetesVersion ?? spec.kubernetesVersion);
  await discoverRelease(session.ctx, kubernetesVersion, bundle);
  const fips = flags.fips ?? spec.fips;
  const architectures = flags.arch ?? (await knownArchitectures(running));
  const [versions, ...otherVersions] = possibleVersions(running, kubernetesVersion);
  if (names.length > 0) {
    const all = allArtifacts(kubernetesVersion, versions);
    for (const name of names) requireKnown(name, all);
    const named = all.filter(({ name }) => names.includes(name));
    const chosen = named.flatMap((one) => (one.name === 'helm' ? one : forArchitectures([one], architectures)));
    return { kubernetesVersion, registries, artifacts: withFips(chosen, fips) };
  }
  const monitoring = { enabled: flags.withMonitoring === true || monitored.enabled };
  const wanted = { ...spec, networking, versions };
  const mayRun = [asItMayRun(running), ...otherVersions.map((other) => ({ ...wanted, versions: other }))];
  const needs = [wanted, ...(flags.withRunning ? mayRun : [])];
  const all = needs.flatMap((one) => requiredArtifacts({ ...one, kubernetesVersion, monitoring, fips }));
  const required = [...new Map(all.map((artifact) => [JSON.stringify(artifact), artifact])).values()];
  const added =
    flags.withCilium && networking.cni !== 'cilium' ? addonArtifacts(kubernetesVersion, ADDON_FILES.cilium) : [];
  return {
    kubernetesVersion,
    registries,
    artifacts: [
      ...forArchitectures([...required, ...withFips(added, fips)], architectures),
      ...(spec.addons?.some(({ chart }) => chart) ? [helmArtifact(fips)] : []),
      ...(flags.withTests ? testArtifacts() : []),
    ],
  };
}

function requireKnown(name: string, artifacts: readonly Artifact[]): void {
  const known = artifacts.map((artifact) => artifact.name);
  if (known.includes(name)) return;
  const meant = didYouMean(name, known);
  throw new QuorateError('USAGE', `there is no artifact "${name}"`, {
    hint:
      meant === undefined
        ? 'run: quorate artifacts list --with-monitoring --with-cilium --with-tests'
        : `did you mean ${meant}?`,
  });
}

/** The result of all three commands: what the cache holds of the selected artifacts. */
export async function showArtifacts({ kubernetesVersion, artifacts }: Selection): Promise<Result> {
  const listed = (await listArtifacts(artifacts)).map(async (entry) => {
    const digest = entry.artifact.kind === 'image' && entry.path ? await archiveDigest(entry.path) : undefined;
    return { ...entry, digest, upstream: upstreamReference(entry.artifact, entry.source) };
  });
  const report: ArtifactReport = { kubernetesVersion, cacheDir: cacheDir(), artifacts: await Promise.all(listed) };
  return { data: report, text: (theme) => render(report, theme) };
}

type Row = ArtifactReport['artifacts'][number];

/** Shortened as other tools do; `-o json` has the full value. */
export function shortDigest(digest: string | undefined): string {
  return digest?.slice(0, 'sha256:'.length + 12) ?? '-';
}

/** The repository of a workflow, or the address of an account or key; `-o json` has the full value. */
function shortSigner(signedBy = '-'): string {
  return signedBy.replace(/^https:\/\/|\/\.github\/.*|\.iam\.gserviceaccount\.com$| \(.*/g, '');
}

function render({ artifacts, cacheDir, kubernetesVersion }: ArtifactReport, theme: Theme): string {
  const { green, red, yellow } = theme.style;
  const colours = { cached: green, corrupt: red, missing: yellow };
  const platform = {
    header: 'PLATFORM',
    value: ({ artifact }: Row) => (artifact.kind === 'manifest' ? '-' : platformOf(artifact)),
  };
  const table = renderTable<Row>(
    [
      { header: 'KIND', value: ({ artifact }) => artifact.kind },
      { header: 'NAME', value: ({ artifact }) => artifact.name },
      { header: 'VERSION', value: ({ artifact }) => artifact.version },
      { header: 'STATE', value: ({ state }) => state, paint: (text, { state }) => colours[state](text) },
      { header: 'FROM', value: ({ source = '-', artifact }) => (artifact.fips ? `${source} (FIPS 140-3)` : source) },
      { header: 'DIGEST', value: ({ digest, sha256 }) => shortDigest(digest ?? (sha256 && `sha256:${sha256}`)) },
      { header: 'SIZE', value: ({ sizeBytes }) => (sizeBytes === undefined ? '-' : bytes(sizeBytes)), align: 'right' },
      { header: 'SIGNER', value: ({ signedBy }) => shortSigner(signedBy) },
      ...(artifacts.some(({ artifact }) => artifact.platform !== undefined) ? [platform] : []),
    ],
    artifacts,
    theme,
  );
  const cached = artifacts.filter(({ state }) => state === 'cached');
  const size = cached.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0);
  const total = count(artifacts.length, 'artifact');
  return `${table}\n\nKubernetes ${kubernetesVersion}: ${cached.length} of ${total} in ${cacheDir}, ${bytes(size)}`;
}
