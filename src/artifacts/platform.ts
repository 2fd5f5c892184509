// Where a binary or image runs: on a machine, which is Linux, or on the operator's host, which may be macOS.
import { QuorateError } from '../core/errors.ts';
import type { Artifact, Platform } from './types.ts';

/** Of machines, as Go, OCI and Debian spell them. */
export const ARCHITECTURES: readonly string[] = ['amd64', 'arm64'];

/** The architecture of this host as Go and OCI spell it: amd64, arm64. */
export function goArch(arch: string = process.arch): string {
  return arch === 'x64' ? 'amd64' : arch;
}

const FROM_UNAME: Readonly<Record<string, string>> = { x86_64: 'amd64', aarch64: 'arm64' };

/** From the output of `uname -m`. */
export function archOfUname(machine: string): string {
  return FROM_UNAME[machine] ?? machine;
}

/** The prefix of compilers, and the directory of libraries: aarch64-linux-gnu. */
export function gnuTriplet(arch: string): string {
  return `${Object.keys(FROM_UNAME).find((name) => FROM_UNAME[name] === arch) ?? arch}-linux-gnu`;
}

export function isLinuxHost(): boolean {
  return process.platform === 'linux';
}

interface Built {
  readonly platform?: Platform;
}

export function platformOf({ platform }: Built): Platform {
  return platform ?? `linux-${goArch()}`;
}

export function osOf(built: Built): string {
  return platformOf(built).replace(/-.*/, '');
}

export function archOf(built: Built): string {
  return platformOf(built).replace(/^[^-]*-/, '');
}

/** True for Linux binaries that this host can run. */
export function isNative(built: Built): boolean {
  return isLinuxHost() && platformOf(built) === platformOf({});
}

/** For machines of one architecture. Throws MACHINE_UNFIT for an unsupported one. */
export function forArch<A extends Artifact>(artifacts: readonly A[], arch: string): readonly A[] {
  if (ARCHITECTURES.includes(arch) || arch === goArch()) return forPlatform(artifacts, `linux-${arch}`);
  throw new QuorateError('MACHINE_UNFIT', `there are no binaries for the architecture "${arch}"`, {
    hint: `use machines with ${ARCHITECTURES.join(' or ')}`,
  });
}

/** For a cluster with these architectures. Manifests serve all of them. */
export function forArchitectures(
  artifacts: readonly Artifact[],
  architectures: readonly string[],
): readonly Artifact[] {
  return [...new Set(architectures.flatMap((arch) => forArch(artifacts, arch)))];
}

/** To run on the operator's host. */
export function forThisHost<A extends Artifact>(artifacts: readonly A[]): readonly A[] {
  return forPlatform(artifacts, `${process.platform}-${goArch()}`);
}

function forPlatform<A extends Artifact>(artifacts: readonly A[], platform: Platform): readonly A[] {
  return artifacts.map((one) => (one.kind === 'manifest' || platformOf(one) === platform ? one : { ...one, platform }));
}
