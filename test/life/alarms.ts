import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { CLUSTER_FILE, quorate } from '../support/cli.ts';

/** What `diagnose` holds against a cluster that works: findings, failed checks, and complaints of controllers. */
export async function alarms(): Promise<readonly string[]> {
  const { stdout, stderr, exitCode } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
  if (stdout.trim() === '') return [stderr];
  const { situations, problems, notes = [] } = JSON.parse(stdout) as Diagnosis;
  const found = [
    ...situations.map(({ title, found }) => `${title}: ${found.join('; ')}`),
    ...problems.map(({ title, detail }) => `${title}: ${detail}`),
    ...notes.flatMap(({ id, text }) => (id === 'workload-blocked' ? text : [])),
  ];
  return found.length === 0 && exitCode !== 0 ? [`exit code ${exitCode}`] : found;
}
