// The packages that machines need, whatever their distribution.
import type { MachineFacts } from '../../node/facts/facts.ts';
import { DISTRIBUTIONS, distributionOf, type PackageManager, type Purpose, packageManagerOf } from './distribution.ts';

/** Every package that a machine may need. The machine's facts list which are installed. */
export const HOST_PACKAGES: readonly string[] = DISTRIBUTIONS.flatMap(({ packages }) =>
  Object.values(packages?.names ?? {}).flat(),
);

/** HOST_PACKAGES, and those of spec.hostPackages. */
export function allPackages(listed: readonly string[] = []): readonly string[] {
  return [...new Set([...HOST_PACKAGES, ...listed])];
}

interface Duties {
  /** Absent if the machine is no load balancer. */
  readonly balancer?: 'haproxy' | 'nginx';
  readonly hasNodeBalancer?: boolean;
  readonly isControlPlane: boolean;
  /** Backups are copied to a bucket. */
  readonly hasBucket: boolean;
}

/** Sorted. */
export function missingPackages(
  facts: MachineFacts,
  { balancer, hasNodeBalancer, isControlPlane, hasBucket }: Duties,
): readonly string[] {
  const purposes: Purpose[] = ['node'];
  if (balancer !== undefined) purposes.push(balancer, 'virtual-ip');
  if (hasNodeBalancer && balancer !== 'haproxy') purposes.push('haproxy');
  if (isControlPlane) purposes.push('encryption');
  if (isControlPlane && hasBucket) purposes.push('bucket');
  const wanted = purposes.flatMap((purpose) => distributionOf(facts.os).packages?.names[purpose] ?? []);
  return wanted.filter((name) => !facts.packages.includes(name)).sort();
}

/** Throws MACHINE_UNFIT, HOST_PACKAGES_MISSING, COMMAND_FAILED. */
export const installPackages: PackageManager['install'] = async (ctx, machine, facts, ...rest) =>
  await packageManagerOf(machine.name, facts.os).install(ctx, machine, facts, ...rest);
