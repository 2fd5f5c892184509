import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import type { CheckState } from '../../core/check.ts';
import type { Context } from '../../core/context.ts';
import { hostInstall } from '../../core/package-hints.ts';
import type { OfPart } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Host } from './host.ts';

export interface HostFinding {
  /** warning: `quorate up` works, with consequences. failed: it would fail. */
  readonly state: CheckState;
  readonly evidence: string;
  /** A command or a change to cluster.yaml. */
  readonly fix?: string;
  /** Missing Debian packages, which `fix` installs. */
  readonly packages?: readonly string[];
}

export interface HostCheckInput {
  readonly host: Host;
  readonly spec: ClusterSpec;
  /** Opens a bundle with artifacts that are not in the cache yet. */
  readonly bundle?: BundleOpener;
}

export interface HostCheck {
  /** kebab-case. Scripts depend on it. */
  readonly id: string;
  /** What should be true. */
  readonly title: string;
  /** The check applies only to local machines. */
  readonly onlyLocal?: boolean;
  /** The check reads /proc, or runs Linux's tools. */
  readonly onlyLinux?: boolean;
  /** The check applies only where quorate owns this part. `why`: the evidence elsewhere. */
  readonly onlyOurs?: OfPart & { readonly why: string };
  run(ctx: Context, input: HostCheckInput): Promise<HostFinding>;
}

export function ok(evidence: string): HostFinding {
  return { state: 'ok', evidence };
}

export function warning(evidence: string, fix: string): HostFinding {
  return { state: 'warning', evidence, fix };
}

export function failed(evidence: string, fix: string): HostFinding {
  return { state: 'failed', evidence, fix };
}

export function missingToolsFinding(
  state: 'warning' | 'failed',
  evidence: string,
  packages: readonly string[],
): HostFinding {
  return { state, evidence, fix: installCommand(packages), packages };
}

export function installCommand(packages: readonly string[]): string {
  return hostInstall(packages, { isUnattended: true });
}

export function skipped(evidence: string): HostFinding {
  return { state: 'not-applicable', evidence };
}

export function unchecked(evidence: string): HostFinding {
  return { state: 'unknown', evidence };
}

export function isLocal(spec: ClusterSpec): boolean {
  return spec.machines.some((machine) => machine.driver === 'local');
}
