import { lstat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { adopt } from '../../adopt/adopt.ts';
import { adoptedFileText } from '../../adopt/cluster-file.ts';
import { diagnosisFindings } from '../../adopt/diagnosis.ts';
import { kubeadmFindings } from '../../adopt/kubeadm-findings.ts';
import { adoptionReport } from '../../adopt/report.ts';
import { type SurveyOptions, survey } from '../../adopt/survey.ts';
import type { Survey } from '../../adopt/surveyed.ts';
import { chooseContext, invalidKubeconfig } from '../../cluster/kube/kubeconfig/parse.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { createFile, replaceUserFile } from '../../core/files/atomic-file.ts';
import { abbreviateHome } from '../../core/files/paths.ts';
import { requireWritable } from '../../core/files/writable.ts';
import { bareHost } from '../../core/network/host-port.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { MachineDriver } from '../../machines/machine.ts';
import { createSshDriver, type HostChoice, parseHostChoice } from '../../machines/ssh/driver.ts';
import { MAX_CLUSTER_NAME } from '../../spec/defaults.ts';
import { loadSpec, parseSpec } from '../../spec/load.ts';
import { adoptionLevelOf, identityOf } from '../../spec/owners.ts';
import { LABEL_NAME } from '../../spec/syntax.ts';
import type { AdoptionLevel, ClusterSpec } from '../../spec/types.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleFromFlags } from '../bundle/options.ts';
import { planSummary } from '../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { userClient } from '../kubeconfig/user-client.ts';
import { type ContextFlags, kubeconfigPaths, readKubeconfigs } from '../kubeconfig/user-context.ts';
import { DEFAULT_FILE } from '../options/global-options.ts';
import { renderAdopted, renderAdoption } from '../screens/adoption-screen.ts';

interface Flags extends ContextFlags, BundleFlags {
  readonly sshUser?: string;
  readonly sshKey?: string;
  readonly host?: readonly HostChoice[];
  readonly name?: string;
  readonly level?: AdoptionLevel;
  readonly out: string;
  readonly force?: true;
  readonly dryRun?: true;
}

export const command: CommandDefinition = {
  kind: 'Adoption',
  description:
    "Inspects a running kubeadm cluster through a kubeconfig and SSH, writes its cluster.yaml, and reports what quorate can do, what it leaves alone, and what is in the way. After confirmation it adds quorate's tools and timers to the machines. It restarts nothing and replaces none of your files; `quorate release` removes what it added. An existing file of the same cluster is kept. The exit code is 3 if something stops the adoption, and 12 if a machine was skipped.",
  examples: [
    ['quorate adopt --dry-run', 'only report on the current context, and print the file'],
    ['quorate adopt --ssh-user ops --ssh-key ~/.ssh/id_ed25519', 'write ./cluster.yaml, and ask'],
    ['quorate adopt --host worker1=admin@203.0.113.7:2222', 'a node that SSH reaches at another address'],
    ['quorate adopt --host ops@192.0.2.11', 'without a working kubeconfig: through a control plane'],
  ],
  takes: ['act'],
  options: [
    new Option('--kubeconfig <file>', 'the kubeconfig (default: $KUBECONFIG, else ~/.kube/config)'),
    new Option('--context <context>', 'a context of the kubeconfig (default: the current one)'),
    new Option('--ssh-user <user>', 'root, or a user with sudo (default: as in ~/.ssh/config)'),
    new Option('--ssh-key <file>', "private key (default: the keys of OpenSSH's configuration and agent)"),
    new Option('--host <host>', 'how to reach a machine: [NODE=][USER@]HOST[:PORT]; repeatable').argParser(addHost),
    new Option('--name <name>', "name of the cluster (default: kubeadm's clusterName)").argParser(clusterName),
    new Option(
      '--level <level>',
      'operate leaves out upgrades, joins and the endpoint (default: manage, unless kubespray or KubeOne is found)',
    ).choices(['operate', 'manage']),
    new Option('--out <file>', 'where to write the cluster file').default(DEFAULT_FILE),
    new Option('--force', 'replace an existing file'),
    new Option('--dry-run', 'report and print the file; write nothing'),
    ...BUNDLE_OPTIONS,
  ],
};

function addHost(text: string, former: readonly HostChoice[] = []): readonly HostChoice[] {
  const choice = parseHostChoice(text);
  if (choice === undefined) throw new InvalidArgumentError('Write HOST, USER@HOST:PORT or NODE=HOST.');
  return [...former, choice];
}

function clusterName(text: string): string {
  if (LABEL_NAME.test(text) && text.length <= MAX_CLUSTER_NAME) return text;
  throw new InvalidArgumentError(`Use at most ${MAX_CLUSTER_NAME} lower-case letters, digits and -.`);
}

export async function run(session: Session, { options: flags }: Invocation<Flags>): Promise<Result> {
  const { ctx } = session;
  const { out: file, dryRun, name, level } = flags;
  if (!dryRun) await requireWritable('--out', file);
  const existing = await readExisting(file);
  const driver = createSshDriver();
  const found = await inspect(session, flags, driver, existing?.spec);
  const content = adoptedFileText(found, { name, level });
  const kept = flags.force || existing === undefined ? undefined : keptSpec(found, existing.spec, flags);
  const spec = kept ?? { ...parseSpec(content, file).spec, file: resolve(file) };
  const drivers = { drivers: () => driver };
  const [sick, differing] = await Promise.all([
    diagnosisFindings(ctx, spec, drivers),
    kubeadmFindings(ctx, found, spec, drivers),
  ]);
  const more = [...sick, ...differing];
  const report = escapeControlCharacters(adoptionReport(found, spec, more));
  const blockers = report.findings.filter(({ severity }) => severity === 'blocker');
  const isBlocked = blockers.length > 0;
  // The repair of a sick cluster needs the file. With a wrong host, the file would be wrong.
  const isWritten = !dryRun && kept === undefined && blockers.every(({ id }) => sick.some((one) => one.id === id));
  if (isWritten) await (flags.force ? replaceUserFile(file, content) : createFile(file, content));
  if (dryRun || isBlocked) {
    const printed = dryRun && kept === undefined ? content : undefined;
    const data = { ...report, adopted: false, file: kept || isWritten ? file : null, content };
    return {
      data,
      exitCode: isBlocked ? FAMILIES.precondition : 0,
      text: (theme) => renderAdoption(report, theme, { isFinal: true, printed, written: isWritten ? file : undefined }),
    };
  }
  const fileLine = kept === undefined ? `wrote ${file}` : `kept ${file}, which describes this cluster`;
  if (session.options.output !== 'json') session.show((theme) => `${renderAdoption(report, theme)}\n\n${fileLine}\n`);
  const change = await adopt(ctx, spec, {
    ...bundleFromFlags(flags),
    confirm: (plan) => session.confirm(`Adopt cluster ${spec.name}? Nothing restarts.`, planSummary(plan)),
  });
  return {
    data: { ...change, ...report, endpoint: report.endpoint, adopted: true, file },
    exitCode: change.skipped.length === 0 ? 0 : FAMILIES.incomplete,
    text: (theme) => renderAdopted(change, file, theme),
  };
}

async function inspect(session: Session, flags: Flags, driver: MachineDriver, former?: ClusterSpec): Promise<Survey> {
  const { ctx } = session;
  const { sshUser: user, sshKey, host: hosts = [] } = flags;
  // The file is read from any directory, and by colleagues.
  const keyPath = sshKey === undefined || sshKey.startsWith('~') ? sshKey : abbreviateHome(resolve(sshKey));
  const listed = former && identityOf(former) && former.machines;
  const kubeconfig = await userKubeconfig(session, flags);
  const [condition, start] = ['the cluster and its machines are inspected', Date.now()];
  ctx.emit('condition.changed', { condition, state: 'running', elapsedMs: 0 });
  const found = await survey(ctx, { user, keyPath, hosts, listed, kubeconfig, drivers: () => driver });
  ctx.emit('condition.changed', { condition, state: 'ok', elapsedMs: Date.now() - start });
  return found;
}

/** With --host and no flag for a kubeconfig, the current context is not used: it may be another cluster's. */
async function userKubeconfig({ ctx, io, options }: Session, flags: Flags): Promise<SurveyOptions['kubeconfig']> {
  const isNamed = flags.kubeconfig !== undefined || flags.context !== undefined;
  if (!isNamed && flags.host?.some(({ name }) => name === undefined)) return undefined;
  const paths = kubeconfigPaths(flags, io.env);
  const files = await readKubeconfigs(paths);
  if (files.length === 0)
    throw invalidKubeconfig(
      `no kubeconfig at ${paths.join(', ')}`,
      'pass --kubeconfig FILE, or a control plane: --host USER@HOST',
    );
  const context = chooseContext(files, flags.context);
  const isAttended = options.output !== 'json';
  const host = {
    env: io.env,
    isInteractive: isAttended && io.stdin.isTTY === true,
    ...(isAttended && { stderr: io.stderr }),
  };
  const client = await userClient(ctx, context, host);
  const url = new URL((await client.connect()).server);
  // The server behind a forwarded port is not this host.
  return { connect: client.connect, host: /^(localhost|127\.|\[::1)/.test(url.hostname) ? undefined : bareHost(url) };
}

/** Undefined if there is no file. Without `spec` if it is not a valid cluster file. */
async function readExisting(file: string): Promise<{ readonly spec?: ClusterSpec } | undefined> {
  if ((await lstat(file).catch(() => undefined)) === undefined) return undefined;
  return loadSpec(file, { misread: 'allow' }).catch(() => ({}));
}

/** The existing file, with the user's edits. Throws FILE_EXISTS if it is another cluster's, or contradicts a flag. */
function keptSpec(
  found: Survey,
  spec: ClusterSpec | undefined,
  { out: file, name, level, dryRun }: Flags,
): ClusterSpec | undefined {
  const isSame = spec !== undefined && identityOf(spec)?.id === found.id;
  const agrees =
    isSame && (name ?? spec.name) === spec.name && (level === undefined || level === adoptionLevelOf(spec));
  if (agrees) return spec;
  if (dryRun) return undefined;
  const why =
    spec === undefined
      ? 'is not a valid cluster file'
      : isSame
        ? 'has another name or level'
        : 'describes another cluster';
  const hint = 'write another file with --out FILE, or replace this one with --force';
  throw new QuorateError('FILE_EXISTS', `${file} exists and ${why}`, { hint, data: { file } });
}
