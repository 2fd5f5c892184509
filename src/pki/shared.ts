// The secrets that control planes share: CAs, the service account key and the encryption configuration. They
// are made once in a cluster's life, and read back from any machine that has them.
import { createHash, createPrivateKey, createPublicKey, randomBytes, X509Certificate } from 'node:crypto';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { FileContent } from '../core/files/file.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec, machinesOf } from '../spec/types.ts';
import { type Ca, createCa, type KeyPair, newPrivateKey, publicKeyOf } from './certificate.ts';
import {
  CA_COMMON_NAMES,
  CA_NAMES,
  type CaName,
  certificatePath,
  chainPath,
  ENCRYPTION_CONFIG_PATH,
  keyPath,
  SA_KEY_PATH,
  SA_PUB_PATH,
  SHARED_PATHS,
} from './names.ts';

/** How Secrets can be encrypted in etcd. Both have keys of 32 bytes. */
export type EncryptionProvider = 'secretbox' | 'aescbc';

export interface SharedMaterial {
  readonly cas: Readonly<Record<CaName, Ca>>;
  /** Signs and verifies service account tokens, PEM. */
  readonly serviceAccount: { readonly privateKey: string; readonly publicKey: string };
  /** EncryptionConfiguration (YAML): how Secrets are encrypted in etcd. */
  readonly encryptionConfig: string;
}

/**
 * The shared files of a machine. With stacked etcd a control plane has all of them, as with kubeadm. With external
 * etcd the etcd CA key stays on the etcd machines.
 */
export function sharedPathsOf(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  if (machine.role === 'etcd') return [certificatePath('etcd/ca'), keyPath('etcd/ca')];
  if (machine.role !== 'control-plane') return [];
  return spec.etcd.topology === 'external' ? SHARED_PATHS.filter((path) => path !== keyPath('etcd/ca')) : SHARED_PATHS;
}

/** The shared files of a machine, and the chains that it holds if its CAs have any. */
export function heldPathsOf(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  const shared = sharedPathsOf(spec, machine);
  return [...CA_NAMES.filter((name) => shared.includes(certificatePath(name))).map(chainPath), ...shared];
}

/** The machines that have shared files. */
export function machinesWithSharedPki(spec: ClusterSpec): readonly MachineSpec[] {
  return [...controlPlanes(spec), ...machinesOf(spec, 'etcd')];
}

/** The service account key is ECDSA P-256 like the others: ES256 tokens cost the API server far less than RS256. */
export async function generateSharedMaterial(
  ctx: Pick<Context, 'redactor'>,
  nowMs: number = Date.now(),
  { fips }: Pick<ClusterSpec, 'fips'> = {},
  given: Partial<Record<CaName, Ca>> = {},
): Promise<SharedMaterial> {
  const [ca, etcd, frontProxy, privateKey] = await Promise.all([
    createCa(CA_COMMON_NAMES.ca, nowMs),
    createCa(CA_COMMON_NAMES['etcd/ca'], nowMs),
    createCa(CA_COMMON_NAMES['front-proxy-ca'], nowMs),
    newPrivateKey(),
  ]);
  const material: SharedMaterial = {
    cas: { ca, 'etcd/ca': etcd, 'front-proxy-ca': frontProxy, ...given },
    serviceAccount: { privateKey, publicKey: publicKeyOf(privateKey) },
    encryptionConfig: newEncryptionConfig(fips ? 'aescbc' : 'secretbox'),
  };
  registerSecrets(ctx, material);
  return material;
}

/**
 * `identity` keeps Secrets readable that were stored before encryption. Of Kubernetes' providers, FIPS 140-3 approves
 * only what aescbc does (docs/guides/fips.md).
 */
function newEncryptionConfig(provider: EncryptionProvider): string {
  const keys = [{ name: 'key1', secret: randomBytes(32).toString('base64') }];
  return writeYaml({
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['secrets'], providers: [{ [provider]: { keys } }, { identity: {} }] }],
  });
}

export function sharedFiles(material: SharedMaterial): FileContent[] {
  const { privateKey, publicKey } = material.serviceAccount;
  return [
    ...CA_NAMES.flatMap((name) => caFiles(name, material.cas[name])),
    { path: SA_KEY_PATH, content: privateKey, mode: 0o600 },
    { path: SA_PUB_PATH, content: publicKey, mode: 0o644 },
    { path: ENCRYPTION_CONFIG_PATH, content: material.encryptionConfig, mode: 0o600 },
  ];
}

/** The chain comes first: a machine that has all shared files has the chains too. */
export function caFiles(name: CaName, ca: Ca): FileContent[] {
  const chain = ca.chain === undefined ? [] : [{ path: chainPath(name), content: ca.chain, mode: 0o644 }];
  return [...chain, ...keyPairFiles(name, ca)];
}

/** The two files of a certificate below pki/. The key comes first: a certificate never lacks its key. */
export function keyPairFiles(name: string, pair: KeyPair): FileContent[] {
  return [
    { path: keyPath(name), content: pair.privateKey, mode: 0o600 },
    { path: certificatePath(name), content: pair.certificate, mode: 0o644 },
  ];
}

/**
 * Reads the material from a control plane's files, by absolute path (SHARED_PATHS, CHAIN_PATHS). Throws PKI_LOST when
 * some are missing, and PKI_INVALID for a damaged file or a key that does not match. No error contains a key.
 */
export function parseSharedMaterial(
  files: Readonly<Record<string, string | Uint8Array | undefined>>,
  ctx?: Pick<Context, 'redactor'>,
): SharedMaterial {
  const missing = SHARED_PATHS.filter((path) => files[path] === undefined || files[path].length === 0);
  if (missing.length > 0) {
    throw new QuorateError('PKI_LOST', `these shared files are missing or empty: ${missing.join(', ')}`, {
      data: { missing },
    });
  }
  const text = (path: string) => Buffer.from(files[path] ?? '').toString();
  const pairOf = (name: CaName): Ca => ({
    ...checkPair(name, text(certificatePath(name)), text(keyPath(name))),
    ...(text(chainPath(name)) === '' ? {} : { chain: text(chainPath(name)) }),
  });
  const material: SharedMaterial = {
    cas: { ca: pairOf('ca'), 'etcd/ca': pairOf('etcd/ca'), 'front-proxy-ca': pairOf('front-proxy-ca') },
    serviceAccount: checkServiceAccount(text(SA_KEY_PATH), text(SA_PUB_PATH)),
    encryptionConfig: text(ENCRYPTION_CONFIG_PATH),
  };
  if (ctx) registerSecrets(ctx, material);
  return material;
}

function checkPair(name: CaName, certificate: string, privateKey: string): KeyPair {
  const matches = usable(certificatePath(name), keyPath(name), () =>
    new X509Certificate(certificate).checkPrivateKey(createPrivateKey(privateKey)),
  );
  if (!matches) throw mismatch(keyPath(name), certificatePath(name));
  return { certificate, privateKey };
}

const PUBLIC_KEY = /-----BEGIN PUBLIC KEY-----[\s\S]+?-----END PUBLIC KEY-----/g;

/** sa.pub may hold more keys, for tokens that an earlier key signed. */
function checkServiceAccount(privateKey: string, publicKey: string): SharedMaterial['serviceAccount'] {
  const matches = usable(SA_PUB_PATH, SA_KEY_PATH, () => {
    const own = createPublicKey(privateKey);
    return (publicKey.match(PUBLIC_KEY) ?? []).some((pem) => createPublicKey(pem).equals(own));
  });
  if (!matches) throw mismatch(SA_KEY_PATH, SA_PUB_PATH);
  return { privateKey, publicKey };
}

function usable(publicPath: string, privatePath: string, check: () => boolean): boolean {
  try {
    return check();
  } catch (cause) {
    throw new QuorateError('PKI_INVALID', `${publicPath} or ${privatePath} is not valid PEM`, { cause });
  }
}

function mismatch(privatePath: string, publicPath: string): QuorateError {
  return new QuorateError('PKI_INVALID', `${privatePath} is not the private key of ${publicPath}`);
}

/** The redactor knows PEM keys by their form, but neither the encryption key nor a key in base64. */
function registerSecrets(ctx: Pick<Context, 'redactor'>, material: SharedMaterial): void {
  const keys = [...Object.values(material.cas), material.serviceAccount].map((pair) => pair.privateKey);
  for (const key of keys) ctx.redactor.add(Buffer.from(key).toString('base64'));
  for (const [, secret] of material.encryptionConfig.matchAll(/^\s*(?:- )?secret:\s*(\S+)/gm)) {
    if (secret !== undefined) ctx.redactor.add(secret);
  }
}

/**
 * etcd's --initial-cluster-token keeps members of different clusters apart. Derived from etcd's CA (PEM), it is
 * the same on every control plane and need not be stored.
 */
export function etcdClusterToken(etcdCa: string, clusterName: string): string {
  const { raw } = new X509Certificate(etcdCa);
  return `${clusterName}-${createHash('sha256').update(raw).digest('hex').slice(0, 8)}`;
}
