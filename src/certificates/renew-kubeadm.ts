// `quorate certs renew` on a kubeadm cluster: each machine's own kubeadm renews, one machine at a time.

import { awaitReloaded } from '../change/certificates/await-certificates.ts';
import { signalProgram } from '../change/machine/processes.ts';
import type { ChangePlan } from '../change/plan/change-plan.ts';
import { type Phase, SERIAL_LANE, type Step } from '../change/plan/step.ts';
import type { Toolbox } from '../change/plan/toolbox.ts';
import { COMPONENT_LEASES } from '../cluster/kube/elections.ts';
import type { Observation } from '../cluster/observed.ts';
import { clusterView } from '../cluster/view/view.ts';
import type { Context } from '../core/context.ts';
import { count } from '../core/terminal/format.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { flagOf } from '../node/facts/layout.ts';
import { kubeadmPorts } from '../node/kubeadm-pki.ts';
import type { KeyPair } from '../pki/certificate.ts';
import type { ExpectedCertificate } from '../pki/expected.ts';
import { daysLeft, tryParseCertificate } from '../pki/inspect.ts';
import { RENEW_BELOW_DAYS, URGENT_BELOW_DAYS } from '../pki/problems.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec, machinesOf } from '../spec/types.ts';
import { awaitApi, awaitMachine } from './await-renewed.ts';
import {
  caKeyPathOf,
  caPathOf,
  describeNotRenewable,
  kubeadmLeaves,
  renewWithKubeadm,
  replaceKubeletCertificate,
  rollBackRenewal,
  whyNotRenewable,
} from './kubeadm.ts';
import type { CertificateFilter } from './survey.ts';

interface Leaf extends ExpectedCertificate {
  readonly days: number;
}

/** One machine's part of a renewal. */
interface Renewal {
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
  readonly leaves: readonly Leaf[];
  readonly left: readonly NotRenewed[];
  readonly warnings: readonly string[];
}

/** A certificate that was chosen, and keeps its expiry date. */
export interface NotRenewed {
  readonly machine: string;
  readonly name: string;
  readonly reason: string;
}

export function notRenewable(
  spec: ClusterSpec,
  observed: Observation,
  choice: CertificateFilter,
): readonly NotRenewed[] {
  return renewalsOf(spec, observed, choice).flatMap(({ left }) => left);
}

/** Warns of the chosen certificates that cannot be renewed. */
export function kubeadmRenewal(
  ctx: Context,
  spec: ClusterSpec,
  observed: Observation,
  choice: CertificateFilter,
): ChangePlan {
  for (const text of renewalsOf(spec, observed, choice).flatMap(({ warnings }) => warnings))
    ctx.emit('warning', { text, isLeftUndone: true });
  return { phases: [kubeadmRenewalPhase(choice)], mode: hasExpired(spec, observed) ? 'recovery' : 'normal' };
}

export function kubeadmRenewalPhase(choice: CertificateFilter): Phase {
  return {
    id: 'renew-certificates',
    issuesCertificates: true,
    title: 'Renew certificates with kubeadm, one machine at a time',
    needs: 'best-effort',
    plan: (spec, observed) => {
      const isClusterRunning = !hasExpired(spec, observed);
      const steps = renewalsOf(spec, observed, choice)
        .filter(({ leaves }) => leaves.length > 0)
        .map((renewal) => renewalStep(spec, observed, renewal, isClusterRunning));
      return steps.length === 0 || isClusterRunning ? steps : [...steps, awaitApi(observed)];
    },
  };
}

function leavesOf(spec: ClusterSpec, facts: MachineFacts, nowMs: number): readonly Leaf[] {
  return kubeadmLeaves(spec, facts).map((leaf) => {
    const info = tryParseCertificate(facts.certificates[leaf.path]);
    return { ...leaf, days: info === undefined ? Number.NaN : daysLeft(info, nowMs) };
  });
}

function hasExpired(spec: ClusterSpec, { machines, takenAtMs }: Observation): boolean {
  return spec.machines.some(({ name, role }) => {
    const facts = machines[name]?.facts;
    return role !== 'worker' && facts !== undefined && leavesOf(spec, facts, takenAtMs).some(({ days }) => days < 0);
  });
}

function renewalsOf(spec: ClusterSpec, observed: Observation, choice: CertificateFilter): readonly Renewal[] {
  const { leaderLast } = clusterView(spec, observed);
  const { names, machines, withinDays } = choice;
  const order = [
    ...leaderLast(machinesOf(spec, 'etcd')),
    ...leaderLast(controlPlanes(spec)),
    ...machinesOf(spec, 'worker'),
  ];
  return order.flatMap((machine) => {
    const facts = observed.machines[machine.name]?.facts;
    if (facts === undefined || (machines && !machines.includes(machine.name))) return [];
    const chosen = leavesOf(spec, facts, observed.takenAtMs).filter(({ name, kind, days }) => {
      // Kubelets renew their own certificates. quorate steps in only if that failed.
      if (names === undefined ? kind === 'kubelet' && days >= RENEW_BELOW_DAYS : !names.includes(name)) return false;
      return withinDays === undefined || !(days >= withinDays);
    });
    const [own, kubelet] = [
      chosen.filter(({ kind }) => kind !== 'kubelet'),
      chosen.filter(({ kind }) => kind === 'kubelet'),
    ];
    const canSign = caHolder(spec, observed) !== undefined;
    const noKey = 'no reachable control plane has ca.key';
    const keyless = `quorate cannot renew kubelet-client of ${machine.name}: ${noKey}`;
    const whyLeft = (leaf: Leaf) =>
      leaf.kind !== 'kubelet' ? whyNotRenewable(facts, leaf) : canSign ? undefined : noKey;
    return {
      machine,
      facts,
      leaves: [...own, ...kubelet].filter((leaf) => whyLeft(leaf) === undefined),
      left: chosen.flatMap((leaf) => {
        const reason = whyLeft(leaf);
        return reason === undefined ? [] : [{ machine: machine.name, name: leaf.name, reason }];
      }),
      warnings: [...describeNotRenewable(machine.name, facts, own), ...(canSign ? [] : kubelet.map(() => keyless))],
    };
  });
}

function caHolder(spec: ClusterSpec, { machines }: Observation): string | undefined {
  return controlPlanes(spec).find(({ name }) => {
    const facts = machines[name]?.facts;
    return facts?.files[caKeyPathOf(facts.layout, 'ca')] !== undefined;
  })?.name;
}

function renewalStep(spec: ClusterSpec, observed: Observation, renewal: Renewal, isClusterRunning: boolean): Step {
  const { machine, facts, leaves } = renewal;
  const least = Math.min(...leaves.map(({ days }) => (Number.isNaN(days) ? -1 : days)));
  // Waiting for a healthy cluster is worse than any fault of a renewal when certificates are about to expire.
  const isCareful = isClusterRunning && least >= URGENT_BELOW_DAYS && machine.role !== 'worker';
  // With fewer than three members there is no tolerance for the gate to protect.
  const isGated = isCareful && etcdMachines(spec).length >= 3;
  return {
    id: `${machine.name}/renew`,
    lane: SERIAL_LANE,
    machine: machine.name,
    title: `renew ${count(leaves.length, 'certificate')} (${leaves.map(({ name }) => name).join(', ')})`,
    why: least < 0 ? 'a certificate has expired' : `the earliest expires in ${count(least, 'day')}`,
    ...(isGated ? { disruption: { machine: machine.name, kind: 'restart' as const } } : {}),
    run: async (ctx, tools) => {
      const usedKubeadm = await renew(ctx, tools, observed, renewal);
      try {
        const ports = kubeadmPorts(machine, facts.layout);
        await awaitReloaded(ctx, tools, spec, machine, leaves, isClusterRunning ? 'wait' : 'let be', ports);
        if (isClusterRunning) await awaitMachine(ctx, tools, spec, machine, electedOn(facts));
      } catch (error) {
        throwIfAborted(ctx);
        if (!isCareful || !usedKubeadm) throw error;
        await rollBackRenewal(ctx, tools.fleet.machine(machine.name), facts.layout);
        ctx.emit('warning', { text: `the certificates of ${machine.name} were rolled back` });
        throw error;
      }
    },
  };
}

function electedOn({ layout }: MachineFacts): readonly (typeof COMPONENT_LEASES)[number][] {
  return COMPONENT_LEASES.filter(
    (name) => layout.components[name] && flagOf(layout.components[name], 'leader-elect') !== 'false',
  );
}

/** Returns whether kubeadm has renewed any. */
async function renew(ctx: Context, tools: Toolbox, observed: Observation, renewal: Renewal): Promise<boolean> {
  const { machine, facts, leaves } = renewal;
  const { layout } = facts;
  const remote = tools.fleet.machine(machine.name);
  const names = leaves.filter(({ kind }) => kind !== 'kubelet').map(({ name }) => name);
  if (names.length > 0) await renewWithKubeadm(ctx, remote, layout, names);
  const hasKubelet = names.length < leaves.length;
  if (hasKubelet) await replaceKubeletCertificate(ctx, remote, layout, await readCa(ctx, tools, observed));
  const wasBroken = leaves.some(({ kind, days }) => kind === 'pair' && days < 0);
  const server = layout.components['kube-apiserver']?.pid;
  // The certificate with which an API server calls itself is made at its start, and is as old as the others.
  if (wasBroken && server !== undefined) await signalProgram(ctx, remote, 'TERM', 'kube-apiserver');
  // A new kubelet also forgets its back-off for components that have failed. Pods keep running.
  if (hasKubelet || (wasBroken && layout.node !== undefined))
    await remote.exec(ctx, ['systemctl', 'restart', 'kubelet.service']);
  return names.length > 0;
}

async function readCa(ctx: Context, { fleet }: Toolbox, observed: Observation): Promise<KeyPair> {
  const name = caHolder(fleet.spec, observed) ?? '';
  const layout = observed.machines[name]?.facts?.layout;
  const read = async (path: string | undefined) =>
    Buffer.from((await fleet.machine(name).readFile(ctx, path ?? '')) ?? '').toString();
  return {
    certificate: await read(layout && caPathOf(layout, 'ca')),
    privateKey: await read(layout && caKeyPathOf(layout, 'ca')),
  };
}
