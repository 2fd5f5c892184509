// What `quorate certs check` could not read on machines that answer. Its conditions judge only what was read.
import type { CertificateSurvey, SurveyedMachine } from '../cluster/health/certificates.ts';
import { isNode } from '../spec/types.ts';
import { ENCRYPTION_CONFIG_PATH, KUBELET_CONF_PATH, keyPath, SA_KEY_PATH, SA_PUB_PATH } from './pki/names.ts';

/** Every control plane has them, whatever the topology of etcd. */
const ON_CONTROL_PLANES = [keyPath('ca'), SA_KEY_PATH, SA_PUB_PATH, ENCRYPTION_CONFIG_PATH];

export function uncheckedOf({ machines }: CertificateSurvey): readonly string[] {
  return machines.flatMap((seen) => gapsOf(seen).map((gap) => `${seen.machine.name}: ${gap}`));
}

function gapsOf({ machine, kubeconfigs, programs, digests }: SurveyedMachine): readonly string[] {
  const isPlane = machine.role === 'control-plane';
  const unread = [
    ...(isNode(machine) && !kubeconfigs.some(({ path }) => path === KUBELET_CONF_PATH) ? [KUBELET_CONF_PATH] : []),
    ...(isPlane ? ON_CONTROL_PLANES.filter((path) => digests[path] === undefined) : []),
  ];
  return [
    ...unread.map((path) => `${path} cannot be read`),
    ...(isPlane && Object.keys(programs).length === 0 ? ['no scheduler or controller manager was found'] : []),
  ];
}
