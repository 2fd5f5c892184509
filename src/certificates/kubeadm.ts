// The certificates of a machine that kubeadm set up: which it has, and how they are renewed there.
import type { Context } from '../core/context.ts';
import type { Machine } from '../machines/machine.ts';
import type { Layout } from '../node/facts/layout.ts';
import { renewNowScript } from '../node/jobs/renewal.ts';
import { KUBEADM_CERTIFICATES, kubeletCertificatePath } from '../node/kubeadm-pki.ts';
import { runScript, scriptArgv } from '../node/scripts/script.ts';
import { type KeyPair, loadCa } from '../pki/certificate.ts';
import type { ExpectedCertificate } from '../pki/expected.ts';
import { tryParseCertificate } from '../pki/inspect.ts';
import type { CaName } from '../pki/names.ts';
import { certificateProblems } from '../pki/problems.ts';
import type { ClusterSpec } from '../spec/types.ts';
import replaceScript from './replace-kubelet-certificate.sh';

/** A machine as it is observed, or as a backup has it. */
export interface HostPki {
  readonly layout: Layout;
  /** PEM by path. For kubeconfigs the embedded client certificate. */
  readonly certificates: Readonly<Record<string, string>>;
  /** Only the keys count: the paths that exist. */
  readonly files: Readonly<Record<string, unknown>>;
}

export function caPathOf({ pkiDir }: Layout, name: CaName): string {
  return `${pkiDir}/${name}.crt`;
}

export function caKeyPathOf({ pkiDir }: Layout, name: CaName): string {
  return `${pkiDir}/${name}.key`;
}

/** Subjects and names are the owner's choice, so they are taken as they are. Only the endpoint must be among them. */
export function kubeadmLeaves(spec: ClusterSpec, { layout, certificates }: HostPki): readonly ExpectedCertificate[] {
  const leaf = (name: string, path: string, kind: ExpectedCertificate['kind'], issuer: CaName) => {
    const isNamed = layout.files.some((file) => file.path === path && file.kind === 'missing');
    if ((certificates[path] === undefined && !isNamed) || !certificates[caPathOf(layout, issuer)]) return [];
    const { commonName = '', organizations = [] } = tryParseCertificate(certificates[path]) ?? {};
    const sans = path === layout.apiServer?.certificateFile ? [spec.endpoint.host] : [];
    return [{ name, path, kind, issuer, commonName, organizations, sans, usages: [] }];
  };
  const kubeconfig = layout.node?.kubeconfig;
  const kubelet = kubeconfig && (certificates[kubeconfig] ? kubeconfig : kubeletCertificatePath(layout, 'client'));
  return [
    ...KUBEADM_CERTIFICATES.flatMap(({ name, file, issuer }) =>
      file.startsWith('/')
        ? leaf(name, file, 'kubeconfig', issuer)
        : leaf(name, `${layout.pkiDir}/${file}`, 'pair', issuer),
    ),
    ...(kubelet ? leaf('kubelet-client', kubelet, 'kubelet', 'ca') : []),
  ];
}

/** Why the machine's kubeadm cannot renew a certificate; undefined if it can. */
export function whyNotRenewable(
  { layout, certificates, files }: HostPki,
  leaf: ExpectedCertificate,
): string | undefined {
  const [ca, key] = [caPathOf(layout, leaf.issuer), caKeyPathOf(layout, leaf.issuer)];
  if (files[key] === undefined) return `the machine has no ${key}`;
  const kinds = certificateProblems(leaf, certificates[leaf.path], certificates[ca], 0).map(({ kind }) => kind);
  if (kinds.includes('missing') || kinds.includes('unreadable')) return 'the file is missing or unreadable';
  return kinds.includes('wrong-issuer') ? `the issuer is not ${ca}` : undefined;
}

/** kubeadm makes an RSA key of 4096 bits in up to some seconds. */
const RENEW_TIMEOUT_MS = 600_000;

/** Renews all or none, and stops the components that read theirs only once. Throws COMMAND_FAILED. */
export async function renewWithKubeadm(
  ctx: Context,
  machine: Machine,
  { pkiDir }: Layout,
  names: readonly string[],
): Promise<void> {
  const argv = ['env', `PKI_DIRECTORY=${pkiDir}`, ...scriptArgv(renewNowScript(), names)];
  await machine.exec(ctx, argv, { timeoutMs: RENEW_TIMEOUT_MS });
}

export function rollBackRenewal(ctx: Context, machine: Machine, layout: Layout): Promise<void> {
  return renewWithKubeadm(ctx, machine, layout, ['--undo']);
}

/** For a kubelet that could not rotate its certificate. It reads the new one when it starts. Throws PKI_INVALID. */
export async function replaceKubeletCertificate(
  ctx: Context,
  machine: Machine,
  layout: Layout,
  ca: KeyPair,
): Promise<void> {
  const { name = '', kubeconfig = '' } = layout.node ?? {};
  const issue = await loadCa(ca);
  const identity = { commonName: `system:node:${name}`, organizations: ['system:nodes'] };
  const { certificate, privateKey } = await issue({ ...identity, sans: [], usages: ['client'] }, Date.now());
  const args = [kubeletCertificatePath(layout, 'client'), kubeconfig];
  await runScript(ctx, machine, replaceScript, args, { stdin: certificate + privateKey });
}

/** One warning for each reason. */
export function describeNotRenewable(
  machine: string,
  host: HostPki,
  leaves: readonly ExpectedCertificate[],
): readonly string[] {
  const reasons = leaves.map((leaf) => whyNotRenewable(host, leaf));
  return [...new Set(reasons)].flatMap((reason) => {
    const names = leaves.filter((_, index) => reasons[index] === reason).map(({ name }) => name);
    return reason === undefined ? [] : [`quorate cannot renew ${names.join(', ')} of ${machine}: ${reason}`];
  });
}
