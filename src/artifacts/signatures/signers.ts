// Who signs what, and in which format, according to the release scripts of each project.
import type { ImageArtifact } from '../types.ts';
import type { OpenPgpKey } from './openpgp.ts';
import { RUNC_KEYS } from './runc-keys.ts';

/** An account or a workflow that signs with short-lived certificates from Sigstore. */
export interface KeylessSigner {
  /** The signer's name in QUORATE_SKIP_SIGNATURES. */
  readonly name: string;
  /** The OIDC issuer of the signer's identity. */
  readonly issuer: string;
  readonly identities: readonly string[];
}

interface OpenPgpSigner {
  readonly name: string;
  readonly keys: readonly OpenPgpKey[];
}

/** cosign: FILE.sig and FILE.cert. openpgp: FILE.asc. attestation: one `file` for the whole release. */
export type FileSigning =
  | { readonly format: 'cosign'; readonly signer: KeylessSigner }
  | { readonly format: 'openpgp'; readonly signer: OpenPgpSigner }
  | { readonly format: 'attestation'; readonly signer: KeylessSigner; readonly file: string };

const GOOGLE = 'https://accounts.google.com';
const KUBERNETES_BUILDER = 'krel-staging@k8s-releng-prod.iam.gserviceaccount.com';
const KUBERNETES_PROMOTER = 'krel-trust@k8s-releng-prod.iam.gserviceaccount.com';

export const KUBERNETES_SIGNING: FileSigning = {
  format: 'cosign',
  signer: { name: 'kubernetes', issuer: GOOGLE, identities: [KUBERNETES_BUILDER] },
};

export const RUNC_SIGNING: FileSigning = { format: 'openpgp', signer: { name: 'runc', keys: RUNC_KEYS } };

export function containerdSigning(version: string): FileSigning {
  return {
    format: 'attestation',
    signer: workflow('containerd', 'containerd', 'release.yml', version),
    file: `containerd-${version.slice(1)}-attestation.intoto.jsonl`,
  };
}

/** Undefined if upstream does not sign the image. */
export function signerOfImage({ reference, version }: ImageArtifact): KeylessSigner | undefined {
  if (reference.startsWith('registry.k8s.io/')) {
    // Kubernetes' image promoter copies the builder's signature before it adds its own, and may fail in between.
    return { name: 'registry.k8s.io', issuer: GOOGLE, identities: [KUBERNETES_PROMOTER, KUBERNETES_BUILDER] };
  }
  if (reference.startsWith('quay.io/cilium/'))
    return workflow('cilium', 'cilium', 'build-images-releases.yaml', version);
  if (reference.startsWith('ghcr.io/flannel-io/')) return workflow('flannel-io', 'flannel', 'release.yml', version);
  return undefined;
}

function workflow(owner: string, name: string, file: string, tag: string): KeylessSigner {
  return {
    name,
    issuer: 'https://token.actions.githubusercontent.com',
    identities: [`https://github.com/${owner}/${name}/.github/workflows/${file}@refs/tags/${tag}`],
  };
}
