// What explains most failures of a step.
import { silentContext } from '../../src/core/context.ts';
import { messageOf } from '../../src/core/errors.ts';
import { CONTROL_PLANES } from '../support/cli.ts';
import { rack } from '../support/hosts/site.ts';
import { kubectl } from '../support/kubectl.ts';
import { print } from './step.ts';

const LATEST_WARNINGS = 25;

export async function printPods(): Promise<void> {
  const read = (...args: readonly string[]): Promise<string> =>
    kubectl(['get', '-A', '--request-timeout=10s', ...args]).catch(messageOf);
  const [objects, warnings] = await Promise.all([
    read('nodes,pods,volumeattachments', '-o', 'wide'),
    read('events', '--field-selector=type=Warning', '--sort-by=.lastTimestamp'),
  ]);
  for (const line of [...objects.split('\n'), ...warnings.split('\n').slice(-LATEST_WARNINGS)])
    print(`  ${line.replace(/ {2,}/g, '  ')}`);
}

/** When and why each HAProxy gave up an API server. */
export async function printBalancerLogs(sinceMs: number): Promise<void> {
  const argv = [
    'journalctl',
    '--unit=haproxy',
    '--utc',
    '-o',
    'short-precise',
    `--since=@${Math.floor(sinceMs / 1000)}`,
  ];
  for (const name of CONTROL_PLANES) {
    const { stdout, stderr } = await rack.console(name).exec(silentContext(), argv, { allowFailure: true });
    const lines = stdout.split('\n').filter((line) => line.includes('is DOWN'));
    for (const line of [...lines, stderr].filter(Boolean)) print(`  ${line}`);
  }
}
