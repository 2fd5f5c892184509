// The openssl of this host, and a test of whether it decrypts the backups of clusters with `fips`.
import { createPrivateKey } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import { hostInstall } from '../core/package-hints.ts';
import { type ExecOptions, runCommand } from '../core/processes/command.ts';
import { firstLine, shellQuote } from '../core/text.ts';

/** A P-384 key (RFC 5915) whose bytes are all 1. It protects nothing. */
const SAMPLE_KEY = `303e0201010430${'01'.repeat(48)}a00706052b81040022`;
const SAMPLE_TEXT = 'quorate';
/** SAMPLE_TEXT, encrypted to SAMPLE_KEY with the command of backup.sh. */
const SAMPLE = `
MIIBVAYLKoZIhvcNAQkQARegggFDMIIBPwIBADGB8aGB7gIBA6BxoW8wCQYHKoZIzj0CAQNiAAQdZvr6ePOC039KWT9k0KOmHCn3T6OWObELBJ9i
9xH5xsopeNdQHwiHpaxrB8vIxaJmKeiJN+kGoaFXgUjIemIj7rTJ4FmZ92LeMSVfkzGcvjJPCuNTm3PuxDey7bUKS1kwFQYGK4EEAQsCMAsGCWCG
SAFlAwQBLTBfMF0wMTAZMRcwFQYDVQQDDA5xdW9yYXRlLWJhY2t1cAIUL8d7rT42L/CTspxDiKmmQgDwIaAEKA6OEjeZPzAZqSLsC0K7onr1PNHj
CAAjrl+xVJT9mUaYycxiKMgq2k0wNAYJKoZIhvcNAQcBMB4GCWCGSAFlAwQBLjARBAwCjuchsifbwKaugl8CARCAB9+pDG0mKbsEEFZG0Fn4okxV
xw8HLguNWys=`;

const chosenOpenssl = (): string => process.env.QUORATE_OPENSSL || 'openssl';

/** Decrypts one CMS message from standard input. */
export function decryptCommand(keyPath: string, program: string = chosenOpenssl()): readonly [string, ...string[]] {
  return [program, 'cms', '-decrypt', '-binary', '-inform', 'DER', '-inkey', keyPath];
}

export interface OpensslProblem {
  readonly text: string;
  readonly fix: string;
}

/** Decrypts a sample: LibreSSL has a version 3 too, and openssl.cnf can disable algorithms. Writes to `directory`. */
export async function opensslProblem(ctx: Context, directory: string): Promise<OpensslProblem | undefined> {
  const keyPath = join(directory, 'sample-key');
  const key = createPrivateKey({ key: Buffer.from(SAMPLE_KEY, 'hex'), format: 'der', type: 'sec1' });
  await writeFile(keyPath, key.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  const stdin = Buffer.from(SAMPLE, 'base64');
  const works = async (program: string, env = {}) =>
    (await outputOf(ctx, decryptCommand(keyPath, program), { stdin, env })) === SAMPLE_TEXT;
  const chosen = chosenOpenssl();
  if (await works(chosen)) return undefined;
  if (await works(chosen, { OPENSSL_CONF: '/dev/null' })) {
    const text = `the configuration of ${chosen} keeps it from decrypting FIPS backups`;
    return { text, fix: 'correct the providers in openssl.cnf, or run: export OPENSSL_CONF=/dev/null' };
  }
  const version = await outputOf(ctx, [chosen, 'version']);
  const what =
    version === undefined ? 'is missing or does not start' : `(${firstLine(version)}) cannot decrypt a sample`;
  const text = `FIPS backups need OpenSSL 3.0 or newer: ${chosen} ${what}`;
  for (const place of (process.env.PATH ?? '').split(':').filter(isAbsolute)) {
    const other = join(place, 'openssl');
    if (await works(other)) return { text, fix: `export QUORATE_OPENSSL=${shellQuote(other)}` };
  }
  return { text, fix: installFix(version !== undefined) };
}

function installFix(isInstalled: boolean): string {
  if (process.platform === 'darwin')
    return `${hostInstall(['openssl@3'])} && export QUORATE_OPENSSL="$(brew --prefix openssl@3)/bin/openssl"`;
  if (!isInstalled) return hostInstall(['openssl'], { isUnattended: true });
  return 'install OpenSSL 3, for example from conda-forge, and set QUORATE_OPENSSL to the path of its binary';
}

/** Undefined if the command fails. */
async function outputOf(ctx: Context, argv: readonly string[], options?: ExecOptions): Promise<string | undefined> {
  try {
    return (await runCommand(ctx, argv, options)).stdout;
  } catch (error) {
    if (hasCode(error, 'COMMAND_NOT_FOUND', 'COMMAND_FAILED')) return undefined;
    throw error;
  }
}
