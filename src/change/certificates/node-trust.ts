// Updates the kubelets of joined nodes when the cluster's CAs change. Kubelets renew their own certificates, but not
// because their CA is about to be distrusted.

import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { type ExpectedCertificate, kubeletCertificates } from '../../pki/expected.ts';
import { caBundleDigest, isIssuedBy } from '../../pki/inspect.ts';
import { issueCertificates } from '../../pki/issue.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH, KUBELET_SERVER_LINK } from '../../pki/names.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { renderKubeletConf } from './kubelet-conf.ts';

const CA_PATH = certificatePath('ca');

export function nodeTrustSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const facts = observed.machines[machine.name]?.facts;
  const caBundle = observedCaBundle(spec, observed);
  if (!isNode(machine) || facts === undefined || caBundle === undefined) return [];
  // Skip nodes that have not joined: they get these files when they join.
  if (facts.files[KUBELET_CONF_PATH] === undefined) return [];
  const leaves = kubeletCertificates(machine).filter(({ path }) => {
    const found = facts.certificates[path];
    return found !== undefined && !isIssuedBy(found, caBundle);
  });
  const isBehind = machine.role === 'worker' && trustsOthers(facts, caBundle);
  if (leaves.length === 0 && !isBehind) return [];
  const names = leaves.map(({ name }) => name);
  return [
    {
      id: `${machine.name}/kubelet-trust`,
      lane: machine.name,
      machine: machine.name,
      title: [
        ...(isBehind ? ["update its kubelet's CA bundle"] : []),
        ...(names.length > 0 ? [`issue its kubelet certificates (${names.join(', ')})`] : []),
      ].join(', '),
      why: isBehind ? 'the control planes have a different CA bundle' : `not issued by ${CA_PATH}`,
      run: (ctx, tools) => writeTrust(ctx, tools, spec, machine, leaves),
    },
  ];
}

/** PEM, from the first control plane that answers. */
export function observedCaBundle(spec: ClusterSpec, observed: Observation): string | undefined {
  const found = controlPlanes(spec).map(({ name }) => observed.machines[name]?.facts?.certificates[CA_PATH]);
  return found.find((pem) => pem !== undefined);
}

function trustsOthers({ certificates, embeddedCas }: MachineFacts, caBundle: string): boolean {
  const wanted = caBundleDigest(caBundle);
  const embedded = embeddedCas[KUBELET_CONF_PATH];
  return (
    caBundleDigest(certificates[CA_PATH]) !== wanted || (embedded !== undefined && caBundleDigest(embedded) !== wanted)
  );
}

export async function writeTrust(
  ctx: Context,
  tools: Toolbox,
  spec: ClusterSpec,
  machine: MachineSpec,
  leaves: readonly ExpectedCertificate[],
): Promise<void> {
  const material = await tools.shared(ctx);
  const remote = tools.fleet.machine(machine.name);
  const caBundle = material.cas.ca.certificate;
  const pems = await issueCertificates(material, spec, leaves, { redactor: ctx.redactor });
  await remote.writeFiles(ctx, pems);
  for (const { path, target } of [KUBELET_CLIENT_LINK, KUBELET_SERVER_LINK]) {
    if (pems.some((file) => file.path === target)) await remote.exec(ctx, ['ln', '-sfn', target, path]);
  }
  // Control planes get these files with their other certificates. The CA bundle is last: it marks the step complete.
  if (machine.role !== 'worker') return;
  await remote.writeFiles(ctx, [
    await renderKubeletConf(ctx, tools, spec, machine),
    { path: CA_PATH, content: caBundle, mode: 0o644 },
  ]);
}
