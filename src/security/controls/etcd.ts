// Controls of section 2: etcd.

import { certificatePath } from '../../pki/names.ts';
import { controlPlanes } from '../../spec/types.ts';
import { ETCD_MACHINES, type MachineControl, toFinding, unknownFinding } from '../control.ts';
import { flagEqualsControl, flagNotEqualControl, flagsSetControl } from './flags.ts';

const separateCa: MachineControl = {
  id: 'etcd-own-authority',
  cis: '2.7',
  title: 'etcd has its own CA',
  owner: 'quorate',
  expects: "a CA other than the API server's",
  fix: 'quorate certs rotate-ca',
  adoptedFix: 'issue the certificates of etcd and its clients from a separate CA',
  on: (machine, spec) => machine.role === 'control-plane' || ETCD_MACHINES(machine, spec),
  check: ({ name, caDigests }, spec) => {
    const [cluster, etcd] = [caDigests[certificatePath('ca')], caDigests[certificatePath('etcd/ca')]];
    // Machines of role etcd may have only one of the two CA certificates.
    const isPlane = controlPlanes(spec).some((machine) => machine.name === name);
    if (cluster === undefined || etcd === undefined)
      return isPlane ? unknownFinding('a CA certificate cannot be read') : undefined;
    return toFinding(cluster !== etcd, cluster === etcd ? 'etcd and the API server share one CA' : 'two different CAs');
  },
};

export const ETCD_CONTROLS: readonly MachineControl[] = [
  flagsSetControl(['2.1', 'etcd-tls', 'etcd serves clients over TLS'], 'etcd', 'cert-file', 'key-file'),
  flagEqualsControl(
    ['2.2', 'etcd-client-certificates', 'etcd requires client certificates'],
    'etcd',
    'client-cert-auth',
    'true',
  ),
  flagNotEqualControl(
    ['2.3', 'etcd-auto-tls', 'etcd serves clients without self-signed certificates'],
    'etcd',
    'auto-tls',
    'true',
  ),
  flagsSetControl(['2.4', 'etcd-peer-tls', 'etcd peers use TLS'], 'etcd', 'peer-cert-file', 'peer-key-file'),
  flagEqualsControl(
    ['2.5', 'etcd-peer-certificates', 'etcd requires peer certificates'],
    'etcd',
    'peer-client-cert-auth',
    'true',
  ),
  flagNotEqualControl(
    ['2.6', 'etcd-peer-auto-tls', 'etcd uses no self-signed peer certificates'],
    'etcd',
    'peer-auto-tls',
    'true',
  ),
  separateCa,
];
