// Issues certificates of the table in expected.ts, as the files that a machine reads.

import type { FileContent } from '../core/files/file.ts';
import type { Redactor } from '../core/secrets/redact.ts';
import { kubeletServer } from '../spec/network/node-api.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { type Issuer, type KeyPair, loadCa } from './certificate.ts';
import { intermediatesOf } from './chain.ts';
import type { ExpectedCertificate } from './expected.ts';
import { kubeletConf, renderKubeconfig } from './kubeconfig.ts';
import { type CaName, KUBELET_CLIENT_LINK, KUBELET_SERVER_LINK, PKI_DIR } from './names.ts';
import { keyPairFiles, type SharedMaterial } from './shared.ts';

interface IssueOptions {
  /** Milliseconds since the Unix epoch; default: now. */
  readonly nowMs?: number;
  /** Learns the keys that kubeconfigs embed in base64. */
  readonly redactor?: Redactor;
}

/** A node's kubelet.conf. It contains no secret and never expires. */
export function nodeKubeletConf(
  material: SharedMaterial,
  spec: ClusterSpec,
  machine: MachineSpec,
  isNodeLocal?: boolean,
): FileContent {
  return kubeletConf({
    clusterName: spec.name,
    nodeName: machine.name,
    server: kubeletServer(spec, machine, isNodeLocal),
    caBundle: material.cas.ca.certificate,
  });
}

/**
 * The files of the wanted certificates, with new keys. A kubelet's is written to the target of its link (names.ts);
 * the caller makes the link. Throws PKI_INVALID for a CA that cannot sign.
 */
export async function issueCertificates(
  material: SharedMaterial,
  spec: ClusterSpec,
  wanted: readonly ExpectedCertificate[],
  options: IssueOptions = {},
): Promise<FileContent[]> {
  const nowMs = options.nowMs ?? Date.now();
  const names = [...new Set(wanted.map(({ issuer }) => issuer))];
  const issuers = new Map<CaName, Issuer>(
    await Promise.all(names.map(async (name) => [name, await loadCa(material.cas[name])] as const)),
  );
  const files = wanted.map(async (expected) => {
    const issue = issuers.get(expected.issuer);
    return issue ? filesOf(material, spec, expected, await issue(expected, nowMs), options) : [];
  });
  return (await Promise.all(files)).flat();
}

function filesOf(
  material: SharedMaterial,
  spec: ClusterSpec,
  expected: ExpectedCertificate,
  pair: KeyPair,
  { redactor }: IssueOptions,
): FileContent[] {
  if (expected.kind === 'pair') {
    const ca = material.cas[expected.issuer];
    const certificate = pair.certificate + (expected.hasChain ? intermediatesOf(ca.certificate, ca.chain) : '');
    return keyPairFiles(expected.path.slice(PKI_DIR.length + 1, -'.crt'.length), { ...pair, certificate });
  }
  if (expected.kind === 'kubelet') {
    const { target } = expected.path === KUBELET_SERVER_LINK.path ? KUBELET_SERVER_LINK : KUBELET_CLIENT_LINK;
    return [{ path: target, content: pair.certificate + pair.privateKey, mode: 0o600 }];
  }
  redactor?.add(Buffer.from(pair.privateKey).toString('base64'));
  const content = renderKubeconfig({
    cluster: spec.name,
    user: expected.commonName,
    server: expected.server ?? spec.endpoint.url,
    caBundle: material.cas.ca.certificate,
    credentials: { pair },
  });
  return [{ path: expected.path, content, mode: 0o600 }];
}
