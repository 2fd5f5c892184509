// Certificates and keys that are gone from a machine. Components miss them only at their next start.

import { leafCertificatesOf } from '../../../pki/expected.ts';
import { tryParseCertificate } from '../../../pki/inspect.ts';
import { sharedPathsOf } from '../../../pki/shared.ts';
import { isOurs } from '../../../spec/owners.ts';
import { repairWithUp } from '../../advice/next-step.ts';
import type { SituationRule } from '../../findings/finding.ts';
import { type MachineFinding, type MachineInput, onEachMachine } from '../../findings/machine.ts';

/** Paths of what `up` issues or copies again. */
export function missingPki({ spec, machine, facts }: MachineInput): readonly string[] {
  if (!isOurs(spec, 'pki')) return [];
  // kubeadm advises to keep the admin kubeconfigs elsewhere, and no component reads them.
  const leaves = leafCertificatesOf(spec, machine).flatMap(({ path }) => (path.endsWith('admin.conf') ? [] : path));
  return [
    ...sharedPathsOf(spec, machine).filter((path) => !(path in facts.files)),
    ...leaves.filter((path) => tryParseCertificate(facts.certificates[path]) === undefined),
  ];
}

export const lostCredentials: SituationRule = onEachMachine((input): MachineFinding[] => {
  const { machine, facts, node } = input;
  const paths = node !== undefined || facts.hasEtcdData ? missingPki(input) : [];
  if (paths.length === 0) return [];
  return [
    {
      layer: 'static-pods',
      isContained: true,
      isUnlisted: true,
      title: `certificates or keys are missing on ${machine.name}`,
      found: paths.map((path) => `${path} is missing or unreadable`),
      ...repairWithUp('issues the certificates, and copies shared keys from another machine'),
    },
  ];
});
