// Stops a host's components, and starts them with the addresses of cluster.yaml.

import { runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { runsThere } from '../../node/component.ts';
import { etcdService } from '../../node/control-plane/etcd-service.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { haproxy } from '../../node/load-balancers/haproxy.ts';
import { keepalived } from '../../node/load-balancers/keepalived.ts';
import { nginx } from '../../node/load-balancers/nginx.ts';
import { runScript } from '../../node/scripts/script.ts';
import { expectedCertificates, kubeletCertificates } from '../../pki/expected.ts';
import { isNode, type MachineSpec } from '../../spec/types.ts';
import { issueLeafCertificates } from '../certificates/certificates.ts';
import { writeTrust } from '../certificates/node-trust.ts';
import { managedFilesStep } from '../files/managed-files.ts';
import { type FileGroupInput, startupFileGroup } from '../files/node-groups.ts';
import { balancerSteps } from '../load-balancers/load-balancers.ts';
import { nodeBalancerSteps } from '../load-balancers/node-balancers.ts';
import { startMemberAlone } from '../own/start-member.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { packageSteps } from '../software/packages.ts';
import { runsNodeOrMember, softwareSteps } from '../software/software.ts';
import { withFormerAddresses } from './members.ts';
import stopForMove from './stop-for-move.sh';

/** As the kernel names them. */
const CONTROL_PLANE_PROGRAMS = ['kube-apiserver', 'kube-controller', 'kube-scheduler'];

export async function stopComponents(ctx: Context, { fleet }: Toolbox, machine: MachineSpec): Promise<void> {
  const units = [keepalived, haproxy, nginx, kubelet, etcdService]
    .filter((component) => runsThere(component, fleet.spec, machine))
    .flatMap((component) => component.units ?? []);
  const programs = [
    ...(machine.role === 'control-plane' ? CONTROL_PLANE_PROGRAMS : []),
    ...(runsEtcd(fleet.spec, machine) ? ['etcd'] : []),
  ];
  const args = [units.join(' '), programs.join(' ')];
  await runScript(ctx, fleet.machine(machine.name), stopForMove, args, { timeoutMs: 240_000 });
}

/** True if no port of the host can respond in the cluster's name, and its kubelet renews no Lease. */
export function isStopped(facts: MachineFacts): boolean {
  const isQueued = ['kubelet.service', 'etcd.service'].some((unit) => facts.units[unit]?.isQueued);
  return !runsNodeOrMember(facts) && facts.running.length === 0 && !isQueued;
}

/** All certificates and kubeconfigs: most contain an address, and the others may have expired in transit. */
export async function issueCredentials(
  ctx: Context,
  tools: Toolbox,
  machine: MachineSpec,
  former: readonly string[] = [],
): Promise<void> {
  const { spec } = tools.fleet;
  const leaves = expectedCertificates(spec, machine).map((leaf) => withFormerAddresses(leaf, former));
  if (leaves.length > 0) await issueLeafCertificates(ctx, tools, spec, machine, leaves);
  if (isNode(machine)) await writeTrust(ctx, tools, spec, machine, kubeletCertificates(machine));
}

/** `input`: observed after stopComponents. */
export async function startComponents(ctx: Context, tools: Toolbox, input: FileGroupInput): Promise<void> {
  const { spec, observed, machine, facts } = input;
  const steps = [
    ...packageSteps(spec, observed, machine),
    ...softwareSteps(spec, observed, machine),
    ...nodeBalancerSteps(spec, observed, [machine]),
    ...balancerSteps(spec, observed, machine),
    ...managedFilesStep(machine, facts, startupFileGroup(input, [etcdService])),
  ];
  for (const step of steps) await step.run(ctx, tools);
  // systemd would wait for a member that may be damaged.
  if (runsThere(etcdService, spec, machine)) await startMemberAlone(ctx, tools, input);
}
