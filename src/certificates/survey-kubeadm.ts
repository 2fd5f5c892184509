// What `quorate certs check` expects of a machine that kubeadm set up.
import type { MachineCertificates } from '../cluster/certificates/conditions.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { flagOf } from '../node/facts/layout.ts';
import { CA_NAMES } from '../pki/names.ts';
import { type ClusterSpec, controlPlanes, isNode, type MachineSpec } from '../spec/types.ts';
import { caKeyPathOf, caPathOf, describeNotRenewable, kubeadmLeaves } from './kubeadm.ts';

export function discoveredPki(
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
): NonNullable<MachineCertificates['discovered']> {
  const { layout, files } = facts;
  const server = layout.components['kube-apiserver'];
  const keys = [flagOf(server, 'service-account-signing-key-file'), layout.apiServer?.encryptionFile];
  const named = [...keys, ...(server?.flags.get('service-account-key-file') ?? [])].flatMap((path) => path ?? []);
  const cas = CA_NAMES.flatMap((name) => [caPathOf(layout, name), caKeyPathOf(layout, name)]);
  const leaves = kubeadmLeaves(spec, facts);
  const lacksKubelet = isNode(machine) && !leaves.some(({ kind }) => kind === 'kubelet');
  return {
    caFile: layout.caFile,
    sharedPaths: machine.role === 'worker' ? [] : [...cas, ...named].filter((path) => files[path] !== undefined),
    hosts: [
      ...['localhost', '127.0.0.1', '[::1]', spec.endpoint.host, spec.endpoint.vip ?? ''],
      ...(spec.previousEndpoints ?? []).map(({ host }) => host),
      ...controlPlanes(spec).flatMap(({ name, address }) => [name, address]),
      ...[layout.apiServer?.advertiseAddress ?? []].flat(),
    ],
    gaps: [
      ...named.filter((path) => files[path] === undefined),
      ...(lacksKubelet ? ["the kubelet's certificate"] : []),
    ],
    warnings: describeNotRenewable(
      machine.name,
      facts,
      leaves.filter(({ kind }) => kind !== 'kubelet'),
    ),
  };
}
