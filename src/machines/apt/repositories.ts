// Why apt cannot use a repository, and the command that repairs it.

import { dirname } from 'node:path/posix';
import type { Context } from '../../core/context.ts';
import { aptInstall } from '../../core/package-hints.ts';
import { shellJoin, shellQuote } from '../../core/text.ts';
import runInShellScript from '../../node/scripts/run-in-shell.sh';
import { runScript } from '../../node/scripts/script.ts';
import { MINOR_RELEASES } from '../../spec/versions/releases.ts';
import type { Machine } from '../machine.ts';
import readAptSourcesScript from './read-apt-sources.sh';

export interface AptProblem {
  readonly text: string;
  readonly hint?: string;
  /** The hint renews a key. */
  readonly isKey?: true;
}

interface Fault {
  readonly url: string;
  readonly reason: string;
  /** A fresh copy of the repository's key would help. */
  readonly isKey: boolean;
}

/** pkgs.k8s.io has a repository for each minor version, and so have its mirrors. */
export const KUBERNETES_REPOSITORY: RegExp = /(\/core:?\/stable:?\/)v1\.\d+/;

/** In the words of gpgv, and of sqv since Debian 13. */
const KEY_FAULTS: readonly (readonly [RegExp, string])[] = [
  [/EXPKEYSIG (\w+)|Signing key on (\w+) .*(?:not live|Expired on)/, 'has expired'],
  [/REVKEYSIG (\w+)|Signing key on (\w+) .*revoked/, 'was revoked'],
  [/NO_PUBKEY (\w+)|Missing key (\w+)/, 'is missing'],
  [/Failed to parse keyring/, 'is missing or unreadable'],
];

/** The repositories that `apt-get update` could not read, those of Kubernetes first. Pure. */
export function repositoryFaults(output: string): readonly Fault[] {
  const faults = new Map<string, Fault>();
  let signature: string | undefined;
  for (const line of output.split('\n')) {
    // This line has the URL after redirects. A later one has the URL of the source.
    signature = /(?:GPG error|signature verification failed): .*?Release: (.*)/.exec(line)?.[1] ?? signature;
    const [, address, said = ''] =
      /(?:Failed to fetch |[Rr]epository '|Release file for )([a-z+]+:\/\S+)(?: [^']*Release')? +(.*)/.exec(line) ?? [];
    if (address === undefined || /^(update: )?N/.test(line) || address.endsWith('.deb')) continue;
    const url = address.replace(/\/dists\/.*|(\/\.)?\/(InRelease|Release|Packages)[.\w]*$/, '');
    const reason = /^is (not|no longer) signed/.test(said) ? (signature ?? said) : said;
    signature = undefined;
    const [pattern, words] = KEY_FAULTS.find(([one]) => one.test(reason)) ?? [];
    const id = pattern?.exec(reason)?.slice(1).find(Boolean);
    const ofKey = words && `its signing key ${id ? `${id} ` : ''}${words}`;
    if (!faults.has(url)) faults.set(url, { url, reason: ofKey ?? reason.replace(/\s+/g, ' '), isKey: !!ofKey });
  }
  const rank = ({ url, isKey }: Fault): number => 2 * Number(KUBERNETES_REPOSITORY.test(url)) + Number(isKey);
  return [...faults.values()].sort((a, b) => rank(b) - rank(a));
}

/** Undefined if apt's output blames no repository. `planned`: sources that the host does not have yet. */
export async function repositoryProblem(
  ctx: Context,
  host: Machine,
  output: string,
  planned: readonly string[] = [],
): Promise<AptProblem | undefined> {
  const faults = repositoryFaults(output);
  const [first] = faults;
  if (first === undefined) return undefined;
  const text = ctx.redactor.redact(faults.map(({ url, reason }) => `apt cannot use ${url}: ${reason}`).join('; '));
  const exec = `quorate machine exec ${host.name} --`;
  if (!first.isKey)
    return { text, hint: `make that repository available to ${host.name}, then run the same command again` };
  const { stdout } = await runScript(ctx, host, readAptSourcesScript);
  const gpg = await runScript(ctx, host, runInShellScript, ['command', '-v', 'gpg'], { allowFailure: true });
  const hasGpg = gpg.exitCode === 0;
  return { text, isKey: true, hint: renewalHint(exec, first.url, [...planned, stdout].join('\n\n'), hasGpg) };
}

/** Only over a transport that proves where the key is from. */
function keyUrlOf(url: string): string | undefined {
  // All minor versions share one key, but those past their end of life keep serving the expired copy.
  if (url.startsWith('https://pkgs.k8s.io/'))
    return `https://pkgs.k8s.io/core:/stable:/${MINOR_RELEASES[0]?.minor}/deb/Release.key`;
  if (/^https?:\/\/download\.opensuse\.org\//.test(url)) return `${url.replace(/^http:/, 'https:')}/Release.key`;
  if (!/^(https|file):/.test(url)) return undefined;
  if (KUBERNETES_REPOSITORY.test(url)) return `${url}/Release.key`;
  return /docker.*\/linux\/(debian|ubuntu)$/.test(url) ? `${url}/gpg` : undefined;
}

/** `sources`: in either format of sources.list(5). */
function keyringOf(url: string, sources: string): string | undefined {
  const bare = (one: string): string => one.replace(/:\/+([^/@]*@)?/, ':').replace(/\/+$/, '');
  const entries = sources.replace(/^[ \t]*#.*\n/gm, '').split(/\n\s*\n|\n(?=\s*deb(?:-src)?\s)/);
  const entry = entries.find((one) => one.split(/\s+/).some((word) => bare(word) === bare(url)));
  return /signed-by[=:][ \t]*"?(\/[^\]\s,"]+)/i.exec(entry ?? '')?.[1];
}

/** `exec`: the words that run a command on the host. Pure. */
export function renewalHint(exec: string, url: string, sources: string, hasGpg: boolean): string {
  const [keyring, from] = [keyringOf(url, sources), keyUrlOf(url)];
  const [, distribution] = /\/(debian|ubuntu)-archive-keyring\./.exec(keyring ?? '') ?? [];
  if (distribution !== undefined) {
    const name = distribution === 'debian' ? 'debian-archive-keyring' : 'ubuntu-keyring';
    return `renew the key: ${exec} ${aptInstall([name], { flags: ['--reinstall'] })}`;
  }
  const path = keyring ?? `/etc/apt/keyrings/${url.replace(/^.*?:\/+/, '').replace(/[^\w.]+/g, '-')}.asc`;
  // apt tells the format of a key from the name of its file.
  const dearmor = hasGpg ? 'gpg --dearmor' : 'sed "1,/^\\s*$/d; /^[=-]/d" | base64 -d';
  const command = [
    `key=$(${shellJoin(['curl', '-fsSL', from ?? 'KEY_URL'])})`,
    shellJoin(['install', '-d', dirname(path)]),
    `echo "$key"${path.endsWith('.asc') ? '' : ` | ${dearmor}`} > ${shellQuote(path)}`,
  ].join(' && ');
  const before = keyring === undefined ? `set signed-by=${path} in that source, and ` : '';
  const where = from === undefined ? ", with the URL of its publisher's armored key" : '';
  return `${before}renew the key${where}: ${exec} sh -c ${shellQuote(command)}`;
}
