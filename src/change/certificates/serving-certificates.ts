import type { V1CertificateSigningRequest } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { isOpen, readServingRequests } from '../../cluster/nodes/kubelets.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import approveScript from '../../node/control-plane/approve-kubelet-serving-certificates.sh';
import { runScript } from '../../node/scripts/script.ts';
import { daysLeftByPath } from '../../pki/inspect.ts';
import { KUBELET_SERVER_LINK } from '../../pki/names.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../../spec/types.ts';
import { registrationWait } from '../machine/register-node.ts';
import { SERVING_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** Gets kubelets their serving certificates at once; the control planes' timer would take a minute. */
export function servingCertificateSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const waiting = spec.machines.filter(isNode).filter(({ name }) => {
    const seen = observed.machines[name];
    if (seen?.state === 'absent') return true;
    if (seen?.facts === undefined) return false;
    const days = daysLeftByPath(seen.facts.certificates, observed.takenAtMs);
    return (days.find(({ path }) => path === KUBELET_SERVER_LINK.path)?.days ?? -1) < 0;
  });
  const approver = controlPlanes(spec).find(({ name }) => observed.machines[name]?.state !== 'unreachable');
  if (waiting.length === 0 || approver === undefined) return [];
  return [
    {
      id: 'serving-certificates',
      lane: SERVING_LANE,
      title: `approve the kubelets' serving certificates (${waiting.map(({ name }) => name).join(', ')})`,
      why: 'Kubernetes does not approve these requests automatically',
      isImplied: 'follow-up',
      run: (ctx, tools) => approveAll(ctx, tools, approver, waiting),
    },
  ];
}

async function approveAll(
  ctx: Context,
  tools: Toolbox,
  approver: MachineSpec,
  waiting: readonly MachineSpec[],
): Promise<void> {
  const condition = 'every kubelet has its serving certificate';
  let missing = waiting.map(({ name }) => name);
  // Nothing signs before that, and the wait below would count as stalled.
  await tools.kube(ctx);
  await waitFor(ctx, { condition, ...registrationWait(tools.fleet) }, async () => {
    if (tools.run.hasFailed) throw new QuorateError('ABORTED', 'stopped waiting for kubelets: another step failed');
    const kube = await tools.startingKube(ctx);
    const requests = await readServingRequests(kube);
    const refusal = requests.some(isOpen)
      ? await approveOpen(ctx, tools.fleet.machine(approver.name), kube, requests)
      : '';
    const signed = requests.filter(({ status }) => status?.certificate !== undefined);
    const nodes = signed.map(({ spec }) => spec.username?.replace('system:node:', ''));
    // A restarted kubelet sends a second CSR, so an approved CSR does not prove that the kubelet has its certificate.
    const served = await Promise.all(missing.map((name) => nodes.includes(name) && hasCertificate(ctx, tools, name)));
    missing = missing.filter((_name, index) => !served[index]);
    return missing.length === 0 ? true : refusal || `not yet: ${missing.join(', ')}`;
  });
}

/**
 * The control planes' script validates the CSRs, and quorate approves them, because kubectl takes seconds on a booting
 * machine. Returns why a CSR was not approved.
 */
async function approveOpen(
  ctx: Context,
  host: Machine,
  kube: KubeClient,
  items: readonly V1CertificateSigningRequest[],
): Promise<string> {
  const { stdout, stderr } = await runScript(ctx, host, approveScript, ['judge'], { stdin: JSON.stringify({ items }) });
  const validNames = stdout.split('\n');
  await Promise.all(
    items.filter(({ metadata }) => validNames.includes(metadata?.name ?? '')).map((item) => approveRequest(kube, item)),
  );
  return lastLine(stderr);
}

export async function approveRequest(kube: KubeClient, request: V1CertificateSigningRequest): Promise<void> {
  const name = request.metadata?.name ?? '';
  const condition = {
    type: 'Approved',
    status: 'True',
    reason: 'QuorateServingCertificate',
    message: "from the node itself, for the node's own names",
    lastUpdateTime: new Date().toISOString(),
  };
  const body = { ...request, status: { ...request.status, conditions: [condition] } };
  await kube.replace(`approve ${name}`, 'CertificateSigningRequest', { name, subresource: 'approval' }, body);
}

async function hasCertificate(ctx: Context, { fleet }: Toolbox, name: string): Promise<boolean> {
  const argv = ['openssl', 'x509', '-checkend', '0', '-noout', '-in', KUBELET_SERVER_LINK.path];
  return (await fleet.machine(name).exec(ctx, argv, { allowFailure: true })).exitCode === 0;
}
