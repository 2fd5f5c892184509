// Refuses a change while a host is not the one that cluster.yaml means, or cannot be used. Pure.

import { adviceFor } from '../../../cluster/advice/advice.ts';
import type { Observation } from '../../../cluster/observed.ts';
import type { ErrorCode } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { describeForeign } from '../../../machines/foreign.ts';
import { ETCD_DATA_DIR } from '../../../node/paths.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';

/**
 * Throws FOREIGN_MACHINE if a machine is part of another cluster, with or without quorate's mark. `command`: the one
 * that takes --wipe-foreign.
 */
export function refuseForeignMachines(spec: ClusterSpec, observed: Observation, command = 'up'): void {
  const foreign = Object.values(observed.machines).flatMap(({ name, facts }) => {
    if (facts?.cluster !== undefined && facts.cluster !== spec.name)
      return [{ name, what: `${name} is part of ${facts.cluster}` }];
    if (facts?.foreign === undefined || observed.wipeForeign?.includes(name)) return [];
    return [{ name, what: `${name} has data of ${describeForeign(facts.foreign)}` }];
  });
  if (foreign.length === 0) return;
  const facts = foreign.flatMap(({ name }) => observed.machines[name]?.facts ?? []);
  const wipe = `quorate ${command} --wipe-foreign ${foreign.map(({ name }) => name).join(' ')}`;
  const text = `these machines do not belong to cluster ${spec.name}: ${foreign.map(({ what }) => what).join(', ')}`;
  throw new QuorateError('FOREIGN_MACHINE', text, {
    hint: `check the address in cluster.yaml; ${adviceFor(spec).foreignHosts(facts, `to wipe the other cluster from these machines: ${wipe}`)}`,
  });
}

/** The unmounted disk may hold intact data, and mounting it would hide a new member's data. Throws MACHINE_UNFIT. */
export function refuseUnmounted(spec: ClusterSpec, { machines }: Observation): void {
  const names = etcdMachines(spec).flatMap(({ name }) => (machines[name]?.facts?.isEtcdDiskAway ? name : []));
  if (names.length === 0) return;
  throw new QuorateError('MACHINE_UNFIT', `the disk of ${ETCD_DATA_DIR} is not mounted on ${names.join(', ')}`, {
    hint: `if the disk is lost, remove its line from /etc/fstab, or the link to it; otherwise: quorate machine exec ${names.join(',')} -- mount -a`,
  });
}

/** Unreachable machines are skipped, but the user has to fix a failed login. */
export function refuseFailedLogins(spec: ClusterSpec, observed: Observation): void {
  const refusals: readonly ErrorCode[] = [
    'SSH_AUTH_FAILED',
    'SSH_HOST_KEY_CHANGED',
    'SSH_HOST_KEY_UNKNOWN',
    'SUDO_REFUSED',
  ];
  for (const { name } of spec.machines) {
    const error = observed.machines[name]?.error;
    const code = refusals.find((candidate) => candidate === error?.code);
    if (code !== undefined && error !== undefined) throw new QuorateError(code, error.message, { hint: error.hint });
  }
}
