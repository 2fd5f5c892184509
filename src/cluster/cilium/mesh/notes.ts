// A mesh has notes and no health condition: this cluster must stay changeable while another one is down.
import { ifPresent } from '../../../core/reading.ts';
import { count } from '../../../core/terminal/format.ts';
import { MESH_NAME } from '../../../node/addons/cilium/mesh-pod.ts';
import { caBundleDigest, describeExpiry } from '../../../pki/inspect.ts';
import { MESH_CA, MESH_RENEW_BELOW_DAYS, meshDaysLeft } from '../../../pki/mesh.ts';
import { meshOf } from '../../../spec/network/mesh.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import type { PeerStatus } from './peers.ts';

const more = 'docs/guides/pod-networks.md';

export function peerRows(spec: ClusterSpec, { inspection }: Observation): readonly PeerStatus[] | undefined {
  const detail = inspection?.errors?.peers;
  return (
    inspection?.peers ?? meshOf(spec)?.peers.map(({ clusterName }) => ({ name: clusterName, state: 'unknown', detail }))
  );
}

export function meshNotes(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  const troubled = (peerRows(spec, observed) ?? []).filter(({ state, detail }) => state === 'disconnected' || detail);
  return [...troubled.map(peerNote), ...caFileNotes(observed), ...expiryNotes(observed)];
}

function peerNote({ name, state, detail }: PeerStatus): Finding {
  const id = 'mesh-peer';
  if (state === 'unknown') return { id, severity: 'note', title: `cannot check peer ${name}: ${detail}`, more };
  const title = `peer ${name} is ${state}: ${detail ?? 'it is down, does not list this cluster, or has another CA'}`;
  const command = `quorate kubectl -n kube-system exec deploy/${MESH_NAME} -c kvstoremesh -- ${MESH_NAME} kvstoremesh-dbg troubleshoot ${name}`;
  return state === 'disconnected'
    ? { id, severity: 'note', title, command, kind: 'inspect', more }
    : { id, severity: 'note', title, more };
}

function caFileNotes({ kube, meshCaFile: { certificate, error } = {} }: Observation): readonly Finding[] {
  const id = 'mesh-certificates';
  if (error) return [{ id, severity: 'note', title: `${error.message}; ${error.hint}`, more }];
  const stored = ifPresent(kube)?.meshCertificates?.[MESH_CA];
  if (stored === undefined || caBundleDigest(certificate ?? stored) === caBundleDigest(stored)) return [];
  return [{ id, severity: 'note', title: `mesh.caFile is ignored: the Secret ${MESH_CA} holds another CA`, more }];
}

function expiryNotes({ kube, takenAtMs }: Observation): readonly Finding[] {
  const found = ifPresent(kube)?.meshCertificates ?? {};
  const [first] = Object.keys(found)
    .map((name) => ({ name, days: meshDaysLeft(name, found, takenAtMs) }))
    .sort((a, b) => a.days - b.days);
  if (first === undefined || first.days >= MESH_RENEW_BELOW_DAYS) return [];
  const { name, days } = first;
  const title = `${name} ${days < 0 ? describeExpiry(days) : `expires in ${count(days, 'day')}`}, and the mesh needs it`;
  return [
    { id: 'mesh-certificates', severity: 'note', title, ...(name === MESH_CA ? {} : { command: 'quorate up' }), more },
  ];
}
