// Every error as text, as a JSON document, and as an exit code.
import { type QuorateError, toQuorateError } from '../core/errors.ts';
import type { ErrorData } from '../core/events.ts';
import { makeTheme, type Theme } from '../core/terminal/theme.ts';
import type { Io } from './io.ts';
import type { OutputFormat } from './options/global-options.ts';

export interface ErrorReportOptions {
  readonly output: OutputFormat;
  readonly debug: boolean;
  readonly color: boolean;
  readonly logFile?: string | undefined;
  readonly warnings?: readonly string[];
}

/** An error as `-o json` shows it. */
export interface ErrorDocument {
  readonly apiVersion: 'quorate/v1alpha1';
  readonly kind: 'Error';
  readonly error: ErrorData & { readonly exitCode: number; readonly stack?: string };
}

/** Returns the exit code. With `-o json` the error is the one document on standard output. */
export function reportError(io: Io, thrown: unknown, options: ErrorReportOptions): number {
  const error = toQuorateError(thrown);
  if (options.output === 'json') {
    const document = { ...errorDocument(error, options.debug), ...warningEvents(options.warnings) };
    io.stdout.write(`${JSON.stringify(document, null, 2)}\n`);
  } else {
    const isTTY = io.stderr.isTTY === true;
    const theme = makeTheme({ isTTY, env: io.env, flag: options.color, columns: io.stderr.columns });
    io.stderr.write(`${renderError(error, theme, options)}\n`);
  }
  return error.exitCode;
}

/**
 * Warnings for the JSON document, since -o json shows no events. Not named `warnings`: Status already has that field.
 */
export function warningEvents(warnings: readonly string[] = []): object {
  return warnings.length === 0 ? {} : { warningEvents: warnings };
}

export function errorDocument(error: QuorateError, debug: boolean): ErrorDocument {
  return {
    apiVersion: 'quorate/v1alpha1',
    kind: 'Error',
    error: {
      code: error.code,
      message: error.message,
      hint: error.hint,
      family: error.family,
      exitCode: error.exitCode,
      data: error.data,
      ...(debug ? { stack: fullStack(error) } : {}),
    },
  };
}

export function renderError(
  error: QuorateError,
  { style }: Theme,
  options: Pick<ErrorReportOptions, 'debug' | 'logFile'>,
): string {
  const [first = '', ...rest] = error.message.split('\n');
  const label = error.family === 'aborted' ? style.yellow('stopped:') : style.red('error:');
  const lines = [`${label} ${first}`, ...rest.map((line) => (line.trim() === '' ? '' : `  ${line}`))];
  if (error.hint !== '') {
    const [hint = '', ...more] = error.hint.split('\n');
    lines.push(`  ${style.cyan('hint:')} ${hint}`, ...more.map((line) => `        ${line}`));
  }
  if (options.logFile !== undefined) lines.push(style.dim(`  log:  ${options.logFile}`));
  lines.push(style.dim(`  code: ${error.code} (exit ${error.exitCode})`));
  if (options.debug) lines.push(style.dim(fullStack(error)));
  return lines.join('\n');
}

function fullStack(error: Error): string {
  const own = error.stack ?? String(error);
  return error.cause instanceof Error ? `${own}\ncaused by: ${fullStack(error.cause)}` : own;
}
