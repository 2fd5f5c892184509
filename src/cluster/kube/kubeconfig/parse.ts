// Parses kubeconfig files and finds a context, by kubectl's rules (kubernetes.io, "Merging kubeconfig files").

import { dirname, resolve } from 'node:path';
import * as z from 'zod';
import { QuorateError } from '../../../core/errors.ts';
import { FILE_LIMITS } from '../../../core/files/limits.ts';
import { ALL_ALIASES, readYamlDocument } from '../../../core/formats/read-yaml.ts';

const text = z.union([z.string(), z.number(), z.boolean()]).transform(String);
/** kubectl writes null for empty fields. */
const maybe = <T extends z.ZodType>(type: T) => type.nullish().transform((value) => value ?? undefined);
const texts = <N extends string>(...names: N[]) =>
  Object.fromEntries(names.map((name) => [name, maybe(text)])) as Record<N, ReturnType<typeof maybe<typeof text>>>;

const CLUSTER = z.object({
  ...texts('server', 'certificate-authority', 'certificate-authority-data', 'tls-server-name', 'proxy-url'),
  ...texts('insecure-skip-tls-verify'),
  extensions: maybe(z.array(z.object({ name: text, extension: z.unknown().optional() }))),
});
const EXEC = z.object({
  command: text,
  ...texts('apiVersion', 'installHint', 'interactiveMode', 'provideClusterInfo'),
  args: maybe(z.array(text)),
  env: maybe(z.array(z.object({ name: text, value: maybe(text) }))),
});
const USER = z.object({
  ...texts('client-certificate', 'client-certificate-data', 'client-key', 'client-key-data'),
  ...texts('token', 'tokenFile', 'username', 'password', 'as', 'as-uid'),
  'as-groups': maybe(z.array(text)),
  'auth-provider': maybe(z.object({ name: text, config: maybe(z.object(texts('id-token'))) })),
  exec: maybe(EXEC),
});
const FILE = z.object({
  kind: maybe(z.literal('Config')),
  'current-context': maybe(text),
  clusters: maybe(z.array(z.object({ name: text, cluster: maybe(CLUSTER) }))),
  users: maybe(z.array(z.object({ name: text, user: maybe(USER) }))),
  contexts: maybe(z.array(z.object({ name: text, context: maybe(z.object(texts('cluster', 'user', 'namespace'))) }))),
});

/** Paths in an entry are relative to `directory`. */
type Entry<T> = Partial<T> & { readonly name: string; readonly directory: string };
export type ExecPlugin = z.infer<typeof EXEC>;
export type KubeconfigFile = z.infer<typeof FILE> & { readonly path: string };

export interface UserContext {
  readonly name: string;
  readonly namespace?: string;
  readonly cluster: Entry<z.infer<typeof CLUSTER>>;
  readonly user: Entry<z.infer<typeof USER>>;
}

export function invalidKubeconfig(message: string, hint?: string): QuorateError {
  return new QuorateError('KUBECONFIG_INVALID', message, { hint });
}

/** Errors never quote the text, which holds credentials. */
export function parseKubeconfig(yaml: string): z.infer<typeof FILE> {
  const result = FILE.safeParse(readYamlDocument(yaml, FILE_LIMITS.small).toJS(ALL_ALIASES) ?? {});
  if (result.success) return result.data;
  const field = result.error.issues[0]?.path.join('.');
  throw new Error(field && field !== 'kind' ? `${field} is missing or has the wrong type` : 'it is not a kubeconfig');
}

export function contextNames(files: readonly KubeconfigFile[]): string[] {
  return [...new Set(files.flatMap(({ contexts = [] }) => contexts.map(({ name }) => name)))];
}

/** The first file that defines a name wins. Throws KUBECONFIG_INVALID. */
export function chooseContext(files: readonly KubeconfigFile[], wanted: string | undefined): UserContext {
  const where = files.map(({ path }) => path).join(', ');
  const first = <T extends { name: string }>(of: (file: KubeconfigFile) => T[] | undefined, name: string | undefined) =>
    files
      .flatMap((file) => (of(file) ?? []).map((entry) => ({ ...entry, directory: dirname(resolve(file.path)) })))
      .find((entry) => entry.name === name);
  const name = wanted || files.find((file) => file['current-context'])?.['current-context'];
  const context = first((file) => file.contexts, name)?.context;
  if (name === undefined || context === undefined) {
    const known = contextNames(files);
    const message = name === undefined ? `no current context is set in ${where}` : `no context "${name}" in ${where}`;
    throw invalidKubeconfig(message, known.length > 0 ? `pass --context with one of: ${known.join(', ')}` : undefined);
  }
  const cluster = first((file) => file.clusters, context.cluster);
  if (!cluster?.cluster?.server)
    throw invalidKubeconfig(
      `context ${name} needs the server of cluster "${context.cluster}", which is not in ${where}`,
    );
  const user = context.user ? first((file) => file.users, context.user) : { name: '', directory: '', user: undefined };
  if (user === undefined)
    throw invalidKubeconfig(`context ${name} needs user "${context.user}", which is not in ${where}`);
  return {
    name,
    namespace: context.namespace || undefined,
    cluster: { ...cluster.cluster, name: cluster.name, directory: cluster.directory },
    user: { ...user.user, name: user.name, directory: user.directory },
  };
}
