// Inspects every certificate, on disk and as served, for `quorate certs list` and `check`. Machines need no API.

import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import {
  type ClusterCertificates,
  checkCertificates,
  type MachineCertificates,
} from '../cluster/certificates/conditions.ts';
import { readServingFacts } from '../cluster/certificates/served.ts';
import type { CheckedCondition } from '../cluster/findings/condition.ts';
import { observe } from '../cluster/observe/observe.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import type { Fleet } from '../machines/fleet.ts';
import { nodeBackend } from '../node/backend.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { leafCertificatesOf } from '../pki/expected.ts';
import {
  type CertificateRow,
  certificateInventory,
  type MissingCertificate,
  type ServedPort,
  servedPort,
} from '../pki/inventory.ts';
import { meshLeaves } from '../pki/mesh.ts';
import { ENCRYPTION_CONFIG_PATH, KUBELET_CONF_PATH, keyPath, SA_KEY_PATH, SA_PUB_PATH } from '../pki/names.ts';
import { isOurs } from '../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { isNode } from '../spec/types.ts';
import { kubeadmLeaves } from './kubeadm.ts';
import { surveyMesh } from './mesh.ts';
import { discoveredPki } from './survey-kubeadm.ts';

async function surveyCertificates(
  ctx: Context,
  spec: ClusterSpec,
  options: DriverOptions,
  withSecrets = true,
): Promise<ClusterCertificates> {
  const fleet = openFleet(ctx, spec, options);
  const seen = await observe(ctx, fleet, { parts: [] });
  const answers = await mapLimit(spec.machines, MACHINES_AT_ONCE, async (machine) => {
    const { name } = machine;
    const { facts, error, state = 'unknown' } = seen.machines[name] ?? {};
    if (facts === undefined) return { silent: [{ name, reason: error?.message ?? `the machine is ${state}` }] };
    try {
      return { machines: [await surveyMachine(ctx, fleet, machine, facts, seen.takenAtMs)] };
    } catch (cause) {
      if (ctx.signal.aborted) throw cause;
      return { silent: [{ name, reason: messageOf(cause) }] };
    }
  });
  const mesh = withSecrets ? await surveyMesh(ctx, fleet, seen.takenAtMs) : { silent: [] };
  return {
    ...mesh,
    cluster: spec.name,
    takenAtMs: seen.takenAtMs,
    machines: answers.flatMap(({ machines = [] }) => machines),
    silent: [...answers, mesh].flatMap(({ silent = [] }) => silent),
  };
}

async function surveyMachine(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  facts: MachineFacts,
  nowMs: number,
): Promise<MachineCertificates> {
  const { spec } = fleet;
  const { certificates, files, renewal, layout } = facts;
  const isKubeadms = !isOurs(spec, 'pki');
  const asked = nodeBackend(spec).ports(spec, machine, layout, certificates);
  const found = isKubeadms ? { leaves: kubeadmLeaves(spec, facts), pkiDir: layout.pkiDir } : {};
  const { presented, kubeconfigs, programs } = await readServingFacts(ctx, fleet.machine(machine.name), asked);
  const ports = asked.map((port) => servedPort(port, presented[port.target], certificates));
  return {
    machine,
    ...certificateInventory(spec, { machine, certificates, served: ports, ...found }, nowMs),
    ports,
    kubeconfigs,
    programs,
    certificates,
    digests: Object.fromEntries(Object.entries(files).map(([path, { sha256 }]) => [path, sha256])),
    ...(renewal ? { renewal } : {}),
    ...(isKubeadms ? { discovered: discoveredPki(spec, machine, facts) } : {}),
  };
}

/** A filter for certificates. An absent field matches all. */
export interface CertificateFilter {
  /** As `certs list` shows them: apiserver, etcd-server, admin.conf. */
  readonly names?: readonly string[];
  readonly machines?: readonly string[];
  /** Only those that expire within so many days, or have expired. */
  readonly withinDays?: number;
}

/** Throws USAGE and MACHINE_NOT_FOUND for names that do not exist. */
export function validateCertificateFilter(spec: ClusterSpec, { names = [], machines = [] }: CertificateFilter): void {
  const known = [
    ...new Set(spec.machines.flatMap((machine) => leafCertificatesOf(spec, machine).map(({ name }) => name))),
    ...meshLeaves(spec).map(({ name }) => name),
  ];
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    const hint = `choose among: ${known.join(', ')}`;
    throw new QuorateError('USAGE', `there is no certificate ${unknown.join(', ')} to renew`, { hint });
  }
  const strangers = machines.filter((name) => !spec.machines.some((machine) => machine.name === name));
  if (strangers.length > 0) {
    throw new QuorateError('MACHINE_NOT_FOUND', `there is no machine ${strangers.join(', ')} in cluster ${spec.name}`);
  }
}

/** As `-o json` shows it. */
export interface CertificateList {
  readonly cluster: string;
  readonly certificates: readonly CertificateRow[];
  readonly missing: readonly MissingCertificate[];
  /** Ports whose component generates its certificate in memory. */
  readonly inMemory: readonly (ServedPort & { readonly machine: string })[];
  readonly silent: ClusterCertificates['silent'];
}

/** Throws MACHINE_NOT_FOUND. */
export async function listCertificates(
  ctx: Context,
  spec: ClusterSpec,
  choice: Omit<CertificateFilter, 'names'> = {},
  options: DriverOptions = {},
): Promise<CertificateList> {
  validateCertificateFilter(spec, choice);
  const { withinDays, machines: wanted } = choice;
  const narrowed = { ...spec, machines: spec.machines.filter(({ name }) => wanted?.includes(name) ?? true) };
  const { machines, secrets = [], silent } = await surveyCertificates(ctx, narrowed, options, wanted === undefined);
  const holders = [...machines, ...secrets];
  return {
    cluster: spec.name,
    certificates: holders
      .flatMap(({ rows }) => rows)
      .filter(({ daysLeft }) => withinDays === undefined || daysLeft < withinDays),
    missing: holders.flatMap(({ missing }) => missing),
    inMemory: machines.flatMap(({ machine, ports }) =>
      ports.filter(({ path }) => path === undefined).map((port) => ({ ...port, machine: machine.name })),
    ),
    silent,
  };
}

export interface CertificateCheck {
  readonly cluster: string;
  /** Everything was read, and no condition has failed. */
  readonly good: boolean;
  /** What could not be read on machines that answer. */
  readonly unchecked: readonly string[];
  readonly conditions: readonly CheckedCondition[];
  /** Certificates of an adopted cluster that quorate cannot renew. Absent without any. */
  readonly warnings?: readonly string[];
}

/** Problems are a result, not an error. */
export async function checkAllCertificates(
  ctx: Context,
  spec: ClusterSpec,
  options: DriverOptions = {},
): Promise<CertificateCheck> {
  return evaluateCertificates(spec, await surveyCertificates(ctx, spec, options));
}

export function evaluateCertificates(spec: ClusterSpec, survey: ClusterCertificates): CertificateCheck {
  const conditions = checkCertificates(spec, survey);
  const unchecked = uncheckedCertificates(survey);
  const good = unchecked.length === 0 && conditions.every(({ state }) => state === 'ok');
  const warnings = survey.machines.flatMap(({ discovered }) => discovered?.warnings ?? []);
  return { cluster: spec.name, good, conditions, unchecked, ...(warnings.length === 0 ? {} : { warnings }) };
}

/** Every control plane has these files, whatever the etcd topology. */
const ON_CONTROL_PLANES = [keyPath('ca'), SA_KEY_PATH, SA_PUB_PATH, ENCRYPTION_CONFIG_PATH];

export function uncheckedCertificates({ machines }: ClusterCertificates): readonly string[] {
  return machines.flatMap((seen) => gapsOf(seen).map((gap) => `${seen.machine.name}: ${gap}`));
}

function gapsOf({ machine, kubeconfigs, programs, digests, discovered }: MachineCertificates): readonly string[] {
  const isPlane = machine.role === 'control-plane';
  const unread = discovered?.gaps ?? [
    ...(isNode(machine) && !kubeconfigs.some(({ path }) => path === KUBELET_CONF_PATH) ? [KUBELET_CONF_PATH] : []),
    ...(isPlane ? ON_CONTROL_PLANES.filter((path) => digests[path] === undefined) : []),
  ];
  return [
    ...unread.map((path) => `${path} cannot be read`),
    ...(isPlane && Object.keys(programs).length === 0 ? ['no scheduler or controller manager was found'] : []),
  ];
}
