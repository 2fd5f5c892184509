// Reads certificates and keys as PKI teams hand them over, and names the command that converts any other form.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { QuorateError } from '../../core/errors.ts';
import { encodingProblem } from '../../core/formats/pem.ts';
import { shellQuote } from '../../core/text.ts';

export interface GivenFile {
  readonly path: string;
  readonly bytes: Buffer;
}

interface Block {
  readonly label: string;
  readonly der: Buffer;
  readonly isEncrypted: boolean;
}

/** 1.2.840.113549.1.7.2, with which PKCS#7 begins. */
const SIGNED_DATA = Buffer.from('06092a864886f70d010702', 'hex');
/** Version 3 and a SEQUENCE, with which PKCS#12 begins. */
const PFX_VERSION = Buffer.from('02010330', 'hex');
const begins = (der: Buffer, mark: Buffer): boolean => der.subarray(0, mark.length + 5).includes(mark);
const isBinary = (bytes: Buffer): boolean => bytes[0] === 0x30 && !bytes.includes('-----BEGIN ');

/** Every certificate of the file once, as PEM. Throws CA_REFUSED. */
export function certificatesOfFile(file: GivenFile): readonly string[] {
  const { path, bytes } = file;
  if (begins(bytes, SIGNED_DATA)) throw convert(path, 'is PKCS#7', 'pkcs7 -inform DER -print_certs');
  if (isBinary(bytes)) throw binaryRefusal(file, 'x509');
  const blocks = blocksOf(file);
  // AD CS also labels PKCS#7 as CERTIFICATE.
  if (blocks.some(({ der }) => begins(der, SIGNED_DATA))) throw convert(path, 'is PKCS#7', 'pkcs7 -print_certs');
  const certificates = blocks.filter(({ label }) => label.endsWith('CERTIFICATE'));
  if (certificates.length === 0) throw lacks(file, 'certificate', blocks);
  const pems = certificates.map(({ der }, index) => {
    try {
      return new X509Certificate(der).toString();
    } catch {
      throw damaged(path, `certificate ${index + 1}`);
    }
  });
  return [...new Set(pems)];
}

const KEY_TYPES: Readonly<Record<string, 'pkcs1' | 'pkcs8' | 'sec1'>> = {
  'RSA PRIVATE KEY': 'pkcs1',
  'EC PRIVATE KEY': 'sec1',
  'PRIVATE KEY': 'pkcs8',
};

/** Throws CA_REFUSED. No error contains a part of the key. */
export function keyOfFile(file: GivenFile): KeyObject {
  const { path } = file;
  if (isBinary(file.bytes)) throw binaryRefusal(file, 'pkey');
  const blocks = blocksOf(file);
  if (blocks.some(({ isEncrypted }) => isEncrypted)) throw convert(path, 'has an encrypted key', 'pkey');
  const [key, ...others] = blocks.filter(({ label }) => label in KEY_TYPES);
  if (key === undefined) throw lacks(file, 'private key', blocks);
  if (others.length > 0) throw refusal(`${path} has several private keys`, "keep only the key of this cluster's CA");
  try {
    return createPrivateKey({ key: key.der, format: 'der', type: KEY_TYPES[key.label] });
  } catch {
    throw damaged(path, 'the private key');
  }
}

function blocksOf({ path, bytes }: GivenFile): readonly Block[] {
  // Vault and cfssl print PEM inside JSON.
  const text = bytes.toString('latin1').replace(/\\[rn]/g, '\n');
  const found = [...text.matchAll(/-----BEGIN ([A-Z0-9 #]+)-----((?:(?!-----)[\s\S])*)-----END \1-----/g)];
  const marks = text.match(/-----(BEGIN|END) /g) ?? [];
  if (marks.length !== 2 * found.length) throw damaged(path, 'a PEM block');
  return found.map(([, label = '', body = '']) => ({
    label,
    der: Buffer.from(body, 'base64'),
    isEncrypted: label === 'ENCRYPTED PRIVATE KEY' || body.includes('Proc-Type:'),
  }));
}

function binaryRefusal({ path, bytes }: GivenFile, command: 'x509' | 'pkey'): QuorateError {
  if (!begins(bytes, PFX_VERSION)) return convert(path, 'is DER', `${command} -inform DER`);
  return convert(path, 'is PKCS#12', 'pkcs12 -nodes', ' as certFile and keyFile. Older exports also need -legacy');
}

function convert(path: string, problem: string, command: string, more = ''): QuorateError {
  const files = `-in ${shellQuote(path)} -out ${shellQuote(`${path}.pem`)}`;
  return refusal(
    `${path} ${problem}, and quorate reads unencrypted PEM`,
    `run: openssl ${command} ${files}\nthen name the new file in cluster.yaml${more}`,
  );
}

function lacks({ path, bytes }: GivenFile, what: string, blocks: readonly Block[]): QuorateError {
  const labels = [...new Set(blocks.map(({ label }) => label))];
  const hint = labels.some((label) => label.endsWith('REQUEST'))
    ? 'have your CA sign this request, and name the certificate that it issues'
    : "certFile names the CA's certificate and its chain, and keyFile its private key";
  return refusal(
    `${path} has no ${what} in PEM form${labels.length === 0 ? encodingProblem(bytes, path) : `, only ${labels.join(', ')}`}`,
    hint,
  );
}

const damaged = (path: string, what: string): QuorateError =>
  refusal(`${what} in ${path} is damaged or cut off`, 'copy or export the file again');

const refusal = (text: string, hint: string): QuorateError => new QuorateError('CA_REFUSED', text, { hint });
