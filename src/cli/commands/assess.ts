import { createReadStream } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { text as readAsText } from 'node:stream/consumers';
import { InvalidArgumentError, Option } from 'commander';
import { BASELINE, type Baseline, compare } from '../../assess/baseline.ts';
import { RECORDING_KIND } from '../../assess/collect/dump.ts';
import { checked, RECORDING } from '../../assess/collect/schema.ts';
import { clusterRole } from '../../assess/collect/sources.ts';
import type { Findings, Loss } from '../../assess/findings.ts';
import { assess, assessLoss } from '../../assess/model/index.ts';
import type { Recording } from '../../assess/recording.ts';
import { PAGE_MARK, renderAssessmentHtml } from '../../assess/report/page.tsx';
import { renderAssessment } from '../../assess/report/terminal.ts';
import { type Assessment, stateOf } from '../../assess/report/words.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { FILE_LIMITS, requireShallowJson } from '../../core/files/limits.ts';
import { readUserText } from '../../core/files/user-file.ts';
import { requireWritable } from '../../core/files/writable.ts';
import { writeYaml } from '../../core/formats/yaml.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { parseJson, shellQuote } from '../../core/text.ts';
import { API_VERSION, type CommandDefinition, type Invocation, type Result, type Session } from '../command.ts';
import { record, type SourceFlags } from '../operations/record.ts';
import { withDefaultSignals } from '../signals.ts';

interface AssessFlags extends SourceFlags {
  readonly lose?: Loss;
  readonly all?: true;
  readonly baseline?: string;
  readonly html?: string;
  readonly save?: string;
  readonly printRole?: true;
}

export const command: CommandDefinition = {
  kind: 'Assessment',
  description:
    'Simulates the loss of each node and each zone, the drain of each node, and a cold start. Shows the host names and Services that stop, for how long, why, and the fixes that help most. Works on any Kubernetes cluster and needs only a kubeconfig. It only reads, and never reads Secrets. Without a flag it uses ./cluster.yaml if there is one, else your current context. The exit code is 0 if nothing stops, 7 if something does, and 12 if nothing was found but something could not be checked.',
  examples: [
    ['quorate assess', 'the current context of your kubeconfig'],
    ['quorate assess --context prod -n shop', 'one namespace of another cluster'],
    ['quorate assess --lose node=worker1,zone=eu-1b', 'what if these fail together?'],
    ['quorate assess --html report.html', 'also write a page to share'],
    ['quorate assess --save prod.json', 'also record the cluster, for --from'],
    ['quorate assess --from prod.json', 'a recording, the output of kubectl, or a support bundle'],
    ['quorate assess --baseline known.json', 'for CI: fail only on outages that are new'],
    ['quorate assess --print-role', 'the ClusterRole that it needs'],
  ],
  takes: ['cluster', 'timeout'],
  options: [
    new Option('--kubeconfig <file>', 'the kubeconfig (default: $KUBECONFIG, else ~/.kube/config)'),
    new Option('--context <context>', 'a context of the kubeconfig (default: the current one)'),
    new Option('--ssh <user>', "also read etcd's members, certificates and kubelet settings on the nodes, with sudo"),
    new Option(
      '--from <files...>',
      'read a recording, the output of kubectl, or a dump as a directory or tar archive; - is standard input',
    ).conflicts(['kubeconfig', 'context', 'ssh']),
    new Option(
      '-n, --namespace <namespaces>',
      'report only these namespaces, and what they and the cluster need',
    ).argParser((text, former: readonly string[] = []) => [...former, ...wordsOf(text)]),
    new Option('--lose <losses>', 'simulate only this combination: spot,node=NAME,zone=ZONE,pool=POOL').argParser(
      parseLoss,
    ),
    new Option('--baseline <file>', 'fail only on what an earlier output of -o json, or a file of --save, lacks'),
    new Option('--all', 'show every failure and fix, not only the worst'),
    new Option('--html <file>', 'also write the report to a self-contained HTML file'),
    new Option('--save <file>', 'also write the recorded cluster, without Secrets or environment values'),
    new Option('--print-role', 'only print the ClusterRole that the command needs'),
  ],
};

function wordsOf(text: string): string[] {
  const words = text.split(',').flatMap((word) => word.trim() || []);
  if (words.length === 0) throw new InvalidArgumentError('It is empty.');
  return words;
}

/** In `node=a,b`, b is a node too. */
function parseLoss(text: string, former: Loss | undefined): Loss {
  const loss = {
    ...former,
    nodes: [...(former?.nodes ?? [])],
    zones: [...(former?.zones ?? [])],
    pools: [...(former?.pools ?? [])],
  };
  let kind: string | undefined;
  for (const word of wordsOf(text)) {
    const [, given = kind, name] = /^(?:(node|zone|pool)s?\s*[=/]\s*)?([^=]+)$/.exec(word) ?? [];
    if (given === undefined && word === 'spot') loss.spot = true;
    else if (given === undefined || name === undefined)
      throw new InvalidArgumentError('Write node=NAME or zone=ZONE, pool=POOL, or spot.');
    else loss[`${given as 'node' | 'zone' | 'pool'}s`].push(name);
    kind = given;
  }
  return loss;
}

/** Unknown is not a pass (ADR 0005). */
const EXIT_CODES: Readonly<Record<Findings['verdict'], number>> = {
  survives: 0,
  'at-risk': FAMILIES.kube,
  unknown: FAMILIES.incomplete,
};

export async function run(session: Session, { options: flags }: Invocation<AssessFlags>): Promise<Result | number> {
  if (flags.printRole) return printRole(session);
  const { save, html, lose, namespace: namespaces } = flags;
  if (save !== undefined && html !== undefined && resolve(save) === resolve(html))
    throw new QuorateError('USAGE', '--save and --html name the same file', { hint: 'choose two paths' });
  if (save !== undefined) await requireOwnFile('--save', save, `"kind":"${RECORDING_KIND}"`);
  if (html !== undefined) await requireOwnFile('--html', html, PAGE_MARK);
  const options = { namespaces: namespaces && [...namespaces] };
  const judge = (one: Recording) => (lose ? assessLoss(one, lose, options) : assess(one, options));
  const before = flags.baseline === undefined ? undefined : await readBaseline(flags.baseline, judge);
  const { recording, kubectl } = await record(withSafeEvents(session), flags);
  if (save !== undefined)
    await write(session, save, `${JSON.stringify({ apiVersion: API_VERSION, kind: RECORDING_KIND, ...recording })}\n`);
  const findings = await withDefaultSignals(async () => judge(recording));
  const baseline = before && compare(findings, before);
  const report: Assessment = { ...findings, serverVersion: recording.serverVersion, namespaces, kubectl, baseline };
  if (html !== undefined) await write(session, html, renderAssessmentHtml(report));
  const exitCode = EXIT_CODES[stateOf(report)];
  return { data: report, text: (theme) => renderAssessment(report, theme, flags.all), exitCode };
}

/** Throws RECORDING_UNREADABLE. */
async function readBaseline(path: string, judge: (recording: Recording) => Baseline): Promise<Baseline> {
  let recording: Recording;
  try {
    const saved = parseJson(requireShallowJson(await readUserText(path, FILE_LIMITS.record)));
    if (typeof saved !== 'object' || saved === null) throw new Error('it is not JSON');
    if (!('objects' in saved)) return checked(BASELINE, saved);
    recording = checked(RECORDING, saved);
  } catch (cause) {
    const hint = `write a baseline: quorate assess -o json > ${shellQuote(path)}`;
    throw new QuorateError('RECORDING_UNREADABLE', `cannot read the baseline ${path}: ${messageOf(cause)}`, { hint });
  }
  return judge(recording);
}

function withSafeEvents(session: Session): Session {
  const { ctx } = session;
  return { ...session, ctx: { ...ctx, emit: (code, data) => ctx.emit(code, escapeControlCharacters(data)) } };
}

/** A plain Kubernetes object in both formats, for `kubectl apply`. */
function printRole({ io, options }: Session): number {
  io.stdout.write(options.output === 'json' ? `${JSON.stringify(clusterRole(), null, 2)}\n` : writeYaml(clusterRole()));
  return 0;
}

/** Replaces only what an earlier run wrote: `--save` is easily mistaken for `--from`. */
async function requireOwnFile(option: string, path: string, mark: string): Promise<void> {
  await requireWritable(option, path);
  if (!(await stat(path).catch(() => undefined))?.isFile()) return;
  const head = await readAsText(createReadStream(path, { end: 500 })).catch(() => 'unreadable');
  if (head === '' || head.includes(mark)) return;
  const hint = 'choose another path, or delete the file';
  throw new QuorateError('FILE_EXISTS', `${option}: ${path} exists and is not output of quorate assess`, { hint });
}

async function write({ ctx }: Session, path: string, content: string): Promise<void> {
  await writeFile(path, content).catch((cause: unknown) => {
    throw new QuorateError('USAGE', `cannot write ${path}: ${messageOf(cause)}`, {
      cause,
      hint: 'choose another path',
    });
  });
  ctx.emit('note', { text: `wrote ${path}` });
}
