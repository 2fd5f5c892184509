// A host on the command line.
import { readFile } from 'node:fs/promises';
import { expandHome } from '../../core/files/paths.ts';
import { type SshTarget, sshConfigFile } from './target.ts';

/** `[NAME=][USER@]HOST[:PORT]`. */
export interface HostChoice extends Partial<Pick<SshTarget, 'user' | 'port' | 'keyPath'>> {
  /** A machine's name, or an address in the cluster. */
  readonly name?: string;
  readonly host: string;
}

/** Undefined if the text has another form. */
export function parseHostChoice(text: string): HostChoice | undefined {
  const [, name, user, host, port] = /^(?:(\w[\w.-]*)=)?(?:([^\s=]+)@)?(\w[\w.-]*)(?::(\d{1,5}))?$/.exec(text) ?? [];
  if (host === undefined || (port !== undefined && (Number(port) < 1 || Number(port) > 65535))) return undefined;
  return { name, user, host, port: port === undefined ? undefined : Number(port) };
}

/** For completion: the hosts that the user's SSH configuration names without wildcards. Ignores Include. */
export async function configuredHosts(): Promise<readonly string[]> {
  const text = await readFile(sshConfigFile() ?? expandHome('~/.ssh/config'), 'utf8');
  const names = [...text.matchAll(/^[ \t]*Host[ \t=]+([^#\n]*)/gim)].flatMap(([, list = '']) => list.split(/\s+/));
  return [...new Set(names.filter((name) => /^\w[\w.-]*$/.test(name)))];
}
