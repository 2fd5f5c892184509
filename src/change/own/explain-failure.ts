// Explains why a machine is unhealthy after a change: its components' fatal log lines, and the changed settings.
import type { Context } from '../../core/context.ts';
import { hideSecrets } from '../../core/secrets/secret-patterns.ts';
import { FATAL } from '../../machines/last-error.ts';
import { COMPONENTS, type LogComponent, logArguments, stripCriPrefix } from '../../machines/log.ts';
import type { Machine } from '../../machines/machine.ts';
import { LAST_GOOD_DIR, MANIFESTS_DIR } from '../../node/paths.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { changedLines } from '../files/changed-lines.ts';
import type { MachineChange } from './machine-change.ts';
import { parseFailureReason } from './try-api-server.ts';

const READ = 200;
const SHOWN = 8;

/** Call it before the rollback. Never throws. */
export async function explainFailure(
  ctx: Context,
  remote: Machine,
  machine: MachineSpec,
  { parts }: MachineChange,
): Promise<readonly string[]> {
  const files = parts.flatMap(({ work }) => work.changed);
  const names = [
    ...files.map(({ path }) => path.replace(`${MANIFESTS_DIR}/`, '').replace(/\.yaml$/, '')),
    ...parts.map(({ component }) => component.id),
  ];
  const lines: string[] = [];
  try {
    for (const component of COMPONENTS.filter((name) => names.includes(name))) {
      const words = await lastWords(ctx, remote, machine, component);
      if (words !== undefined) lines.push(`${component} says: ${words}`);
    }
    if (lines.length === 0) return [];
    for (const { path, content } of files) {
      const argv = ['tar', '-xOf', `${LAST_GOOD_DIR}/files.tar`, path.slice(1)];
      const { stdout, exitCode } = await remote.exec(ctx, argv, { allowFailure: true });
      const changed = exitCode === 0 ? changedLines(stdout, String(content)).slice(0, SHOWN) : [];
      if (changed.length > 0) lines.push(`changed in ${path}:`, ...changed.map((line) => `  ${hideSecrets(line)}`));
    }
  } catch {
    // The machine may be unreachable. The caller already has the original error.
  }
  return lines.map((line) => ctx.redactor.redact(line));
}

export async function lastWords(
  ctx: Context,
  remote: Machine,
  machine: MachineSpec,
  component: LogComponent,
): Promise<string | undefined> {
  const argv = logArguments(machine, { component, lines: READ, follow: false });
  const { stdout } = await remote.exec(ctx, argv, { allowFailure: true, timeoutMs: 60_000 });
  const log = stdout.split('\n').map(stripCriPrefix);
  const last = log.findLastIndex((line) => FATAL.test(line));
  return last < 0 ? undefined : parseFailureReason(log.slice(last, last + SHOWN).join('\n')).slice(0, 1_000);
}
