import { Argument, Option } from 'commander';
import { checkNamedCas } from '../../cluster/certificates/notes.ts';
import { noteOf } from '../../cluster/findings/views.ts';
import { specPolicyNotes } from '../../cluster/health/network/policies.ts';
import { readHostFiles } from '../../cluster/named-files/host-files.ts';
import { unreadHostFiles } from '../../cluster/named-files/notes.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { count } from '../../core/terminal/format.ts';
import { checkNamedFiles } from '../../doctor/named-files/check.ts';
import { productionNotes } from '../../doctor/production-notes.ts';
import { loadSpec } from '../../spec/load.ts';
import { controlPlanes, etcdMachines, machinesOf } from '../../spec/types.ts';
import { failureTolerance, quorum } from '../../spec/voters.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { DEFAULT_FILE } from '../options/global-options.ts';
import { withDefaultSignals } from '../signals.ts';

export const command: CommandDefinition = {
  kind: 'Validation',
  description:
    'Reports every problem of a cluster file with its line, its column and a fix. For hosts over SSH, also says if backups stay on the control planes or monitoring is off. Warns of each file that it names and that is missing or broken on this host. Checks the CAs of spec.pki. Contacts no machine. The exit code is 0 if there are only warnings.',
  examples: [
    ['quorate validate', 'checks ./cluster.yaml'],
    ['quorate validate prod.yaml', 'another file'],
    ['quorate validate prod.yaml -o json', 'problems as JSON, for an editor or CI'],
  ],
  arguments: [new Argument('[file]', `the cluster file (default: ./${DEFAULT_FILE})`)],
  options: [
    new Option('-f, --file <file>', 'the cluster file, as an alternative to the argument'),
    new Option('--strict', `exit with ${FAMILIES.config} if there are warnings`),
  ],
};

export async function run(
  session: Session,
  { args, options }: Invocation<{ readonly strict?: boolean }, [string | undefined]>,
): Promise<Result> {
  const file = args[0] ?? session.options.file ?? DEFAULT_FILE;
  const { spec, warnings } = await withDefaultSignals(() =>
    loadSpec(file, { inspect: (draft) => checkNamedFiles(session.ctx, file, draft) }),
  );
  const sources = await readHostFiles(spec);
  const voters = etcdMachines(spec).length;
  const data = {
    valid: true,
    file,
    cluster: spec.name,
    kubernetesVersion: spec.kubernetesVersion,
    controlPlanes: controlPlanes(spec).length,
    workers: machinesOf(spec, 'worker').length,
    voters,
    quorum: quorum(voters),
    tolerance: failureTolerance(voters),
    problems: warnings,
    notes: [
      ...specPolicyNotes(spec),
      ...productionNotes(spec),
      ...(await checkNamedCas(spec)),
      ...unreadHostFiles(spec, sources),
    ].map(noteOf),
  };
  const machines = `${count(data.controlPlanes, 'control plane')}, ${count(data.workers, 'worker')}`;
  // A file that cannot be read has its warning. Scripts still get its note.
  const omitted = new Map([...sources].filter(([index]) => spec.hostFiles?.[index]?.source === undefined));
  const notes = [
    ...data.notes.filter(({ id }) => id !== 'ca-unchecked' && id !== 'host-file-unread'),
    ...unreadHostFiles(spec, omitted).map(noteOf),
  ];
  return {
    data,
    exitCode: options.strict && warnings.length > 0 ? FAMILIES.config : 0,
    text: ({ style, glyphs }) =>
      [
        `${style.green(glyphs.ok)} ${file} is valid: cluster ${spec.name}, Kubernetes ${spec.kubernetesVersion}, ${machines}`,
        `  etcd quorum ${data.quorum} of ${voters}; ${data.tolerance} may fail`,
        ...warnings.map(({ line, column, message, fix }) => {
          const warning = `${glyphs.warning} ${file}:${line}:${column}: ${message}`;
          return `${style.yellow(warning)}\n    fix: ${fix}`;
        }),
        ...notes.map(({ text, more }) => `  ${text}: ${more}`),
      ].join('\n'),
  };
}
