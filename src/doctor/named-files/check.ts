// Checks the files that cluster.yaml names. Only warnings: a colleague's host or a CI job need not have them.
import { constants } from 'node:fs';
import { access, readlink, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { checkEntryObjects } from '../../charts/content.ts';
import { entryPath } from '../../cluster/named-files/files.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { exists, findProgram } from '../../core/files/file.ts';
import { expandHome } from '../../core/files/paths.ts';
import { assignment } from '../../spec/mistakes/fixes.ts';
import { formatPath, type SpecFinding, type SpecPath, warning } from '../../spec/problem.ts';
import type { ClusterDraft } from '../../spec/shape.ts';
import { type Fields, isMap } from '../../spec/yaml/values.ts';
import { FILE_FIELDS, type FileField } from './fields.ts';

interface NamedFile {
  readonly field: SpecPath;
  readonly written: string;
  /** The nearest map above the value. */
  readonly parent: Fields;
}

type Fault = readonly [message: string, fix: string];

/** `file` is the path of cluster.yaml. */
export async function checkNamedFiles(
  ctx: Context,
  file: string,
  draft: ClusterDraft,
): Promise<readonly SpecFinding[]> {
  const findings: SpecFinding[] = [];
  // Twenty machines with the same missing key have one mistake.
  const said = new Set<string>();
  for (const [name, kind] of Object.entries(FILE_FIELDS)) {
    for (const named of valuesOf(draft, name.replaceAll('[]', '.*').split('.'))) {
      if (kind.isPath?.(named.written, named.parent, named.field) === false) continue;
      const [message, fix = ''] = (await faultOf(ctx, file, kind, named)) ?? [];
      if (message === undefined) continue;
      const isRepeated = said.has(message) && named.field[1] !== 'addons';
      if (!isRepeated) findings.push(warning(named.field, `${formatPath(named.field)}: ${message}`, fix));
      said.add(message);
    }
  }
  return [...findings, ...(await checkWholeEntries(file, draft, findings))];
}

function valuesOf(value: unknown, steps: readonly string[], field: SpecPath = [], parent: Fields = {}): NamedFile[] {
  const [step, ...rest] = steps;
  if (step === undefined) return typeof value === 'string' ? [{ field, written: value, parent }] : [];
  const children = Array.isArray(value) ? [...value.entries()] : Object.entries(isMap(value) ? value : {});
  return children
    .filter(([key]) => step === '*' || step === key)
    .flatMap(([key, child]) => valuesOf(child, rest, [...field, key], isMap(value) ? value : parent));
}

async function faultOf(ctx: Context, file: string, kind: FileField, named: NamedFile): Promise<Fault | undefined> {
  const { written, field, parent } = named;
  if (kind.isProgram && !written.includes('/')) {
    if ((await findProgram(written)) !== undefined) return undefined;
    return [`${written} is not in PATH`, `install it, or for a script beside cluster.yaml write: ./${written}`];
  }
  const [beside, here] = [entryPath({ file }, written), resolve(expandHome(written))];
  const [path, other] = kind.from === 'cluster.yaml' ? [beside, here] : [here, beside];
  try {
    const info = await stat(path);
    if (info.isDirectory() && !kind.allowsDirectory) return [`${path} is a directory`, 'write the path of a file'];
    // Reading a pipe would block, or take the content from the command that needs it.
    if (!info.isDirectory() && !info.isFile()) return [`${path} is not a regular file`, 'check its content yourself'];
    await access(path, constants.R_OK);
    await kind.read?.(path, parent, ctx);
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EACCES') return [`you have no permission to read ${path}`, 'make it readable for your user'];
    if (code !== 'ENOENT' && code !== 'ENOTDIR')
      return [messageOf(error), error instanceof QuorateError ? error.hint : 'correct the file, or name another'];
    if (kind.isCreated) return undefined;
    const target = await readlink(path).catch(() => undefined);
    if (target !== undefined) return [`${path} is a link to ${target}, which does not exist`, 'correct the link'];
    const start = kind.from === 'cluster.yaml' ? 'cluster.yaml' : 'the working directory';
    const fix = (await exists(other))
      ? `the path is relative to ${start}; write: ${assignment(field, other)}`
      : 'create the file, or correct the path';
    return [`there is no such file: ${path}`, fix];
  }
}

/** Manifests that are right one by one can still have an object twice. */
async function checkWholeEntries(
  file: string,
  draft: ClusterDraft,
  found: readonly SpecFinding[],
): Promise<SpecFinding[]> {
  const findings: SpecFinding[] = [];
  for (const [index, entry] of (draft?.spec?.addons ?? []).entries()) {
    const manifests = (entry?.manifests ?? []).map((path) => path && entryPath({ file }, path));
    const isReported = found.some(({ path }) => path[1] === 'addons' && path[2] === index);
    if (isReported || manifests.length === 0 || !manifests.every((path) => typeof path === 'string')) continue;
    const path = ['spec', 'addons', index, 'manifests'];
    await checkEntryObjects(manifests, entry?.namespace ?? undefined).catch((error: unknown) => {
      findings.push(warning(path, `${formatPath(path.slice(0, -1))}: ${messageOf(error)}`, 'correct its manifests'));
    });
  }
  return findings;
}
