import { ERRORS, FAMILIES } from '../../src/core/error-codes.ts';
import { code, page, table } from './markdown.ts';

const FAMILY_WORDS: Record<keyof typeof FAMILIES, string> = {
  internal: 'a bug in quorate',
  config: 'the command line or cluster.yaml is wrong',
  precondition: 'a precondition is not met',
  connect: 'a machine or an API server is unreachable',
  command: 'a command on this host or on a machine failed',
  etcd: 'etcd is unhealthy, or its quorum is lost or at risk',
  kube: 'the Kubernetes API refused something, a condition was not met, or `quorate health` or `quorate assess` found a problem',
  'drill-failed': 'a drill or a rehearsal failed',
  'drill-unknown': 'a drill is inconclusive',
  artifact: 'components or a backup are missing or damaged',
  machine: 'a local machine could not be created, started or stopped',
  incomplete:
    'done, except on unreachable machines; run the same command again when they are back. For `quorate assess`: something could not be checked',
  'would-change':
    'for `quorate plan --exit-code`: the plan has steps, or the cluster has manual changes that `up` keeps',
  aborted: 'stopped by Ctrl-C, by `--timeout`, or because you answered no',
};

/** Exit codes and error codes. */
export function renderErrorsPage(): string {
  const families = Object.entries(FAMILIES).map(([family, exitCode]) => [
    String(exitCode),
    family,
    FAMILY_WORDS[family as keyof typeof FAMILIES],
  ]);
  const errors = Object.entries(ERRORS)
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, { family, meaning, hint }]) => [code(name), String(FAMILIES[family]), meaning, hint]);
  return page(
    'Errors',
    'Every error has a code, a cause and a next step. Scripts can rely on the exit code and, with `-o json`, on `error.code`. Messages may change.',
    [
      '## Exit codes',
      '0 is success. Every other exit code stands for a family of errors.',
      table(['exit code', 'family', 'meaning'], families),
      '## Error codes',
      table(['code', 'exit code', 'meaning', 'what to do'], errors),
    ],
  );
}
