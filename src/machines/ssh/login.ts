// Logs in to a machine. Without ssh.user, as `ssh HOST` does, or as root if that user cannot run commands as root.
import { rm, stat, writeFile } from 'node:fs/promises';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { controlArgv, sshArgv } from './client.ts';
import {
  isBeforeAuthentication,
  isClosedByProxy,
  loginError,
  shellRefusedError,
  sudoRefusedError,
} from './failures.ts';
import { LOGIN_PROBE, rootProbeArgv, SSH_ERROR_EXIT_CODE, START_MARK } from './remote-command.ts';
import { runSsh } from './run.ts';
import { readSettings } from './settings.ts';
import { type Login, makeSocketDirectory, routeOf, type SshTarget, socketPath } from './target.ts';

/** After a fallback, root goes first for this long: fail2ban and sshguard block a client whose logins keep failing. */
const ROOT_FIRST_MS = 3_600_000;

/** Throws MACHINE_UNREACHABLE, SUDO_REFUSED, the errors SSH_*, HOST_TOOL_MISSING and ABORTED. */
export async function firstLogin(ctx: Context, target: SshTarget): Promise<Login> {
  const own = await resolveLogin(ctx, target);
  if (target.user !== undefined || own.user === 'root') return logIn(ctx, own);
  const mark = `${own.socket}.root`;
  const isRootFirst = Date.now() - ((await stat(mark).catch(() => undefined))?.mtimeMs ?? 0) < ROOT_FIRST_MS;
  const root = () => resolveLogin(ctx, { ...target, user: 'root' });
  const first = isRootFirst ? await root() : own;
  const failure = await attempt(ctx, first);
  if (!(failure instanceof QuorateError)) return failure;
  const second = isRootFirst ? own : await root();
  // A machine that is down costs one timeout, not two.
  if (isBeforeAuthentication(failure) && routeOf(first.settings) === routeOf(second.settings)) throw failure;
  const result = await attempt(ctx, second);
  if (result instanceof QuorateError) {
    const { code, message, hint, data } = isRootFirst ? result : failure;
    throw new QuorateError(code, `${message} (a login as root failed too)`, { hint, data });
  }
  await (isRootFirst ? rm(mark, { force: true }) : writeFile(mark, ''));
  return result;
}

async function resolveLogin(ctx: Context, target: SshTarget): Promise<Login> {
  const settings = await readSettings(ctx, target);
  return { target, settings, user: target.user ?? settings.user ?? 'root', socket: socketPath(target, settings) };
}

/** The login, or why it cannot run commands as root. */
async function attempt(ctx: Context, wanted: Login): Promise<Login | QuorateError> {
  try {
    const login = await logIn(ctx, wanted);
    await requireRoot(ctx, login);
    return login;
  } catch (error) {
    if (error instanceof QuorateError && /^(SSH_|SUDO_|MACHINE_UNREACHABLE)/.test(error.code)) return error;
    throw error;
  }
}

/** Opens the shared connection, or checks that it responds. Throws like `firstLogin`. */
export async function logIn(ctx: Context, login: Login): Promise<Login> {
  await makeSocketDirectory(login.socket);
  const argv = sshArgv(login, { sharing: login.isBorrowed ? 'no' : 'auto' }, LOGIN_PROBE);
  let result = await runSsh(ctx, login.target, argv);
  // An earlier command may have left a dead connection: close it and try again.
  if (result.exitCode === SSH_ERROR_EXIT_CODE && !login.isBorrowed && (await control(ctx, login, 'exit')))
    result = await runSsh(ctx, login.target, argv);
  if (result.exitCode === 0 && result.stdout.includes(START_MARK)) return login;
  if (result.exitCode !== SSH_ERROR_EXIT_CODE) throw shellRefusedError(login, result);
  // ControlPersist discards the messages of a jump host (sshconnect.c), so ask again without it.
  const again = isClosedByProxy(login, result.stderr)
    ? await runSsh(ctx, login.target, sshArgv(login, { sharing: 'no' }, LOGIN_PROBE))
    : result;
  const error = loginError(login, (again.exitCode === SSH_ERROR_EXIT_CODE ? again : result).stderr);
  // The user may have opened a connection with a password or a second factor.
  const mayBorrow = error.code === 'SSH_AUTH_FAILED' && !login.isBorrowed && login.settings.controlpath !== undefined;
  const borrowed = { ...login, isBorrowed: true };
  if (mayBorrow && (await control(ctx, borrowed, 'check'))) return logIn(ctx, borrowed);
  throw error;
}

/** Throws SUDO_REFUSED if sudo refuses a harmless command, and MACHINE_UNREACHABLE. */
export async function requireRoot(ctx: Context, login: Login): Promise<void> {
  if (login.user === 'root') return;
  const argv = sshArgv(login, { sharing: 'no' }, rootProbeArgv(login.user));
  const { exitCode, stderr } = await runSsh(ctx, login.target, argv);
  if (exitCode === SSH_ERROR_EXIT_CODE) throw loginError(login, stderr);
  if (exitCode !== 0) throw sudoRefusedError(login, stderr);
}

/** False if there is no shared connection. */
export async function control(ctx: Context, login: Login, command: 'check' | 'exit'): Promise<boolean> {
  return (await runSsh(ctx, login.target, controlArgv(login, command))).exitCode === 0;
}
