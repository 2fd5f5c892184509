// Cuts messages in which the kubelet or the runtime repeats a pod's specification, which may hold secrets. This needs
// no pod, so it works for deleted ones too. spec-texts.ts finds the values of known pods in all other messages.

import { MASK, masked, secretRanges } from '../../core/secrets/secret-patterns.ts';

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

/** Copied from the part that is cut: the name of the pod, and reasons of a failure that quote nothing of it. */
const HARMLESS_DETAILS = [
  /(?<= )(?:pod|podUID|containerName|containerID|probeType)="[\w./:-]*"/g,
  /HTTP probe failed with statuscode: \d+|exited with \d+|timed out after [\d.hms]+|timeout [\d.hms]+ exceeded/g,
  /connection refused|no route to host|context deadline exceeded|executable file not found|permission denied/g,
];

/** Replaces what follows REPEATS_SPEC by the mask and the harmless details. The message may have several lines. */
export function withoutSpec(message: string): string {
  const found = REPEATS_SPEC.exec(message);
  if (found === null) return message;
  const end = found.index + found[0].length;
  const details = new Set(HARMLESS_DETAILS.flatMap((pattern) => message.slice(end).match(pattern) ?? []));
  return [message.slice(0, end).trimEnd(), MASK, ...details].join(' ');
}

/** For a message that is shown without a search for the cluster's own secrets. */
export function maskMessage(message: string): string {
  const text = withoutSpec(message);
  return masked(text, secretRanges(text));
}

/** klog and logrus begin a record with its time. Other lines continue the record before them. */
const RECORD_START =
  /(?:^|[\s"])(?:[IWEF]\d{4} \d\d:|time="|\{"(?:ts|level)")|^\S+ \S+ (?:systemd\[\d+\]|kernel): |^\S+ stdout /;

/** journalctl indents the later lines of one entry, and klog those of one value. */
const INDENTED = /^\s|^\S+ (?:\S+ \S+:|std\w+ [FP]) (?:\t| {2}| >)/;

/** Cuts each record that repeats a specification, and drops its further lines. */
export function logWithoutSpecs(log: string): string {
  const kept: string[] = [];
  let isInCutRecord = false;
  for (const line of log.split('\n')) {
    if (isInCutRecord && continuesRecord(line)) continue;
    const cut = withoutSpec(line);
    const shown = cut === line && announcesSpec(line) ? `${line} ${MASK}` : cut;
    kept.push(shown);
    isInCutRecord = shown !== line;
  }
  return kept.join('\n');
}

function continuesRecord(line: string): boolean {
  return line !== '' && (INDENTED.test(line) || !RECORD_START.test(line));
}

/** klog ends a line with `=<` before a value of several lines. In these messages, that may be a specification. */
function announcesSpec(line: string): boolean {
  return (
    line.endsWith('=<') &&
    /(?:err|output|message|container)=<$/.test(line) &&
    /Unhandled Error|syncing pod|Event occurred|from runtime service/.test(line)
  );
}
