import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { kubeletClientCertificate } from '../../pki/expected.ts';
import { daysLeft, describeExpiry, tryParseCertificate } from '../../pki/inspect.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../pki/names.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { issueLeafCertificates } from '../certificates/certificates.ts';
import { renderKubeletConf } from '../certificates/kubelet-conf.ts';
import { componentSteps, type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import { podsFreed } from '../lifecycle/free-pods.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { binarySteps, runsNodeOrMember } from '../software/software.ts';
import { withKubeletCheck } from './try-kubelet.ts';

/** Issues a worker's certificate and starts its kubelet. Joined workers are changed by roll-workers. */
export function joinWorkerSteps(spec: ClusterSpec, observed: Observed, machine: MachineSpec): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (machine.role !== 'worker' || input === undefined) return [];
  const { name } = machine;
  // A new kubelet starts the pods of the Node that has its name.
  const takesOver: Pick<Step, 'irreversible'> = findByName(observed.kube?.nodes, name)
    ? { irreversible: (c, t, isDue) => podsFreed(c, t, { name, facts: input.facts, isReplaced: true }, isDue) }
    : {};
  return [
    ...identitySteps(spec, machine, input.facts, observed.takenAtMs).map((step) => ({ ...step, ...takesOver })),
    ...(hasJoined(observed, machine) ? [] : startSteps(input)),
  ];
}

function startSteps(input: FileGroupInput): readonly Step[] {
  const { spec, machine, facts } = input;
  return [
    // A crashing kubelet is updated only now, because none may be newer than an API server.
    ...(runsNodeOrMember(facts) ? binarySteps(spec, machine, facts) : []),
    ...componentSteps(input, [kubelet]).map((step) => withKubeletCheck(input, step)),
  ];
}

export function hasJoined(observed: Observed, { name }: Pick<MachineSpec, 'name'>): boolean {
  const { active, crashes } = observed.machines[name]?.facts?.units['kubelet.service'] ?? {};
  return active === true && crashes === undefined && findByName(observed.kube?.nodes, name) !== undefined;
}

function identitySteps(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts, nowMs: number): Step[] {
  const isNew = facts.files[KUBELET_CONF_PATH] === undefined;
  const client = tryParseCertificate(facts.certificates[KUBELET_CLIENT_LINK.path]);
  if (!isNew && client !== undefined && daysLeft(client, nowMs) >= 0) return [];
  return [
    {
      id: `${machine.name}/identity`,
      lane: machine.name,
      machine: machine.name,
      title: "issue the kubelet's client certificate",
      why: isNew
        ? 'the node has not joined yet'
        : `the certificate ${client ? describeExpiry(daysLeft(client, nowMs)) : 'is missing or unreadable'}`,
      run: async (ctx, tools) => {
        await writeIdentity(ctx, tools, spec, machine);
        // The kubelet reads its kubeconfig only when it starts, and cannot renew an expired certificate.
        if (!isNew)
          await tools.fleet.machine(machine.name).exec(ctx, ['systemctl', 'restart', 'kubelet'], { timeoutMs: 60_000 });
      },
    },
  ];
}

/**
 * Issues the certificate here, because a kubelet that requests one polls only every 3 s, and waits up to 7 s if no
 * API server answers (pkg/kubelet/kubelet_node_status.go, registerWithAPIServer).
 */
async function writeIdentity(ctx: Context, tools: Toolbox, spec: ClusterSpec, machine: MachineSpec): Promise<void> {
  await issueLeafCertificates(ctx, tools, spec, machine, [kubeletClientCertificate(machine)]);
  const caBundle = (await tools.shared(ctx)).cas.ca.certificate;
  const remote = tools.fleet.machine(machine.name);
  const ca = { path: certificatePath('ca'), content: caBundle, mode: 0o644 };
  // A newer file would make the next run reload the node-local load balancer.
  const hasCa = Buffer.from((await remote.readFile(ctx, ca.path)) ?? '').toString() === caBundle;
  // kubelet.conf comes last, because it shows that the step is complete.
  await remote.writeFiles(ctx, [...(hasCa ? [] : [ca]), await renderKubeletConf(ctx, tools, spec, machine)]);
  // The kubelet starts next, and needs a ready API server.
  await tools.kube(ctx);
}
