// The CAs that spec.pki names, on the operator's host. Only a new cluster and the start of a rotation need them.

import { messageOf, QuorateError } from '../../core/errors.ts';
import { readUserFile } from '../../core/files/user-file.ts';
import type { Ca } from '../../pki/certificate.ts';
import { acceptCa, refuseSharedCas } from '../../pki/company/check.ts';
import { certificatesOfFile, type GivenFile } from '../../pki/company/files.ts';
import { CA_FIELDS, CA_NAMES, type CaName } from '../../pki/names.ts';
import type { CaFiles, ClusterSpec } from '../../spec/types.ts';
import { entryPath } from '../named-files/files.ts';

export function namedCas({ pki }: Pick<ClusterSpec, 'pki'>): readonly (CaFiles & { readonly name: CaName })[] {
  return CA_NAMES.flatMap((name) => {
    const files = pki?.[CA_FIELDS[name]];
    return files === undefined ? [] : [{ name, ...files }];
  });
}

/** Throws CREDENTIALS_UNREADABLE, CA_REFUSED. */
export async function readNamedCas(spec: ClusterSpec, nowMs = Date.now()): Promise<Partial<Record<CaName, Ca>>> {
  const cas: (Ca & { readonly name: CaName })[] = [];
  for (const { name, certFile, keyFile } of namedCas(spec)) {
    const files = { certFile: await read(spec, name, certFile), keyFile: await read(spec, name, keyFile) };
    cas.push({ name, ...(await acceptCa(spec, name, files, nowMs)) });
  }
  refuseSharedCas(cas);
  return Object.fromEntries(cas.map(({ name, ...ca }) => [name, ca]));
}

async function read(spec: ClusterSpec, name: CaName, file: string): Promise<GivenFile> {
  const path = entryPath(spec, file);
  try {
    return { path, bytes: await readUserFile(path) };
  } catch (cause) {
    const field = `spec.pki.${CA_FIELDS[name]}`;
    throw new QuorateError('CREDENTIALS_UNREADABLE', `cannot read a file of ${field}: ${messageOf(cause)}`, {
      cause,
      hint: `put the file at ${path}, or change ${field} in cluster.yaml`,
    });
  }
}

/** The certificates in each certFile that can be read, as PEM. Never a key. */
export type NamedCertificates = Readonly<Partial<Record<CaName, string>>>;

export async function observeNamedCas(spec: ClusterSpec): Promise<NamedCertificates> {
  const entries = namedCas(spec).map(({ name, certFile }) =>
    read(spec, name, certFile)
      .then((file) => [[name, certificatesOfFile(file).join('')]])
      .catch(() => []),
  );
  return Object.fromEntries((await Promise.all(entries)).flat());
}
