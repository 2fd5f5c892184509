import { mustRun } from '../cli.ts';

const READ = "curl -fsS http://127.0.0.1:2381/metrics | sed -n 's/^etcd_server_learner_promote_successes //p'";

/** A cluster ends up the same when a member votes from the start, so only etcd knows how it joined. */
export async function countPromotions(file: string, members: readonly string[]): Promise<number> {
  const read = (name: string) => mustRun(['machine', 'exec', '-f', file, name, '--', 'sh', '-c', READ]);
  const answers = await Promise.all(members.map(read));
  return answers.reduce((sum, { stdout }) => sum + Number.parseInt(stdout, 10), 0);
}
