// Runs a program of fence-agents. Its parameters go through standard input (fence-agents, doc/FenceAgentAPI.md).
import { lookup } from 'node:dns/promises';
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { entryPath } from '../../cluster/named-files/files.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { findProgram } from '../../core/files/file.ts';
import { readPasswordFile } from '../../core/files/password-file.ts';
import { workDir } from '../../core/files/paths.ts';
import { createScratchDir } from '../../core/files/scratch.ts';
import { hostInstall } from '../../core/package-hints.ts';
import { runCommand } from '../../core/processes/command.ts';
import { Semaphore } from '../../core/semaphore.ts';
import { lastLine } from '../../core/text.ts';
import { allFenceDevices, type FenceDevice } from '../../spec/settings/fencing.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import ipmitoolScript from './ipmitool.sh';

type Action = 'status' | 'off' | 'on';

/** Agents give up sooner by themselves, unless their options say otherwise. Cloud instances take minutes to stop. */
const DEADLINE_MS: Readonly<Record<Action, number>> = { status: 60_000, off: 600_000, on: 600_000 };
/** Python's warnings would bury the agent's error. fence_virsh takes a translated "running" for "off". */
const AGENT_ENV = { PYTHONWARNINGS: 'ignore', LC_ALL: 'C' };
const FALSE = /^(0|no|off|false)$/i;

/** Throws FENCE_DEVICE_FAILED, CREDENTIALS_UNREADABLE, HOST_TOOL_MISSING. */
export async function readPower(ctx: Context, spec: ClusterSpec, device: FenceDevice): Promise<'on' | 'off'> {
  const { exitCode, stdout, failure } = await runAgent(ctx, spec, device, 'status');
  // Exit code 2 also means "bad arguments".
  if (exitCode === 2 && /^Status: OFF$/m.test(stdout)) return 'off';
  if (exitCode === 0 && /^Status: ON$/m.test(stdout)) return 'on';
  throw failure;
}

/** Returns once the device reports that state. Throws like readPower. */
export async function setPower(ctx: Context, spec: ClusterSpec, device: FenceDevice, to: 'on' | 'off'): Promise<void> {
  const { exitCode, failure } = await runAgent(ctx, spec, device, to);
  if (exitCode !== 0) throw failure;
  if ((await readPower(ctx, spec, device)) !== to) throw deviceError(device, `does not report "${to}" after switching`);
}

async function runAgent(ctx: Context, spec: ClusterSpec, device: FenceDevice, action: Action) {
  const program = await requireProgram(device.agent, 'fence-agents');
  const known = await readParameters(ctx, program, device);
  // Some agents take any value of a flag such as ssl_insecure for true, so a false flag is left out.
  const given = Object.entries(device.options)
    .filter(([name, value]) => !(known.get(name) && FALSE.test(value)))
    .map(([name, value]) => `${name}=${name === 'identity_file' ? entryPath(spec, value) : value}`);
  await using scratch = await createScratchDir(workDir(), 'fence');
  const { lines, env } = await passwordInput(ctx, spec, device, known, scratch.path);
  const stdin = [...given, ...lines, `action=${action}`, ''].join('\n');
  const options = { stdin, env: { ...AGENT_ENV, ...env }, allowFailure: true, timeoutMs: DEADLINE_MS[action] };
  const { exitCode, stdout, stderr } = await sessionsOf(device, known).use(ctx, () =>
    runCommand(ctx, [program], options),
  );
  const errors = [...stderr.matchAll(/ERROR: (.+)/g)].map(([, text]) => text);
  const said = errors[0] ?? (lastLine(stderr) || lastLine(stdout) || `exit code ${exitCode}`);
  return { exitCode, stdout, failure: deviceError(device, `failed: ${ctx.redactor.redact(said)}`) };
}

const sessions = new Map<string, Semaphore>();

/** A PDU serves many machines, and its console often allows one session. */
function sessionsOf(device: FenceDevice, parameters: ReadonlyMap<string, boolean>): Semaphore {
  const key = JSON.stringify([device.agent, placeOf(device).host, device.options.ipport]);
  const found = sessions.get(key) ?? new Semaphore(parameters.has('telnet_path') ? 1 : Infinity);
  sessions.set(key, found);
  return found;
}

const metadata = new Map<string, string>();

/** Read once for each version of the program: starting an agent takes as long as asking its device. */
async function readMetadata(ctx: Context, program: string): Promise<string> {
  const key = `${program} ${(await stat(program)).mtimeMs}`;
  const known = metadata.get(key);
  if (known !== undefined) return known;
  const { exitCode, stdout } = await runCommand(ctx, [program, '-o', 'metadata'], {
    env: AGENT_ENV,
    allowFailure: true,
  });
  if (exitCode === 0) metadata.set(key, stdout);
  return stdout;
}

/** The agent's parameters, and whether each is a flag that defaults to false. Agents ignore unknown options. */
async function readParameters(
  ctx: Context,
  program: string,
  device: FenceDevice,
): Promise<ReadonlyMap<string, boolean>> {
  const stdout = await readMetadata(ctx, program);
  // Storage fencing agents lack the action reboot, and do not switch power.
  if (!['on', 'off', 'reboot', 'status'].every((action) => stdout.includes(`<action name="${action}"`)))
    throw deviceError(device, 'does not switch power', 'use an agent such as fence_ipmilan or fence_redfish');
  const found = [...stdout.matchAll(/<parameter name="(\w+)".*?<content ([^>]*)>/gs)];
  const known = new Map(found.map(([, name = '', type = '']) => [name, /"boolean"(?!.*default="1")/.test(type)]));
  const unknown = Object.keys(device.options).filter((name) => !known.has(name));
  if (unknown.length === 0) return known;
  throw deviceError(device, `has no option ${unknown.join(', ')}`, `list its options: man ${device.agent}`);
}

async function passwordInput(
  ctx: Context,
  spec: ClusterSpec,
  device: FenceDevice,
  known: ReadonlyMap<string, boolean>,
  scratch: string,
): Promise<{ readonly lines: readonly string[]; readonly env?: Readonly<Record<string, string>> }> {
  if (known.has('ipmitool_path')) await requireProgram('ipmitool', 'ipmitool');
  if (device.passwordFile === undefined) return { lines: [] };
  const path = entryPath(spec, device.passwordFile);
  const password = await readPasswordFile(path, 'the password of a fence device');
  ctx.redactor.add(password);
  if (known.has('snmp_version') || !known.has('password'))
    throw deviceError(device, 'cannot take a password in private', 'use powerOffCommand: docs/guides/fence.md');
  // Agents strip spaces, and one pair of quotes.
  if (!known.has('ipmitool_path')) return { lines: [`password="${password}"`] };
  const wrapper = join(scratch, 'ipmitool');
  await writeFile(wrapper, ipmitoolScript, { mode: 0o700 });
  return { lines: [`ipmitool_path=${wrapper}`], env: { QUORATE_PASSWORD_FILE: path } };
}

async function requireProgram(name: string, debianPackage: string): Promise<string> {
  const path = await findProgram(name);
  if (path !== undefined) return path;
  throw new QuorateError('HOST_TOOL_MISSING', `${name} is not installed on this host`, {
    hint: `install it with: ${hostInstall([debianPackage])}`,
  });
}

function deviceError(device: FenceDevice, what: string, hint?: string): QuorateError {
  return new QuorateError('FENCE_DEVICE_FAILED', `${describeDevice(device)} ${what}`, hint ? { hint } : {});
}

/** Each parameter has an older name, which agents still accept. */
function placeOf({ options }: FenceDevice): { readonly host?: string; readonly plugs: readonly string[] } {
  const plug = options.plug ?? options.port;
  return { host: options.ip ?? options.ipaddr, plugs: plug?.split(options.plug_separator ?? ',') ?? [] };
}

/** `fence_pve at pve1 (plug 104)` */
export function describeDevice(device: FenceDevice): string {
  const { host, plugs } = placeOf(device);
  return `${device.agent}${host === undefined ? '' : ` at ${host}`}${plugs.length === 0 ? '' : ` (plug ${plugs})`}`;
}

const USUAL_PORTS = ['22', '443', '623', '8006'];

/** Groups of machines that share a device. Such a device can report "off" while one of its machines runs. */
export async function sharedDevices(spec: ClusterSpec): Promise<readonly (readonly string[])[]> {
  const users = new Map<string, string[]>();
  for (const [name, device] of allFenceDevices(spec)) {
    const { host = '', plugs } = placeOf(device);
    const { ipport = '', systems_uri = '', target, status_file } = device.options;
    const address = (host && (await lookup(host, 4).catch(() => undefined))?.address) || host.toLowerCase();
    // The key omits the agent, because one BMC speaks both IPMI and Redfish.
    const place = [address, USUAL_PORTS.includes(ipport) ? '' : ipport, systems_uri.replace(/\/$/, '')];
    for (const plug of plugs.length === 0 ? [''] : new Set(plugs)) {
      const key = JSON.stringify([...place, target, status_file, plug]);
      users.set(key, [...new Set(users.get(key)).add(name)]);
    }
  }
  return [...users.values()].filter((names) => names.length > 1);
}
