// Chooses the CAs that a rotation moves to: those that cluster.yaml names, and new self-signed ones for the others.
import { namedCas, readNamedCas } from '../cluster/certificates/files.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { type Ca, createCa } from '../pki/certificate.ts';
import { isGenerated } from '../pki/chain.ts';
import { refuseSharedCas } from '../pki/company/check.ts';
import { caBundleDigest, caHash, inspectCertificate } from '../pki/inspect.ts';
import {
  CA_COMMON_NAMES,
  CA_FIELDS,
  CA_NAMES,
  CA_TITLES,
  type CaName,
  certificatePath,
  chainPath,
} from '../pki/names.ts';
import type { SharedContents } from '../pki/rotation.ts';
import { caFiles } from '../pki/shared.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** The files of the next CAs. Throws ROTATION_REFUSED, CA_REFUSED, CREDENTIALS_UNREADABLE. */
export async function nextCas(
  ctx: Pick<Context, 'emit'>,
  spec: ClusterSpec,
  before: SharedContents,
  allowsSelfSigned: boolean,
): Promise<SharedContents> {
  const named = await readNamedCas(spec);
  const moves = await Promise.all(
    CA_NAMES.map(async (name) => ({
      name,
      from: { certificate: before[certificatePath(name)] ?? '', chain: before[chainPath(name)] },
      to: named[name] ?? (await createCa(CA_COMMON_NAMES[name], Date.now())),
      isNamed: name in named,
    })),
  );
  refuseUnasked(spec, moves, allowsSelfSigned);
  refuseSharedCas(moves.flatMap(({ name, from, to }) => [from, to].map((ca) => ({ name, ...ca }))));
  for (const { name, from, to, isNamed } of moves) {
    const title = `the ${CA_TITLES[name]}`;
    if (caHash(from.certificate) === caHash(to.certificate))
      ctx.emit('warning', { text: `${title} keeps its key, so the certificates that it has signed stay valid` });
    else if (isNamed) ctx.emit('note', { text: `${title} moves from ${describe(from)} to ${describe(to)}` });
  }
  const files = moves.flatMap(({ name, to }) => caFiles(name, to));
  return Object.fromEntries(files.map(({ path, content }) => [path, content.toString()]));
}

type PublicCa = Omit<Ca, 'privateKey'>;

interface Move {
  readonly name: CaName;
  readonly from: PublicCa;
  readonly to: PublicCa;
  readonly isNamed: boolean;
}

const describe = ({ certificate }: PublicCa): string => `"${inspectCertificate(certificate).subject}"`;
const digestOf = ({ certificate, chain = certificate }: PublicCa): string => caBundleDigest(chain);

function refuseUnasked(spec: ClusterSpec, moves: readonly Move[], allowsSelfSigned: boolean): void {
  const given = moves.filter(({ isNamed }) => isNamed);
  const dropped = moves.find(({ name, from, isNamed }) => !isNamed && !isGenerated(name, from.certificate));
  if (dropped !== undefined && !allowsSelfSigned) {
    const text = `the ${CA_TITLES[dropped.name]} ${describe(dropped.from)} is your company's, and cluster.yaml names no successor`;
    throw new QuorateError('ROTATION_REFUSED', text, {
      hint: `name the next CA in spec.pki.${CA_FIELDS[dropped.name]}; or replace it with a self-signed CA: quorate certs rotate-ca --self-signed`,
    });
  }
  if (dropped !== undefined || given.length === 0) return;
  const files = namedCas(spec).map(({ certFile }) => certFile);
  if (allowsSelfSigned) {
    throw new QuorateError(
      'ROTATION_REFUSED',
      `--self-signed contradicts cluster.yaml, which names ${files.join(', ')}`,
      {
        hint: 'remove that CA from spec.pki, or leave out --self-signed',
      },
    );
  }
  // After a leak, a rotation that keeps the CA must not look like a success.
  if (given.every(({ from, to }) => digestOf(from) === digestOf(to))) {
    throw new QuorateError('ROTATION_REFUSED', `the cluster already runs under the CA in ${files.join(', ')}`, {
      hint: 'name the files of the next CA in spec.pki, then run the same command again',
    });
  }
}
