// Logs and events repeat parts of applications' pod specifications. They are found by their message, and by value.

import { MASK, masked, type Range, secretRanges } from '../../core/secret-patterns.ts';
import type { V1Pod } from './api-types.ts';

/** After each of these come commands, their output, URLs of probes, or a whole container. */
const REPEATS_SPEC = new RegExp(
  [
    // k8s.io/cri-client: remote_runtime.go
    'cmd from runtime service failed"|command timed out:|command (?=\'.*\' exited with|\\\\*".*" timed out)',
    // kubelet: prober/prober.go
    '"Probe (?:failed|errored|succeeded with a warning)"|runProbe"|"HTTP-Probe"|[pP]robe (?:failed|errored|warning)[^:"\\n]*:',
    // kubelet: lifecycle/handlers.go, kuberuntime/kuberuntime_container.go
    'lifecycle hook|Failed to execute PostStartHook"|PreStop hook failed"|PostStartHook failed:|Cannot run handler"',
    // kubelet: kuberuntime_manager.go before v1.35, config/common.go, kubelet.go, kuberuntime/labels.go
    '(?=&?(?:v1\\.)?(?:Container|Pod|PodSpec|LifecycleHandler|ExecAction)\\{)|podStatus=|annotations=',
    // containerd: instrumented_service.go, container_update_resources.go, sandbox_run.go
    'with command|Failed to update spec|failed to add sandbox',
    // runc
    '\\bexec: (?=\\\\*")|chdir to cwd|invalid environment variable|error mounting',
  ].join('|'),
);

/** What stays of the rest: whose line it is, and reasons that hold nothing of the pod. */
const STAYS = [
  /(?<= )(?:pod|podUID|containerName|containerID|probeType)="[\w./:-]*"/g,
  /HTTP probe failed with statuscode: \d+|exited with \d+|timed out after [\d.hms]+|timeout [\d.hms]+ exceeded/g,
  /connection refused|no route to host|context deadline exceeded|executable file not found|permission denied/g,
];

/** One message, which may have several lines. */
export function withoutSpec(message: string): string {
  const found = REPEATS_SPEC.exec(message);
  if (found === null) return message;
  const end = found.index + found[0].length;
  const stays = new Set(STAYS.flatMap((pattern) => message.slice(end).match(pattern) ?? []));
  return [message.slice(0, end).trimEnd(), MASK, ...stays].join(' ');
}

/** For a message that is shown without a search for the cluster's own secrets. */
export function maskMessage(message: string): string {
  const text = withoutSpec(message);
  return masked(text, secretRanges(text));
}

/** klog and logrus begin a record with its time. Other lines continue the record before them. */
const RECORD =
  /(?:^|[\s"])(?:[IWEF]\d{4} \d\d:|time="|\{"(?:ts|level)")|^\S+ \S+ (?:systemd\[\d+\]|kernel): |^\S+ stdout /;

export function logWithoutSpecs(log: string): string {
  let isInside = false;
  const lines = log.split('\n').flatMap((line) => {
    // journalctl indents the later lines of one entry, and klog those of one value.
    const isIndented = /^\s|^\S+ (?:\S+ \S+:|std\w+ [FP]) (?:\t| {2}| >)/.test(line);
    if (isInside && line !== '' && (isIndented || !RECORD.test(line))) return [];
    const clean = withoutSpec(line);
    // Where a value of several lines begins, the message is on the next line.
    const opens =
      /=<$/.test(line) &&
      /(?:err|output|message|container)=<$/.test(line) &&
      /Unhandled Error|syncing pod|Event occurred|from runtime service/.test(line);
    isInside = clean !== line || opens;
    return clean === line && opens ? `${line} ${MASK}` : clean;
  });
  return lines.join('\n');
}

/** Fields that hold a name or one of the API's own words. */
const NOT_FREE =
  /^(?:name|image|kind|type|key|effect|operator|protocol|scheme|fieldPath|apiVersion|resources|capabilities|serviceAccount|topologyKey|medium|mountPropagation|\w+(?:Name|Policy))$/;
const TOKEN = /[\p{L}\p{N}_.@%+!#*~^$-]+/gu;
const isWord = (token: string): boolean => /^-{0,2}[A-Za-z][a-z]{0,10}$/.test(token);
const isNumber = (token: string): boolean => /^(?:v?\d{1,5}[a-zA-Z]{0,2}|v?\d+(?:\.\d+)+|\W+)$/.test(token);
const tokensOf = (text: string) =>
  [...text.replace(/\\+[nrt]/g, (found) => ' '.repeat(found.length)).matchAll(TOKEN)].map(({ 0: token, index }) => ({
    token: token.replace(/\.+$/, ''),
    index,
  }));

function* textsOf(value: unknown, isFree = true): Generator<[text: string, isFree: boolean]> {
  if (typeof value === 'string') yield [value, isFree];
  else if (typeof value === 'object' && value !== null)
    for (const [key, child] of Object.entries(value)) yield* textsOf(child, isFree && !NOT_FREE.test(key));
}

/** The free text in the pods of applications. */
export class SpecTexts {
  /** Single tokens, and two ordinary words with a space between them. */
  readonly #free = new Set<string>();
  readonly #public = new Set<string>();
  /** Values that are one ordinary word. */
  readonly #words = new Set<string>();

  /** `isSystem`: its texts are in the bundle anyway, and logs need them. */
  learn({ metadata = {}, spec }: V1Pod, isSystem: boolean): void {
    const { 'kubectl.kubernetes.io/last-applied-configuration': _copy, ...annotations } = metadata.annotations ?? {};
    for (const name of [metadata.name, metadata.namespace, metadata.uid]) this.#public.add(name ?? '');
    for (const [text, isFree] of textsOf([spec, Object.values(annotations)])) {
      const into = isFree && !isSystem ? this.#free : this.#public;
      const tokens = tokensOf(text).map(({ token }) => token);
      for (const [index, token] of tokens.entries()) {
        if (into === this.#public || !(isWord(token) || isNumber(token) || token.length < 4)) into.add(token);
        if (index > 0) into.add(`${tokens[index - 1]} ${token}`);
      }
      if (into === this.#free && tokens.length === 1 && !isNumber(text)) this.#words.add(tokens[0] ?? '');
    }
  }

  /** Ordinary words count only beside their neighbour in the pod, or as a whole value. */
  find(text: string): readonly Range[] {
    const isFree = (key: string, set = this.#free) => set.has(key) && !this.#public.has(key);
    const ranges: Range[] = [];
    let before = { token: '', index: 0 };
    for (const one of tokensOf(text)) {
      const { token, index } = one;
      const end = index + token.length;
      const isWhole = /["'=/]/.test(text[index - 1] ?? '') && /["'\\:\n]/.test(text[end] ?? '\n') && token.length >= 5;
      const isPair =
        !isNumber(token) && index - before.index - before.token.length <= 6 && isFree(`${before.token} ${token}`);
      if (isFree(token) || (isWhole && isFree(token, this.#words))) ranges.push([index, end]);
      else if (isPair && token.length >= 4) ranges.push([index, end]);
      before = one;
    }
    return ranges;
  }
}
