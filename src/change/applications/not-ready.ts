// Waits for applications, and says how to go on when they do not come.
import { ACCEPT_ANNOTATION } from '../../assess/recording.ts';
import { listOf } from '../../assess/report/words.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { shellJoin } from '../../core/text.ts';
import { scaled, type Timeout } from '../../core/time/time-factor.ts';
import { formatDuration, throwIfAborted, waitFor } from '../../core/time/wait.ts';

const SHOWN = 3;
const LISTED = 20;

export interface ReadinessProblem {
  /** Absent if no object could accept the outage. */
  readonly object?: {
    readonly apiVersion: string;
    readonly kind: string;
    readonly namespace?: string;
    readonly name: string;
  };
  /** `StatefulSet shop/db: 2 of 3 pods are ready` */
  readonly text: string;
}

/** Polls until `look` finds no problem. Throws APPLICATIONS_NOT_READY, and WAIT_TIMED_OUT if the API is the problem. */
export async function awaitNoProblem(
  ctx: Context,
  condition: string,
  deadlineMs: Timeout,
  look: () => Promise<readonly ReadinessProblem[]>,
): Promise<void> {
  let problems: readonly ReadinessProblem[] = [];
  try {
    await waitFor(ctx, { condition, deadlineMs, intervalMs: 1_000 }, async () => {
      problems = await look();
      return problems.length === 0 || listOf(textsOf(problems), 'and', SHOWN);
    });
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'WAIT_TIMED_OUT') || problems.length === 0) throw error;
    throw notReady(condition, deadlineMs, problems);
  }
}

function textsOf(problems: readonly ReadinessProblem[]): readonly string[] {
  return escapeControlCharacters(problems.map(({ text }) => text));
}

export function notReady(condition: string, deadlineMs: Timeout, problems: readonly ReadinessProblem[]): QuorateError {
  const texts = textsOf(problems);
  const more = texts.length > LISTED ? [`and ${texts.length - LISTED} more`] : [];
  const lines = [...texts.slice(0, LISTED), ...more].map((text) => `\n  ${text}`).join('');
  const objects = problems.flatMap(({ object }) => object ?? []);
  const accept = objects.slice(0, SHOWN).map(({ apiVersion, kind, namespace, name }) => {
    const type = [kind.toLowerCase(), ...apiVersion.split('/').slice(0, -1)].join('.');
    const scope = namespace === undefined ? [] : ['-n', namespace];
    const argv = ['quorate', 'kubectl', 'annotate', '--overwrite', ...scope, type, name, `${ACCEPT_ANNOTATION}=true`];
    return `to go on without ${name}: ${shellJoin(argv)}`;
  });
  const hint = [
    'run the same command again to resume; for more time, set spec.rollingUpdate.timeout',
    ...accept,
    ...(objects.length < problems.length ? ['or correct spec.rollingUpdate.waitFor'] : []),
  ];
  return new QuorateError(
    'APPLICATIONS_NOT_READY',
    `waited ${formatDuration(scaled(deadlineMs))} until ${condition}${lines}`,
    {
      hint: hint.join('\n'),
      data: {
        objects: objects.map(({ apiVersion, kind, namespace, name }) => ({ apiVersion, kind, namespace, name })),
      },
    },
  );
}
