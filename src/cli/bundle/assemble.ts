// Assembles a bundle: artifacts, OS packages, quorate itself, and an SBOM that covers them all.

import {
  type BundleFile,
  bundledSystems,
  QUORATE_PROGRAM,
  README,
  SBOM,
  unbundledPackages,
} from '../../artifacts/bundle/format.ts';
import { type Bundle, bundledArchitectures } from '../../artifacts/bundle/open.ts';
import { renderSbom, type SbomComponent, sbomComponent } from '../../artifacts/bundle/sbom.ts';
import { fingerprintOf, type readSigningKey } from '../../artifacts/bundle/signature.ts';
import { artifactFile, textFile, writeBundle } from '../../artifacts/bundle/write.ts';
import { listArtifacts } from '../../artifacts/list.ts';
import { archiveDigest } from '../../artifacts/oci.ts';
import { goArch } from '../../artifacts/platform.ts';
import type { CachedArtifact } from '../../artifacts/types.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, type QuorateError } from '../../core/errors.ts';
import { hostSystem } from '../../machines/packages/debian.ts';
import { makeRepository } from '../../machines/packages/package-repository.ts';
import { VERSION } from '../version.ts';
import type { BundledCharts } from './charts.ts';
import { cliDistribution } from './own-files.ts';

/** What `quorate artifacts bundle -o json` prints. */
export interface BundleReport {
  readonly path: string;
  /** Of the machines that the bundle serves. */
  readonly architectures: readonly string[];
  /** Absent with --verify. */
  readonly kubernetesVersion?: string;
  readonly files: number;
  readonly sizeBytes?: number;
  /** Operating systems that the bundle has packages for. */
  readonly systems: readonly string[];
  readonly hasQuorate: boolean;
  /** The fingerprint of the key. */
  readonly signedBy?: string;
  /** What the bundle lacks, and why. */
  readonly problems: readonly string[];
}

/** The part of the report that comes from the checksum list. */
export function bundleReport(bundle: Bundle): Omit<BundleReport, 'problems'> {
  const { dir: path, sums } = bundle;
  const hasQuorate = sums.has(`${QUORATE_PROGRAM}/quorate`);
  return {
    path,
    architectures: bundledArchitectures(bundle),
    files: sums.size,
    systems: bundledSystems(sums),
    hasQuorate,
  };
}

interface MakeOptions {
  /** Default: the system of this host, if it has apt. */
  readonly systems?: readonly string[];
  readonly key?: Awaited<ReturnType<typeof readSigningKey>>;
  readonly charts?: BundledCharts;
  readonly hostPackages?: readonly string[];
}

/** Writes the artifacts, OS packages and quorate itself. Throws the errors of writeBundle. */
export async function makeBundle(
  ctx: Context,
  dir: string,
  kubernetesVersion: string,
  cached: readonly CachedArtifact[],
  { systems, key, charts, hostPackages = [] }: MakeOptions = {},
): Promise<BundleReport> {
  const problems: string[] = [];
  const files: BundleFile[] = [...cached.map(artifactFile), ...(charts?.files ?? [])];
  const components: SbomComponent[] = [...(await componentsOf(cached)), ...(charts?.components ?? [])];
  const architectures = bundledArchitectures({ sums: sumsOf(files) });
  for (const system of systems ?? (await hostSystem())) {
    try {
      const repository = await makeRepository(ctx, system, architectures, hostPackages);
      files.push(...repository.files);
      components.push(...repository.components);
      for (const name of unbundledPackages(sumsOf(repository.files), system, hostPackages))
        problems.push(
          `${name} is a virtual package in ${system}: list a package that provides it in spec.hostPackages`,
        );
    } catch (error) {
      if (!hasCode(error, 'HOST_UNFIT', 'COMMAND_FAILED', 'COMMAND_TIMED_OUT', 'COMMAND_NOT_FOUND')) throw error;
      problems.push(`no packages for ${system}: ${reasonOf(error)}`);
    }
  }
  const own = await cliDistribution(ctx);
  files.push(...own.files);
  components.push(...own.components);
  if (own.problem !== undefined) problems.push(own.problem);
  const subject = { name: 'kubernetes-cluster', version: kubernetesVersion };
  const all = [
    textFile(SBOM, renderSbom(subject, { version: VERSION }, components)),
    textFile(README, readme(kubernetesVersion, architectures)),
    ...files,
  ];
  await writeBundle(ctx, dir, all, { key });
  return {
    ...bundleReport({ dir, sums: sumsOf(all) }),
    kubernetesVersion,
    sizeBytes: all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    ...(key === undefined ? {} : { signedBy: fingerprintOf(key) }),
    problems,
  };
}

function sumsOf(files: readonly BundleFile[]): Bundle['sums'] {
  return new Map(files.map(({ path, sha256 }) => [path, sha256]));
}

/** One line: apt's first error, or how to add missing sources. */
function reasonOf({ code, message, hint }: QuorateError): string {
  if (code === 'HOST_UNFIT') return `${message}; ${hint}`;
  return /^[EW]: .*/m.exec(message)?.[0] ?? message;
}

async function componentsOf(cached: readonly CachedArtifact[]): Promise<SbomComponent[]> {
  const listed = await listArtifacts(cached.map(({ artifact }) => artifact));
  return await Promise.all(
    cached.map(async (entry, index) => {
      const digest = entry.artifact.kind === 'image' ? await archiveDigest(entry.path) : undefined;
      const { path } = artifactFile(entry);
      return sbomComponent(entry.artifact, { sha256: entry.sha256, source: listed[index]?.source, digest, path });
    }),
  );
}

const readme = (
  version: string,
  architectures: readonly string[],
) => `Everything for a Kubernetes ${version} cluster on hosts without a network (${architectures.join(', ')}).

  cp -r quorate /opt/              # quorate with Node.js, for ${process.platform}-${goArch()}
  /opt/quorate/quorate up -f cluster.yaml --bundle .

Check every file:  sha256sum --quiet -c SHA256SUMS
What is in here:   ${SBOM} (CycloneDX)
More:              quorate/docs/guides/offline.md
`;
