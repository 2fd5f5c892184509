// Gets outputs and plans from files, from a pipe, or from OpenTofu and Terraform themselves.

import { open, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { FILE_LIMITS, requireShallowJson } from '../core/files/limits.ts';
import { decodeText, readUserFile, readUserStream, readUserText } from '../core/files/user-file.ts';
import { runCommand } from '../core/processes/command.ts';
import { parseTerraform, type TerraformOutputs, type TerraformPlan } from './terraform.ts';

/** A remote state can be slow. */
const DEADLINE_MS = 300_000;
/** Saved plans are ZIP files. */
const PLAN_MARK = 'PK';

interface Found {
  readonly content: TerraformOutputs | TerraformPlan;
  /** For a saved plan: the command that applies it. */
  readonly apply?: readonly string[];
}

/**
 * `source`: a Terraform directory, a saved plan, a JSON file, or - for standard input. Throws USAGE,
 * TERRAFORM_UNREADABLE, HOST_TOOL_MISSING, and the errors of runCommand.
 */
export async function readTerraform(ctx: Context, source: string, stdin: NodeJS.ReadableStream): Promise<Found> {
  if (source === '-') return { content: parseTerraform(await textOf(readUserStream(stdin, FILE_LIMITS.terraform))) };
  if (await isDirectory(source)) {
    const { stdout } = await runTerraform(ctx, source, ['output', '-json']);
    return { content: parseTerraform(stdout) };
  }
  if (!(await isSavedPlan(source)))
    return { content: parseTerraform(await textOf(readUserFile(source, FILE_LIMITS.terraform), source)) };
  const [directory, file] = [dirname(source), basename(source)];
  const { stdout, program } = await runTerraform(ctx, directory, ['show', '-json', file]);
  const where = directory === '.' ? [] : [`-chdir=${directory}`];
  return { content: parseTerraform(stdout), apply: [program, ...where, 'apply', file] };
}

async function textOf(reading: Promise<Buffer>, path?: string): Promise<string> {
  try {
    return requireShallowJson(decodeText(await reading, path));
  } catch (cause) {
    const message = `cannot read ${path ?? 'standard input'}: ${messageOf(cause)}`;
    throw new QuorateError('TERRAFORM_UNREADABLE', message, { hint: 'pass the output of: tofu output -json', cause });
  }
}

async function isDirectory(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (cause) {
    throw new QuorateError('USAGE', `cannot read ${path}: ${messageOf(cause)}`, {
      hint: 'pass the directory where you run tofu apply, or a file with the output of: tofu output -json',
      cause,
    });
  }
}

async function isSavedPlan(path: string): Promise<boolean> {
  // Reading from a pipe would take those bytes away. A file that cannot be opened is reported when it is read.
  await using file = (await stat(path)).isFile() ? await open(path).catch(() => undefined) : undefined;
  if (file === undefined) return false;
  const { buffer, bytesRead } = await file.read(Buffer.alloc(PLAN_MARK.length), 0, PLAN_MARK.length);
  return buffer.subarray(0, bytesRead).toString('latin1') === PLAN_MARK;
}

async function runTerraform(
  ctx: Context,
  directory: string,
  words: readonly string[],
): Promise<{ readonly stdout: string; readonly program: string }> {
  for (const program of await programsFor(directory)) {
    try {
      const { stdout } = await runCommand(ctx, [program, ...words], { cwd: directory, timeoutMs: DEADLINE_MS });
      return { stdout, program };
    } catch (error) {
      if (!hasCode(error, 'COMMAND_NOT_FOUND')) throw error;
    }
  }
  throw new QuorateError('HOST_TOOL_MISSING', 'neither tofu nor terraform is installed on this host', {
    hint: `on a host that has one, run: tofu ${words.join(' ')} > machines.json; then here: quorate import terraform machines.json`,
  });
}

/** If both tofu and terraform are installed, prefers the one that initialized the directory. */
async function programsFor(directory: string): Promise<readonly string[]> {
  const lock = await readUserText(join(directory, '.terraform.lock.hcl')).catch(() => '');
  return lock.includes('registry.terraform.io/') ? ['terraform', 'tofu'] : ['tofu', 'terraform'];
}
