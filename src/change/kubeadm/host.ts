// Runs kubeadm on a host, and reads files from it.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { packFiles } from '../../core/formats/tar.ts';
import type { FileContent, Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import { KUBERNETES_DIR } from '../../pki/names.ts';
import { syncOrWarn } from '../machine/sync-machines.ts';
import awaitUnlockedScript from './scripts/await-unlocked.sh';
import readScript from './scripts/read-files.sh';
import withFiles from './scripts/with-files.sh';

/** kubeadm does not record which patches it was given. quorate always passes this directory. */
export const PATCHES_DIR = `${KUBERNETES_DIR}/patches`;
export const KUBELET_DIR = '/var/lib/kubelet';
export const KUBELET_CONFIG_PATH = `${KUBELET_DIR}/config.yaml`;

/** kubeadm waits up to five minutes for each of four static pods. */
const KUBEADM_DEADLINE_MS = 25 * 60_000;

export interface TextFile extends FileContent {
  /** Bytes as Latin-1, so that any content survives an edit. */
  readonly content: string;
}

export function parseFiles(output: string): readonly TextFile[] {
  return [...output.matchAll(/^([0-7]+)\t([^\t]+)\t(\S*)$/gm)].map(([, mode = '', path = '', data = '']) => ({
    path,
    mode: Number.parseInt(mode, 8),
    content: Buffer.from(data, 'base64').toString('latin1'),
  }));
}

export function bytesOf({ content }: TextFile): Buffer {
  return Buffer.from(content, 'latin1');
}

export function textFile(path: string, text: string, mode = 0o600): TextFile {
  return { path, mode, content: Buffer.from(text).toString('latin1') };
}

/** The files at and below `paths`. Missing paths are left out. */
export async function readFiles(ctx: Context, host: Machine, paths: readonly string[]): Promise<readonly TextFile[]> {
  const files = parseFiles((await runScript(ctx, host, readScript, paths)).stdout);
  return [...new Map(files.map((file) => [file.path, file])).values()];
}

export function writeFiles(ctx: Context, host: Machine, files: readonly TextFile[]): Promise<void> {
  return host.writeFiles(
    ctx,
    files.map((file) => ({ ...file, content: bytesOf(file) })),
  );
}

/** Runs argv in a temporary directory that has `files`, and returns its output. Throws COMMAND_FAILED. */
export async function runWithFiles(
  ctx: Context,
  host: Machine,
  what: string,
  argv: readonly string[],
  files: readonly TextFile[],
): Promise<string> {
  const stdin = await packFiles(files.map((file) => ({ name: file.path, content: bytesOf(file), mode: 0o600 })));
  const options = { stdin, timeoutMs: KUBEADM_DEADLINE_MS, allowFailure: true };
  const result = await runScript(ctx, host, withFiles, argv, options);
  if (result.exitCode === 0) return result.stdout;
  const reason = result.timedOut ? 'timed out' : ctx.redactor.redact(errorLines(result.stderr));
  throw new QuorateError('COMMAND_FAILED', `${what} failed on ${host.name}: ${reason}`, {
    data: { machine: host.name },
  });
}

/** Leaves out kubeadm's progress lines, which begin with the name of a phase, and its warnings. */
function errorLines(output: string): string {
  const lines = output
    .split('\n')
    .filter((line) => !/^(\[[a-z/-]+\]|To see the stack trace|\s*\[WARNING|[WI]\d{4} \d|\s*$)/.test(line));
  return lines.slice(-8).join('\n').trim() || output.trim();
}

/** Waits for a kubeadm that an interrupted run has left running. */
export async function awaitKubeadm(ctx: Context, host: Machine): Promise<void> {
  await runScript(ctx, host, awaitUnlockedScript, [KUBERNETES_DIR], { timeoutMs: KUBEADM_DEADLINE_MS });
}

/** Only one runs on a host at a time. Throws COMMAND_FAILED. */
export async function runKubeadm(
  ctx: Context,
  host: Machine,
  [kubeadm = 'kubeadm', ...args]: readonly string[],
  files: readonly TextFile[] = [],
): Promise<string> {
  const what = ['kubeadm', ...args.filter((arg) => !arg.startsWith('-'))].join(' ');
  const output = await runWithFiles(ctx, host, what, ['flock', KUBERNETES_DIR, kubeadm, ...args], files);
  // kubeadm syncs none of its files.
  await syncOrWarn(ctx, host);
  return output;
}

/** Replaces an address where it is a whole word. */
export function replaceAddress(text: string, from: string, to: string): string {
  return text.replace(new RegExp(`(?<![\\d.])${from.replaceAll('.', '\\.')}(?!\\d)`, 'g'), to);
}

export function hasAddress(text: string, address: string): boolean {
  return replaceAddress(text, address, '') !== text;
}
