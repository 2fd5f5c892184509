// Reads registry credentials (in docker login's format) and CA certificates from files on the operator's host.

import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { requireShallowJson } from '../../core/files/limits.ts';
import { expandHome } from '../../core/files/paths.ts';
import { readUserFile, readUserText } from '../../core/files/user-file.ts';
import { readCertificates } from '../../core/formats/pem.ts';
import { parseJson } from '../../core/text.ts';
import { registryOf } from '../../spec/settings/registries.ts';
import type { RegistriesSpec } from '../../spec/types.ts';

export interface RegistryAccess {
  /** `user:password` in base64, by registry. Tools other than Docker also key by path: r.example.com/team. */
  readonly credentials: ReadonlyMap<string, string>;
  /** CA certificates as PEM, by registry. */
  readonly caBundles: ReadonlyMap<string, string>;
}

export const ANONYMOUS_ACCESS: RegistryAccess = { credentials: new Map(), caBundles: new Map() };

/** See cli/config/configfile in github.com/docker/cli. */
const dockerConfig = z.object({
  auths: z
    .record(
      z.string(),
      z.object({
        auth: z.string().optional(),
        username: z.string().optional(),
        password: z.string().optional(),
        identitytoken: z.string().optional(),
      }),
    )
    .default({}),
  credsStore: z.string().optional(),
  credHelpers: z.record(z.string(), z.string()).default({}),
});

/** A context redacts the passwords in all output. Throws CREDENTIALS_UNREADABLE. */
export async function readRegistryAccess(
  registries: RegistriesSpec,
  ctx?: Pick<Context, 'redactor'>,
): Promise<RegistryAccess> {
  const { credentialsFile, caFiles = {} } = registries;
  const credentials =
    credentialsFile === undefined ? ANONYMOUS_ACCESS.credentials : await readAuthFile(credentialsFile, registries);
  for (const credential of credentials.values()) {
    ctx?.redactor.add(credential);
    ctx?.redactor.add(passwordOf(credential));
  }
  const caBundles = new Map<string, string>();
  for (const [name, path] of Object.entries(caFiles)) caBundles.set(name, await readCaFile(path));
  return { credentials, caBundles };
}

function passwordOf(credential: string): string {
  return Buffer.from(credential, 'base64')
    .toString()
    .replace(/^[^:]*:/, '');
}

/** Throws CREDENTIALS_UNREADABLE. */
export async function readAuthFile(path: string, registries: RegistriesSpec): Promise<ReadonlyMap<string, string>> {
  const text = await readUserText(expandHome(path))
    .then(requireShallowJson)
    .catch((error: unknown) => {
      const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
      const why = isMissing ? 'there is no such file' : messageOf(error);
      const write = `write it with docker login ${namedIn(registries)[0] ?? 'REGISTRY'}`;
      throw unreadable(path, `cannot read ${path}: ${why}`, `${write}, or change registries.credentialsFile`, error);
    });
  const found = dockerConfig.safeParse(parseJson(text));
  if (!found.success) throw unreadable(path, `${path} is not a file that docker login writes`, EXAMPLE);
  const { credentials, lacking } = parseAuths(found.data);
  const [first] = lacking.keys();
  const needed = namedIn(registries).find((name) => lacking.has(name)) ?? (credentials.size === 0 ? first : undefined);
  if (needed !== undefined) {
    throw unreadable(path, `${path} has no password for ${needed}: ${lacking.get(needed)}`, exampleFor(needed));
  }
  if (credentials.size === 0) throw unreadable(path, `${path} has no credentials`, exampleFor(namedIn(registries)[0]));
  return credentials;
}

/** `lacking`: why an entry has no password. */
function parseAuths({ auths, credsStore, credHelpers }: z.infer<typeof dockerConfig>) {
  const credentials = new Map<string, string>();
  const lacking = new Map<string, string>();
  for (const [name, entry] of Object.entries({ ...asEntries(credHelpers), ...auths })) {
    const { auth, username = '', password = '', identitytoken } = entry;
    const credential = auth ? Buffer.from(auth, 'base64').toString().replace(/\0+$/, '') : `${username}:${password}`;
    const helper = credHelpers[name] ?? credsStore;
    if (identitytoken) lacking.set(keyOf(name), 'its credential is an identity token, which kubelets cannot use');
    else if (/^[^:]+:./s.test(credential)) credentials.set(keyOf(name), Buffer.from(credential).toString('base64'));
    else
      lacking.set(
        keyOf(name),
        helper === undefined ? 'its entry is empty' : `docker-credential-${helper} stores the password`,
      );
  }
  return { credentials, lacking };
}

/** Registries with their own credential helper need no entry in `auths`. */
function asEntries(helpers: Readonly<Record<string, string>>): z.infer<typeof dockerConfig>['auths'] {
  return Object.fromEntries(Object.keys(helpers).map((name) => [name, {}]));
}

/** `https://index.docker.io/v1/` is docker.io. */
function keyOf(name: string): string {
  const path = name.replace(/^[a-z]+:\/\//i, '').replace(/^[^/]*/, '');
  return registryOf(name) + path.replace(/^\/v[12](?=\/|$)/, '').replace(/\/+$/, '');
}

/** Registries and mirrors that cluster.yaml names. */
export function namedIn(registries: RegistriesSpec): readonly string[] {
  const { default: own, mirrors = {}, caFiles = {}, credentialsFor = [] } = registries;
  const hosts = [own ?? [], Object.values(mirrors), Object.keys(caFiles), credentialsFor].flat(2).map(registryOf);
  return [...new Set(hosts)];
}

const exampleFor = (registry = 'registry.example.com') =>
  `write a separate file: {"auths": {"${registry}": {"username": "USER", "password": "PASSWORD"}}}`;
const EXAMPLE = exampleFor();

async function readCaFile(path: string): Promise<string> {
  const bytes = await readUserFile(expandHome(path)).catch((error: unknown) => {
    const why = (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'there is no such file' : messageOf(error);
    const hint = 'create the file and make it readable, or change registries.caFiles';
    throw unreadable(path, `cannot read ${path}: ${why}`, hint, error);
  });
  try {
    return readCertificates(bytes, expandHome(path));
  } catch (error) {
    const hint = "set registries.caFiles to the registry's CA certificate, in PEM format";
    throw unreadable(path, messageOf(error), hint, error);
  }
}

function unreadable(file: string, message: string, hint: string, cause?: unknown): QuorateError {
  return new QuorateError('CREDENTIALS_UNREADABLE', message, { hint, data: { file }, cause });
}
