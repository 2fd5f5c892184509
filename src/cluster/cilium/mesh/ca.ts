// The mesh's CA on the operator's host, and the Secrets that hold it and its certificates in the cluster.

import { createPrivateKey } from 'node:crypto';
import { mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode, messageOf, QuorateError } from '../../../core/errors.ts';
import { createFile } from '../../../core/files/atomic-file.ts';
import { expandHome } from '../../../core/files/paths.ts';
import { readUserText } from '../../../core/files/user-file.ts';
import { shellJoin } from '../../../core/text.ts';
import { createCa, importSigningKey, type KeyPair } from '../../../pki/certificate.ts';
import { certificatesIn, parseCertificate } from '../../../pki/inspect.ts';
import { MESH_SECRETS, type MeshCertificates } from '../../../pki/mesh.ts';
import { type KubeClient, unlessMissing } from '../../kube/client.ts';

/** What plans know of the file: never its key. */
export interface MeshCaFile {
  readonly certificate?: string;
  readonly error?: { readonly message: string; readonly hint: string };
}

const errnoOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;

/** Undefined if there is no such file. Throws CREDENTIALS_UNREADABLE. */
export async function readCaFile(file: string): Promise<KeyPair | undefined> {
  const path = expandHome(file);
  const unusable = (why: string, hint: string) =>
    new QuorateError('CREDENTIALS_UNREADABLE', `cannot use ${file} as the mesh's CA: ${why}`, { hint });
  let ca: KeyPair;
  try {
    ca = await parseCa(await readUserText(path));
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined;
    throw unusable(messageOf(error), 'put a CA certificate and its key into the file, both as PEM');
  }
  if ((await stat(path)).mode & 0o004)
    throw unusable('all users can read its key', `run: ${shellJoin(['chmod', '600', path])}`);
  return ca;
}

async function parseCa(text: string): Promise<KeyPair> {
  const [pem] = /-----BEGIN (?:RSA |EC )?PRIVATE KEY-----[^-]+-----END [A-Z ]+-----/.exec(text) ?? [];
  if (pem === undefined) throw new Error('it has no unencrypted private key');
  await importSigningKey(pem);
  const certificate = certificatesIn(text)
    .map(parseCertificate)
    .find((one) => one.checkPrivateKey(createPrivateKey(pem)));
  if (certificate === undefined) throw new Error('it has no certificate for its key');
  if (!certificate.ca) throw new Error('its certificate is not a CA certificate');
  return { certificate: certificate.toString(), privateKey: `${pem}\n` };
}

export async function observeCaFile(file: string): Promise<MeshCaFile> {
  try {
    return { certificate: (await readCaFile(file))?.certificate };
  } catch (error) {
    if (hasCode(error, 'CREDENTIALS_UNREADABLE')) return { error: { message: error.message, hint: error.hint } };
    throw error;
  }
}

/** Keeps a file that exists, so clusters that are built at once get the same CA. Throws CREDENTIALS_UNREADABLE. */
export async function createCaFile(file: string): Promise<void> {
  const path = expandHome(file);
  const { certificate, privateKey } = await createCa('clustermesh-ca', Date.now());
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await createFile(path, certificate + privateKey, 0o600);
  } catch (cause) {
    if (errnoOf(cause) === 'EEXIST') return;
    const hint = 'write a path that you can create in networking.cilium.mesh.caFile';
    throw new QuorateError('CREDENTIALS_UNREADABLE', `cannot create ${file}: ${messageOf(cause)}`, { cause, hint });
  }
}

/** Throws the errors of KubeClient. */
export async function readMeshSecret(kube: KubeClient, name: string): Promise<KeyPair | undefined> {
  const secret = await unlessMissing(kube.get('Secret', { namespace: 'kube-system', name }));
  const text = (key: string) => Buffer.from(secret?.data?.[key] ?? '', 'base64').toString();
  return secret && { certificate: text('tls.crt'), privateKey: text('tls.key') };
}

/** Throws the errors of KubeClient. */
export async function readMeshCertificates(kube: KubeClient): Promise<MeshCertificates> {
  const read = async (name: string) => [name, (await readMeshSecret(kube, name))?.certificate];
  return Object.fromEntries((await Promise.all(MESH_SECRETS.map(read))).filter(([, pem]) => pem));
}
