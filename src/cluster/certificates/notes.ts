// What to say of the CAs of a running cluster: one expires soon, or is not the one that cluster.yaml names.
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { CA_WARNING_DAYS, isGenerated } from '../../pki/chain.ts';
import { rejectionsOf } from '../../pki/company/strict-clients.ts';
import { certificatesIn, daysLeft, describeExpiry, tryParseCertificate } from '../../pki/inspect.ts';
import { CA_FIELDS, CA_NAMES, CA_TITLES, type CaName, certificatePath, chainPath } from '../../pki/names.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Finding } from '../findings/finding.ts';
import type { Observation } from '../observed.ts';
import { readNamedCas } from './files.ts';

const more = 'docs/guides/certificates-and-keys.md';
const command = 'quorate certs rotate-ca';

interface RunningCa {
  readonly name: CaName;
  /** Two certificates during a rotation, the signing one first. */
  readonly bundle: string;
  readonly chain?: string;
}

/** From the control planes that answer. Empty for a new cluster, and for an adopted one. */
export function runningCas(spec: ClusterSpec, { machines }: Observation): readonly RunningCa[] {
  const planes = isOurs(spec, 'pki') ? spec.machines.filter(({ role }) => role === 'control-plane') : [];
  const held = planes.map(({ name }) => machines[name]?.facts?.certificates ?? {});
  return CA_NAMES.flatMap((name) => {
    const certificates = held.find((one) => one[certificatePath(name)] !== undefined) ?? {};
    const bundle = certificates[certificatePath(name)];
    return bundle === undefined ? [] : [{ name, bundle, chain: certificates[chainPath(name)] }];
  });
}

/** CAs whose chain has fewer days left. */
export function expiringCas(
  spec: ClusterSpec,
  observed: Observation,
  belowDays: number,
): readonly { readonly name: CaName; readonly subject: string; readonly notAfter: Date; readonly days: number }[] {
  return runningCas(spec, observed).flatMap(({ name, bundle, chain = bundle }) => {
    const first = tryParseCertificate(chain);
    if (first === undefined) return [];
    const days = daysLeft(first, observed.takenAtMs);
    return days < belowDays ? [{ name, subject: first.subject, notAfter: first.notAfter, days }] : [];
  });
}

export function caNotes(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  const expiring = expiringCas(spec, observed, CA_WARNING_DAYS).map(({ name, subject, notAfter, days }): Finding => {
    const when = days < 0 ? describeExpiry(days) : `expires in ${count(days, 'day')}`;
    const title = `the ${CA_TITLES[name]} needs a successor: "${subject}" ${when}, on ${notAfter.toISOString().slice(0, 10)}`;
    return { id: 'ca-expiring', severity: 'note', title, command, more };
  });
  return [...expiring, ...runningCas(spec, observed).flatMap((ca) => differenceNotes(spec, observed, ca))];
}

function differenceNotes({ pki }: ClusterSpec, observed: Observation, { name, bundle }: RunningCa): readonly Finding[] {
  const [running, next] = certificatesIn(bundle);
  if (running === undefined || next !== undefined) return [];
  const [id, field, file] = ['ca-differs', `spec.pki.${CA_FIELDS[name]}`, pki?.[CA_FIELDS[name]]?.certFile] as const;
  const is = `the ${CA_TITLES[name]} is "${tryParseCertificate(running)?.subject}"`;
  if (file === undefined)
    return isGenerated(name, running)
      ? []
      : [{ id, severity: 'note', title: `${is}, but cluster.yaml has no ${field}`, more }];
  // Other operators need not have the file.
  const named = observed.namedCas?.[name];
  const differs = named === undefined ? isGenerated(name, running) : !named.includes(running);
  return differs
    ? [{ id, severity: 'note', title: `${is}, not the one in ${file}: only a rotation replaces it`, command, more }]
    : [];
}

/** For `validate`, which also runs where the files are not. Throws CA_REFUSED. */
export async function checkNamedCas(spec: ClusterSpec): Promise<readonly Finding[]> {
  try {
    // Only programs in Go see the other CAs.
    const { ca } = await readNamedCas(spec);
    const rejections = ca === undefined ? [] : await rejectionsOf(ca);
    return rejections.map((title) => ({
      id: 'ca-rejected-by-clients',
      severity: 'note',
      title: `${title}; ask for a corrected CA`,
      more,
    }));
  } catch (error) {
    if (!hasCode(error, 'CREDENTIALS_UNREADABLE')) throw error;
    return [{ id: 'ca-unchecked', severity: 'note', title: `not checked: ${error.message}`, more }];
  }
}

/** `up` and `plan` replace no CA, and must not look as if they had. */
export function warnOfCas(ctx: Pick<Context, 'emit'>, spec: ClusterSpec, observed: Observation): void {
  if (spec.pki === undefined) return;
  for (const note of caNotes(spec, observed))
    ctx.emit('warning', {
      text: `${note.title}; ${note.command === undefined ? `see ${more}` : `run: ${note.command}`}`,
    });
}
