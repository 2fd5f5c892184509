// Reads a cluster.yaml into a ClusterSpec, or throws one error with all of its problems.

import { readlink } from 'node:fs/promises';
import { resolve } from 'node:path';
import { messageOf, QuorateError } from '../core/errors.ts';
import { FILE_LIMITS, RefusedFile } from '../core/files/limits.ts';
import { readUserText } from '../core/files/user-file.ts';
import { hidePasswords } from '../core/secrets/redact.ts';
import { checkSemantics } from './checks/index.ts';
import { clusterFileText } from './export.ts';
import { checkCharacters, withOddCharacters } from './mistakes/characters.ts';
import { attributeToCommas } from './mistakes/commas.ts';
import { checkMisreadings } from './mistakes/misreadings.ts';
import { detectOtherToolFile } from './mistakes/other-tools.ts';
import { attributeToSlip, type Checked } from './mistakes/slips.ts';
import { defaultsOf, type FieldValues, withFields, withoutFormerValues } from './omitted-fields.ts';
import { formatPath, formatReport, type SpecFinding, type SpecProblem } from './problem.ts';
import { resolveSpec } from './resolve.ts';
import type { ClusterFile } from './schema.ts';
import { loadCel } from './settings/cel.ts';
import { type ClusterDraft, checkSchema, type ShapeFinding } from './shape.ts';
import type { ClusterSpec } from './types.ts';
import { isoDate } from './versions/releases.ts';
import { readDocument, type SpecDocument } from './yaml/document.ts';
import { withValues } from './yaml/edit.ts';

export interface ParseOptions {
  /** 2026-12-20. With it, there is a warning about a version that has reached its end of life. */
  readonly today?: string;
  /** allow: unsupported features become warnings, for tools that only read a file. Default: refuse. */
  readonly unsupported?: 'refuse' | 'allow';
  /** allow: values that do not mean what they seem to become warnings, for restores and diagnoses. Default: refuse. */
  readonly misread?: 'refuse' | 'allow';
  /** The results of checks outside the file. */
  readonly findings?: readonly SpecFinding[];
  /** Values for omitted fields, instead of their defaults. */
  readonly kept?: FieldValues;
}

interface LoadOptions extends ParseOptions {
  /** Checks more than the file. It also gets the usable part of an invalid file. */
  readonly inspect?: (draft: ClusterDraft) => Promise<readonly SpecFinding[]>;
}

export interface LoadedSpec {
  readonly spec: ClusterSpec;
  readonly warnings: readonly SpecProblem[];
}

/** Throws SPEC_NOT_FOUND, SPEC_INVALID, and SPEC_UNSUPPORTED if a valid file uses an unsupported feature. */
export async function loadSpec(path: string, { inspect, ...options }: LoadOptions = {}): Promise<LoadedSpec> {
  const text = await readSpecFile(path);
  if (text.includes('waitFor')) await loadCel();
  const { draft } = checkSchema(withinLimits(path, () => readDocument(text)));
  const defaults = defaultsOf(draft);
  const findings = await inspect?.(withFields(draft, defaults));
  const { spec, warnings } = parseSpec(text, path, { today: isoDate(), findings, ...options });
  const file = resolve(path);
  const again = (kept: FieldValues): ClusterSpec => ({ ...parseSpec(text, path, { ...options, kept }).spec, file });
  const omitted = Object.keys(defaults).length === 0 ? {} : { omitted: { defaults, resolve: again } };
  return { spec: Object.freeze({ ...spec, file, ...omitted }), warnings };
}

/** Loads the file with another Kubernetes version. Throws SPEC_INVALID if that version lacks a flag or field in use. */
export async function specWithVersion(spec: ClusterSpec, version: string): Promise<ClusterSpec> {
  const text = spec.file === undefined ? clusterFileText(spec) : await readSpecFile(spec.file);
  const changed = withValues(text, [{ path: ['spec', 'kubernetesVersion'], value: version }]);
  parseSpec(changed, spec.file, { unsupported: 'allow', misread: 'allow' });
  return { ...spec, kubernetesVersion: version };
}

/** Throws SPEC_NOT_FOUND, and SPEC_INVALID for a file that is too large or not UTF-8. */
export async function readSpecFile(path: string): Promise<string> {
  try {
    return await readUserText(path, FILE_LIMITS.cluster);
  } catch (cause) {
    if (cause instanceof RefusedFile) throw refusal(path, cause);
    const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT';
    const target = isMissing ? await readlink(path).catch(() => undefined) : undefined;
    const missing =
      target === undefined ? `no such file: ${path}` : `${path} is a link to ${target}, which does not exist`;
    const message = isMissing ? missing : `cannot read ${path}: ${messageOf(cause)}`;
    throw new QuorateError('SPEC_NOT_FOUND', message, {
      ...(isMissing ? {} : { hint: 'pass another file with --file, or make this one readable' }),
      data: { file: path },
      cause,
    });
  }
}

/** `file` is only for messages. The thrown error has the report as message, and the list as `data.problems`. */
export function parseSpec(text: string, file = 'cluster.yaml', options: ParseOptions = {}): LoadedSpec {
  withinLimits(file, () => refuseOtherFile(text, file));
  const found = withinLimits(file, () => check(text, options));
  const explained = withinLimits(file, () => attributeToSlip(text, found, (meant) => check(meant, options)));
  const problems = withOddCharacters(text, sortProblems(explained ?? found.problems));
  const errors = problems.filter(({ kind }) => kind !== 'warning');
  const warnings = problems.filter(({ kind }) => kind === 'warning');
  if (errors.length === 0 && found.file !== undefined) return { spec: resolveSpec(found.file), warnings };
  const onlyUnsupported = errors.every(({ kind }) => kind === 'unsupported');
  throw new QuorateError(
    onlyUnsupported ? 'SPEC_UNSUPPORTED' : 'SPEC_INVALID',
    formatReport(file, text, [...errors, ...warnings]),
    { data: { file, problems: [...errors, ...warnings] } },
  );
}

/** Shows no excerpt, because files of other tools contain tokens and keys. */
function refuseOtherFile(text: string, file: string): void {
  const other = detectOtherToolFile(text);
  if (other === undefined) return;
  throw aboutWholeFile(file, `${file} is ${other.what}, not a quorate cluster.yaml`, other.hint);
}

function withinLimits<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof RefusedFile ? refusal(file, error) : error;
  }
}

function refusal(file: string, { message, line }: RefusedFile): QuorateError {
  const hint = 'correct the file, or name another; the limits are in docs/reference/cluster-yaml.md#limits-of-files';
  return aboutWholeFile(file, `cannot read ${file}: ${message}`, hint, line);
}

function aboutWholeFile(file: string, message: string, hint: string, line = 1): QuorateError {
  const place = { path: '', line, column: 1, length: 1 };
  const problems: readonly SpecProblem[] = [{ kind: 'invalid', code: 'SPEC_INVALID', ...place, message, fix: hint }];
  return new QuorateError('SPEC_INVALID', message, { hint, data: { file, problems } });
}

function check(text: string, options: ParseOptions): Checked & { readonly file?: ClusterFile } {
  const document = readDocument(text);
  const syntax = syntaxProblems(document);
  const suspects = document.syntax.filter(({ isUnsupported }) => !isUnsupported).map(({ line }) => line);
  const { value } = document;
  if (value === undefined) return { value, problems: syntax, isBroken: true, suspects };
  const { findings, draft, file } = checkSchema(document);
  const breaks = document.syntax.filter(({ breaksStructure }) => breaksStructure).map(({ line }) => line);
  if (breaks.length > 0) {
    const problems = [...syntax, ...aboveLine(Math.min(...breaks), document, findings)];
    return { value, problems, isBroken: true, suspects: suspects.toReversed() };
  }
  const written = document.writtenValues();
  const omitted = { ...defaultsOf(draft), ...options.kept };
  const found = attributeToCommas(written, [
    ...findings,
    ...checkSemantics(withFields(draft, withoutKubelet(omitted)), options.today, omitted),
  ]);
  const refused = found.filter(({ kind }) => kind !== 'warning');
  const own = [...found, ...unlessReported([...checkMisreadings(written), ...checkCharacters(file)], refused)];
  const all = [...own, ...unlessReported(options.findings ?? [], own)];
  const misplaced = findings.filter(({ isLayout }) => isLayout).map((one) => problemOf(document, one).line);
  return {
    value,
    problems: [...syntax, ...all.map((finding) => problemOf(document, soften(finding, options)))],
    isBroken: false,
    suspects: [...new Set([...suspects, ...misplaced.sort((a, b) => a - b)])],
    ...(file === undefined ? {} : { file: withoutFormerValues(withFields(file, omitted)) }),
  };
}

/** No check needs these, and a fix that repeats the section must show only what the user wrote. */
function withoutKubelet(values: FieldValues): FieldValues {
  return Object.fromEntries(Object.entries(values).filter(([field]) => !field.startsWith('kubelet.')));
}

/** One mistake gets one message. */
function unlessReported(findings: readonly SpecFinding[], reported: readonly SpecFinding[]): readonly SpecFinding[] {
  const paths = new Set(reported.map(({ path }) => formatPath(path)));
  return findings.filter(({ path }) => !paths.has(formatPath(path)));
}

function soften(finding: SpecFinding, options: ParseOptions): SpecFinding {
  const isAllowed = finding.isMisread
    ? options.misread === 'allow'
    : finding.kind === 'unsupported' && options.unsupported === 'allow';
  return isAllowed ? { ...finding, kind: 'warning' } : finding;
}

function syntaxProblems(document: SpecDocument): readonly SpecProblem[] {
  return document.syntax.map(({ isUnsupported, breaksStructure: _, ...problem }) =>
    isUnsupported
      ? { kind: 'unsupported', code: 'SPEC_UNSUPPORTED', ...problem }
      : { kind: 'invalid', code: 'SPEC_INVALID', ...problem },
  );
}

/** A syntax error can cut off a map or a list above it, or change the last value. Other values can be trusted. */
function aboveLine(line: number, document: SpecDocument, findings: readonly ShapeFinding[]): readonly SpecProblem[] {
  return findings
    .filter(({ path, isLayout }) => !isLayout && document.has(path) && document.lastLine(path) < line)
    .map((finding) => problemOf(document, finding));
}

function problemOf(document: SpecDocument, finding: SpecFinding): SpecProblem {
  const { kind, code, path, fallback, at, message, fix } = finding;
  const where = fallback !== undefined && !document.has(path) ? fallback : path;
  return {
    kind,
    ...(code === undefined ? {} : { code }),
    path: formatPath(path),
    ...document.place(where, at),
    message: hidePasswords(message),
    fix: hidePasswords(fix),
  };
}

/** In file order, without duplicates caused by aliases. */
function sortProblems(problems: readonly SpecProblem[]): readonly SpecProblem[] {
  const seen = new Set<string>();
  const isNew = ({ line, column, fix }: SpecProblem) => {
    const id = `${line}:${column} ${fix}`;
    return !seen.has(id) && seen.add(id);
  };
  return problems.filter(isNew).sort((a, b) => a.line - b.line || a.column - b.column);
}
