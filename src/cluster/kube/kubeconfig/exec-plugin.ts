// Runs a credential plugin as kubectl does (kubernetes.io, "client-go credential plugins"). The library's own runner
// hides login prompts, omits KUBERNETES_EXEC_INFO, and starts the plugin for each request.
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { startChild } from '../../../core/processes/child.ts';
import { lastLine, parseJson } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { ExecPlugin, UserContext } from './parse.ts';

export interface ExecCredential {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

export interface PluginHost {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Gets what the plugin tells the user, such as a URL to log in at. */
  readonly stderr?: { write(text: string): unknown };
  /** The plugin may use the terminal. */
  readonly isInteractive?: boolean;
}

/** Time to log in with a browser. */
const TIMEOUT_MS = 300_000;

/** Not through runCommand, whose events show arguments: a plugin's can hold a client secret. Throws API_AUTH_FAILED. */
export async function runPlugin(
  ctx: Pick<Context, 'signal'>,
  { user, cluster }: UserContext,
  plugin: ExecPlugin,
  caData: string | undefined,
  host: PluginHost,
): Promise<ExecCredential> {
  const { command, args = [], env = [], apiVersion, interactiveMode } = plugin;
  const failure = (why: string, hint?: string): QuorateError =>
    new QuorateError('API_AUTH_FAILED', `the credential plugin ${command} of user ${user.name} ${why}`, { hint });
  const interactive = host.isInteractive === true && interactiveMode !== 'Never';
  if (interactiveMode === 'Always' && !interactive)
    throw failure('needs a terminal', 'run the command in a terminal, without -o json');
  const about = {
    server: cluster.server,
    'tls-server-name': cluster['tls-server-name'],
    'insecure-skip-tls-verify': cluster['insecure-skip-tls-verify'] === 'true' || undefined,
    'certificate-authority-data': caData,
    'proxy-url': cluster['proxy-url'],
    config: cluster.extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension,
  };
  const spec = { interactive, ...(plugin.provideClusterInfo === 'true' && { cluster: about }) };
  const KUBERNETES_EXEC_INFO = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec });
  const { child, ended } = startChild([command.includes('/') ? resolve(user.directory, command) : command, ...args], {
    env: { ...host.env, ...Object.fromEntries(env.map(({ name, value = '' }) => [name, value])), KUBERNETES_EXEC_INFO },
    stdio: interactive ? ['inherit', 'pipe', 'inherit'] : ['ignore', 'pipe', 'pipe'],
    timeoutMs: scaled(TIMEOUT_MS),
    signal: ctx.signal,
  });
  let stderr = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    stderr += chunk.toString();
    host.stderr?.write(chunk.toString());
  });
  const stdout = child.stdout ? await text(child.stdout).catch(() => '') : '';
  const { error: { code } = {}, exitCode, timedOut } = await ended;
  throwIfAborted(ctx);
  if (code === 'ENOENT')
    throw failure('is not installed', plugin.installHint?.trim() || 'install it, or add it to PATH');
  if (timedOut) throw failure('timed out');
  if (exitCode !== 0) throw failure(`failed: ${lastLine(stderr) || code || `exit code ${exitCode}`}`);
  const { status } = (parseJson(stdout) ?? {}) as { status?: ExecCredential };
  if (status?.token || (status?.clientCertificateData && status.clientKeyData)) return status;
  throw failure('printed no ExecCredential with a token or a client certificate');
}
