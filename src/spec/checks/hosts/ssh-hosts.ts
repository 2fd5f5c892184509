// ssh.host holds a name or an address, and nothing else.
import { isIP } from 'node:net';
import { formatPath, misread, type SpecFinding, warning } from '../../problem.ts';
import type { SpecView } from '../view.ts';

const DESTINATION = /^(?:ssh:\/\/)?(?:([^@\s]+)@)?([\w.-]+)(?::(\d+))?$/;

/** Undefined for a name or an address. */
export function sshHostProblem(text: string): { readonly what: string; readonly fix: string } | undefined {
  const [, user, host = text, port] = DESTINATION.exec(text) ?? [];
  if (/^\d+(?:\.\d+)+$/.test(host) && isIP(host) === 0)
    return { what: 'is not an IPv4 address', fix: 'write four numbers from 0 to 255, without leading zeros' };
  if (host === text) return undefined;
  const fields = Object.entries({ host, user, port }).flatMap(([name, value]) => (value ? `${name}: ${value}` : []));
  return { what: 'has more than the host', fix: `write these fields of ssh instead: ${fields.join(', ')}` };
}

export function* checkSshHosts({ machines }: SpecView): Iterable<SpecFinding> {
  for (const { draft, path } of machines) {
    const host = draft.ssh?.host ?? '';
    const problem = sshHostProblem(host);
    // Without an address, the check of addresses reports it.
    if (problem === undefined || draft.address === undefined) continue;
    const field = [...path, 'ssh', 'host'];
    // OpenSSH understands USER@HOST.
    const works = /^[^@:]+@[^:]+$/.test(host);
    yield (works ? warning : misread)(field, `${formatPath(field)} "${host}" ${problem.what}`, problem.fix);
  }
}
