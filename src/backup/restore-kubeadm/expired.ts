// An old backup has certificates that have expired since. Its own CAs renew them before anything starts.
import { type SavedMachine, savedFile } from '../../backup-archive/machine-files.ts';
import {
  caKeyPathOf,
  caPathOf,
  describeNotRenewable,
  type HostPki,
  kubeadmLeaves,
  renewWithKubeadm,
  replaceKubeletCertificate,
} from '../../certificates/kubeadm.ts';
import type { Step } from '../../change/plan/step.ts';
import { QuorateError } from '../../core/errors.ts';
import { KUBEADM_CERTIFICATES, kubeletCertificatePath } from '../../node/kubeadm-pki.ts';
import { daysLeft, tryParseCertificate } from '../../pki/inspect.ts';
import { CA_NAMES } from '../../pki/names.ts';
import type { ClusterSpec } from '../../spec/types.ts';

function pkiOf(saved: SavedMachine): HostPki {
  const { layout } = saved;
  const paths = [
    ...CA_NAMES.flatMap((name) => [caPathOf(layout, name), caKeyPathOf(layout, name)]),
    ...KUBEADM_CERTIFICATES.map(({ file }) => (file.startsWith('/') ? file : `${layout.pkiDir}/${file}`)),
    ...[kubeletCertificatePath(layout, 'client'), layout.node?.kubeconfig ?? []].flat(),
  ];
  const texts = paths.flatMap((path) => {
    const text = savedFile(saved, path)?.content.toString();
    return text === undefined ? [] : [[path, text] as const];
  });
  const certificates = texts.flatMap(([path, text]) => {
    const embedded = /^\s*client-certificate-data:\s*(\S+)/m.exec(text)?.[1];
    if (embedded !== undefined) return [[path, Buffer.from(embedded, 'base64').toString()]];
    return text.includes('BEGIN CERTIFICATE') ? [[path, text]] : [];
  });
  return { layout, files: Object.fromEntries(texts), certificates: Object.fromEntries(certificates) };
}

/** At most one step. Throws PKI_INVALID if the backup lacks the key of a CA that is needed. */
export function renewExpiredSteps(spec: ClusterSpec, saved: SavedMachine, nowMs: number): readonly Step[] {
  const { name, layout } = saved;
  const pki = pkiOf(saved);
  const expired = kubeadmLeaves(spec, pki).filter(({ path }) => {
    const info = tryParseCertificate(pki.certificates[path]);
    return info !== undefined && daysLeft(info, nowMs) < 0;
  });
  if (expired.length === 0) return [];
  const problems = describeNotRenewable(name, pki, expired);
  if (problems.length > 0) {
    throw new QuorateError('PKI_INVALID', `certificates in the backup have expired, and ${problems.join('; ')}`, {
      hint: 'choose a newer backup: quorate backup list',
    });
  }
  const names = expired.filter(({ kind }) => kind !== 'kubelet').map((leaf) => leaf.name);
  const text = (path: string) => savedFile(saved, path)?.content.toString() ?? '';
  const ca = { certificate: text(caPathOf(layout, 'ca')), privateKey: text(caKeyPathOf(layout, 'ca')) };
  const run: Step['run'] = async (ctx, { fleet }) => {
    if (names.length > 0) await renewWithKubeadm(ctx, fleet.machine(name), layout, names);
    if (names.length < expired.length) await replaceKubeletCertificate(ctx, fleet.machine(name), layout, ca);
  };
  const title = `renew ${expired.map((leaf) => leaf.name).join(', ')} with the backup's CAs`;
  return [{ id: `${name}/renew`, lane: name, machine: name, title, why: 'expired since the backup', run }];
}
