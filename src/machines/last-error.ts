// Finds the line of a log that tells why a component fails. It knows log formats, not errors.
import { parseJson } from '../core/text.ts';
import { stripCriPrefix } from './log.ts';

/** The journal of a systemd unit, or the log of a static pod. */
export type LogSource = { readonly unit: string } | { readonly pod: string };

/** How Kubernetes' components, etcd, containerd, kube-vip, keepalived and Go say why they exit. */
export const FATAL: RegExp =
  /"(?:command failed|Failed to start ContainerManager)" err=|^F\d{4} |"level":"(?:fatal|panic)"|level=fatal|^panic: |^Error: |^invalid argument |^flag provided but|^containerd: | ERROR (?:command failed|checking interface)|Non-existent interface/;
const ERROR = /^E\d{4} |"level":"error"|level=error|\[(?:ALERT|emerg)\]|^\S+ \S+ ERROR /;
const WARNING = /^W\d{4} |"level":"warn"|level=warn/;
const INFO = /^I\d{4} |"level":"info"|level=info|^Flag --|^\s|^$/;
/** HAProxy ends with summaries, after the line with the reason. */
const SUMMARY = /Fatal errors found|Error\(s\) found in|Some protocols failed|Exiting\.|exit-on-failure/;

/** For logs without levels. */
const FAILURE = /\b(fatal|error|forbidden|failed|refused|denied|cannot|unable|unknown|invalid|not found|no such)\b/i;

/** A line that reports a failure, and not the version or a start. */
export function isErrorLine(line: string): boolean {
  if (FATAL.test(line) || ERROR.test(line)) return true;
  return FAILURE.test(line) && !/^I\d{4} |"level":"(info|debug)"|level=(info|debug)/.test(line);
}

/** Prints a unit's journal for lastErrorOfUnit. */
export function unitLogArguments(unit: string, lines: number): readonly string[] {
  return ['journalctl', `--unit=${unit}`, `--lines=${lines}`, '--output=short-iso', '--quiet'];
}

/** `journalctl -o short-iso` */
const JOURNAL_PREFIX = /^\S+ \S+ \S+: /;
const bySystemd = (line: string): boolean => /^\S+ \S+ systemd\[1\]: /.test(line);

/** `hasExited`: looks at the last run that ended, because the current one may not have failed yet. */
export function lastErrorOfUnit(journal: string, hasExited: boolean): string | undefined {
  const lines = journal.trimEnd().split('\n');
  const ends = lines.flatMap((line, at) =>
    bySystemd(line) && /Failed with result|Deactivated succ/.test(line) ? at : [],
  );
  const runs = [-1, ...ends].map((end, at) => lines.slice(end + 1, ends[at]));
  const messages = (run: readonly string[]) => run.map((line) => line.replace(JOURNAL_PREFIX, ''));
  const own = (run: readonly string[] = []) => messages(run.filter((line) => !bySystemd(line)));
  if (!hasExited || ends.length === 0) return lastingError(own(runs.at(-1)));
  // A start that systemd refuses has no output.
  const run = runs.slice(0, -1).findLast((one) => !one.some((line) => line.includes('repeated too quickly'))) ?? [];
  const found = lastError(own(run));
  const isKilled = run.some((line) => bySystemd(line) && line.includes('code=killed'));
  const plain = own(run).findLast((line) => !INFO.test(line));
  return (isKilled ? undefined : (found ?? plain)) ?? messages(run.filter(bySystemd)).at(-1);
}

/** The kubelet restarts a container after five minutes at the latest, so older lines are about something else. */
const POD_LOG_MS = 360_000;

export function lastErrorOfPod(log: string, nowMs: number): string | undefined {
  const lines = log
    .split('\n')
    .filter((line) => nowMs - Date.parse(line.split(' ')[0] ?? '') < POD_LOG_MS)
    .map(stripCriPrefix);
  return lines.some((line) => FATAL.test(line)) ? lastError(lines) : lastingError(lines);
}

/** Why the kubelet does not start a static pod. Such a pod has no log. */
export function lastErrorAbout(journal: string, pod: string): string | undefined {
  const isAbout = (line: string) =>
    line.includes(pod) &&
    /manifest file|config file|syncing pod|MountVolume/.test(line) &&
    !line.includes('CrashLoopBackOff');
  return lastError(
    journal
      .split('\n')
      .filter(isAbout)
      .map((line) => line.replace(JOURNAL_PREFIX, '')),
  );
}

/** Errors of the system, TLS and the API. Most other lines only report what follows from one of these. */
const ROOT_CAUSE =
  /connection refused|no route to|unreachable|i\/o timeout|no such host|x509:|tls:|Unauthorized|forbidden|no space left|too many open files|read-only file|address already in use/;
/** What servers log about the requests of probe-sizes.sh. */
const PROBED = /does not look like a TLS handshake/;
const RECENT_ERRORS = 50;

/** For a component that keeps running. Healthy ones log single errors too. */
function lastingError(lines: readonly string[]): string | undefined {
  const errors = lines
    .filter((line) => (ERROR.test(line) || WARNING.test(line)) && !PROBED.test(line))
    .slice(-RECENT_ERRORS);
  const starts = errors.map((line) => withoutHeader(line).slice(0, 24));
  const repeated = errors.filter((_, at) => starts.indexOf(starts[at] ?? '') < at);
  return lastError(errors.filter((line) => ROOT_CAUSE.test(line))) ?? lastError(repeated);
}

function lastError(lines: readonly string[]): string | undefined {
  for (const level of [FATAL, ERROR, WARNING]) {
    const at = lines.findLastIndex((line) => level.test(line) && !SUMMARY.test(line));
    const line = lines[at];
    if (line === undefined) continue;
    // klog continues a value of several lines after `=<`.
    const rest = line.endsWith('=<') ? lines.slice(at + 1, at + 5).filter((next) => /^\s/.test(next)) : [];
    return [withPanicCause(line, lines[at - 1]), ...rest].join(' ').replace(/\s+/g, ' ');
  }
  return undefined;
}

/** etcd logs a panic with its cause, and Go then repeats it without. */
function withPanicCause(line: string, previous = ''): string {
  const logged = previous.includes('"level":"panic"') ? `panic: ${withoutHeader(previous)}` : '';
  return logged.startsWith(line) ? logged : withoutHeader(line);
}

/** The message of a log line, without time, level and source. */
export function withoutHeader(line: string): string {
  const { msg, error, err = error } = (line.startsWith('{') ? (parseJson(line) ?? {}) : {}) as Record<string, unknown>;
  if (typeof msg === 'string') return typeof err === 'string' ? `${msg}: ${err}` : msg;
  return line
    .replace(/^[EFW]\d{4} [^\]]*\] |^time="[^"]*" level=\w+ msg=/, '')
    .replace(/^"command failed" err="(.*)"$/, '$1')
    .replace(/\\+"/g, '"');
}

/** Keeps both ends: Go wraps errors, so the cause comes last. */
export function shortenError(text: string, longest: number): string {
  return text.length > longest ? `${text.slice(0, longest / 2)}…${text.slice(-longest / 2)}` : text;
}
