// `quorate certs renew`: issues certificates again, one machine at a time. It needs nothing from the API, so it also
// works after every certificate has expired.

import { awaitReloaded } from '../change/certificates/await-certificates.ts';
import { issueLeafCertificates } from '../change/certificates/certificates.ts';
import { refuseNewNames } from '../change/certificates/company-cas.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../change/engine/change-cluster.ts';
import { MACHINES_ONLY } from '../change/engine/pass.ts';
import { observeWithRetries } from '../change/open/open-cluster.ts';
import { openFleet } from '../change/open/open-fleet.ts';
import type { ChangePlan } from '../change/plan/change-plan.ts';
import { type Phase, SERIAL_LANE, type Step } from '../change/plan/step.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Observation } from '../cluster/observed.ts';
import { clusterView } from '../cluster/view/view.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { count } from '../core/terminal/format.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { renewingMachines } from '../node/jobs/renewal.ts';
import { type ExpectedCertificate, leafCertificatesOf } from '../pki/expected.ts';
import { daysLeft, tryParseCertificate } from '../pki/inspect.ts';
import { CA_NAMES, certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../pki/names.ts';
import { RENEW_BELOW_DAYS } from '../pki/problems.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../spec/types.ts';
import { awaitApi, awaitMachine } from './await-renewed.ts';
import { caPathOf } from './kubeadm.ts';
import { meshRenewalPhase } from './mesh.ts';
import { kubeadmRenewal, type NotRenewed, notRenewable } from './renew-kubeadm.ts';
import { type CertificateFilter, validateCertificateFilter } from './survey.ts';

export interface RenewalReport extends ChangeReport {
  /** Absent if every chosen certificate of the reachable machines was renewed. */
  readonly notRenewed?: readonly NotRenewed[];
}

/** Throws USAGE, MACHINE_NOT_FOUND, PKI_INVALID for an expired CA, and changeCluster's errors. */
export function renewCertificates(
  ctx: Context,
  spec: ClusterSpec,
  choice: CertificateFilter,
  options: ChangeOptions,
): Promise<RenewalReport> {
  validateCertificateFilter(spec, choice);
  return changeCluster(ctx, spec, { ...options, verb: 'certs renew' }, async ({ apply }) => {
    const fleet = openFleet(ctx, spec, options);
    // With expired certificates, no wait brings the cluster back.
    const isExpired = hasExpired(spec, await observe(ctx, fleet, MACHINES_ONLY));
    const observed = await (isExpired ? observe(ctx, fleet) : observeWithRetries(ctx, fleet));
    refuseExpiredCas(observed);
    const ofMesh = choice.machines ? [] : [meshRenewalPhase(choice.names, choice.withinDays)];
    const plan: ChangePlan = isOurs(spec, 'pki')
      ? { phases: [renewalPhase(choice), ...ofMesh], mode: hasExpired(spec, observed) ? 'recovery' : 'normal' }
      : kubeadmRenewal(ctx, spec, observed, choice);
    const notRenewed = isOurs(spec, 'pki') ? [] : notRenewable(spec, observed, choice);
    const { report } = await apply({ fleet, observed }, plan);
    return notRenewed.length === 0 ? report : { ...report, notRenewed };
  });
}

/** A certificate expires no later than its CA. */
function refuseExpiredCas({ machines, takenAtMs }: Observation): void {
  for (const { name, facts } of Object.values(machines)) {
    for (const path of CA_NAMES.map((ca) => (facts ? caPathOf(facts.layout, ca) : certificatePath(ca)))) {
      const notAfter = tryParseCertificate(facts?.certificates[path])?.notAfter;
      if (notAfter === undefined || notAfter.getTime() > takenAtMs) continue;
      const text = `the CA ${path} on ${name} expired on ${notAfter.toISOString().slice(0, 10)}`;
      throw new QuorateError('PKI_INVALID', text, {
        hint: 'certificates expire with their CA: replace the CA first',
      });
    }
  }
}

/**
 * Whether a certificate of a control plane or member has expired. If so, the cluster may be down, and the renewal does
 * not wait for health.
 */
export function hasExpired(spec: ClusterSpec, observed: Observation): boolean {
  return renewingMachines(spec).some((machine) => {
    const certificates = observed.machines[machine.name]?.facts?.certificates ?? {};
    return leafCertificatesOf(spec, machine).some(({ path }) => {
      const info = tryParseCertificate(certificates[path]);
      return info !== undefined && info.notAfter.getTime() <= observed.takenAtMs;
    });
  });
}

export function renewalPhase(choice: CertificateFilter): Phase {
  return {
    id: 'renew-certificates',
    issuesCertificates: true,
    title: 'Renew certificates, one machine at a time',
    needs: 'best-effort',
    precheck: (_ctx, { fleet }, observed) => refuseNewNames(fleet.spec, observed),
    plan: (spec, observed) => {
      const { leaderLast } = clusterView(spec, observed);
      const order = [
        ...leaderLast(machinesOf(spec, 'etcd')),
        ...leaderLast(machinesOf(spec, 'control-plane')),
        ...machinesOf(spec, 'worker'),
      ];
      const isClusterRunning = !hasExpired(spec, observed);
      const steps = order.flatMap((machine) => renewalSteps(spec, observed, machine, choice, isClusterRunning));
      return steps.length === 0 || isClusterRunning ? steps : [...steps, awaitApi(observed)];
    },
  };
}

function renewalSteps(
  spec: ClusterSpec,
  observed: Observation,
  machine: MachineSpec,
  choice: CertificateFilter,
  isClusterRunning: boolean,
): Step[] {
  const { name } = machine;
  const facts = observed.machines[name]?.facts;
  if (facts === undefined || (choice.machines && !choice.machines.includes(name))) return [];
  const leaves = chosenLeaves(spec, machine, facts, choice, observed.takenAtMs);
  if (leaves.length === 0) return [];
  const least = Math.min(...leaves.map((leaf) => daysOf(facts, leaf, observed.takenAtMs)));
  return [
    {
      id: `${name}/renew`,
      lane: SERIAL_LANE,
      machine: name,
      title: `renew ${count(leaves.length, 'certificate')} (${leaves.map((leaf) => leaf.name).join(', ')})`,
      why: least < 0 ? 'a certificate has expired or is unreadable' : `the earliest expires in ${count(least, 'day')}`,
      run: async (ctx, tools) => {
        await issueLeafCertificates(ctx, tools, spec, machine, leaves);
        // A running kubelet keeps its certificate in memory (client-go, util/certificate). Pods keep running.
        if (leaves.some(({ path }) => path === KUBELET_CLIENT_LINK.path)) {
          const argv = ['systemctl', 'restart', 'kubelet.service'];
          await tools.fleet.machine(name).exec(ctx, argv, { timeoutMs: 60_000 });
        }
        await awaitReloaded(ctx, tools, spec, machine, leaves, isClusterRunning ? 'wait' : 'let be');
        if (isClusterRunning) await awaitMachine(ctx, tools, spec, machine);
      },
    },
  ];
}

/** -1 for a missing or unreadable certificate. */
function daysOf({ certificates }: MachineFacts, { path }: ExpectedCertificate, nowMs: number): number {
  const info = tryParseCertificate(certificates[path]);
  return info === undefined ? -1 : daysLeft(info, nowMs);
}

function chosenLeaves(
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
  { names, withinDays }: CertificateFilter,
  nowMs: number,
): readonly ExpectedCertificate[] {
  return leafCertificatesOf(spec, machine).filter((leaf) => {
    const days = daysOf(facts, leaf, nowMs);
    const hasJoined = facts.files[KUBELET_CONF_PATH] !== undefined;
    if (machine.role === 'worker' && !hasJoined) return false;
    if (names !== undefined && !names.includes(leaf.name)) return false;
    // Kubelets renew their own certificates, so the key never leaves the machine. quorate steps in only if that failed.
    if (leaf.kind === 'kubelet' && names === undefined && days >= RENEW_BELOW_DAYS) return false;
    return withinDays === undefined || days < withinDays;
  });
}
