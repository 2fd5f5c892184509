// Checks containerd after each start. Without CRI or its default runtime, a node stays Ready and starts no pod.
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { unitPath } from '../../node/component.ts';
import { defaultRuntimePrograms, isContainerdDropIn } from '../../node/containerd/containerd.ts';
import { runScript } from '../../node/scripts/script.ts';
import { hostFileChanges } from '../files/host/file-changes.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import script from './check-cri.sh';

const UNIT_DROP_INS = `${unitPath('containerd.service')}.d/`;
const HINT = 'correct or remove the drop-in or the setting; then: quorate up';

/** `start` starts or restarts containerd. Throws NODE_NOT_GOOD, which names the drop-ins. */
export async function startWithCri(
  ctx: Context,
  remote: Machine,
  input: FileGroupInput,
  start: () => Promise<unknown>,
): Promise<void> {
  const failure = await start().then(
    () => undefined,
    (error: unknown) => {
      if (hasCode(error, 'COMMAND_FAILED') && messageOf(error).includes('Job for containerd.service')) return error;
      throw error;
    },
  );
  const dropIns = suspects(input);
  const why = await criFault(ctx, remote, dropIns.length > 0 ? await runtimePrograms(ctx, remote) : []);
  if (why === undefined && failure !== undefined) throw failure;
  if (why === undefined) return;
  const text = `containerd on ${remote.name} fails${dropIns.length > 0 ? ` with ${dropIns.join(', ')}` : ''}: ${why}`;
  throw new QuorateError('NODE_NOT_GOOD', text, {
    data: { machine: remote.name, paths: dropIns },
    hint: dropIns.length > 0 ? HINT : `check the logs: quorate machine logs ${remote.name} --component containerd`,
  });
}

/** The drop-ins of containerd and of its unit that this run writes, or else all that stay. */
function suspects(input: FileGroupInput): readonly string[] {
  const isDropIn = (path: string) => isContainerdDropIn(path) || path.startsWith(UNIT_DROP_INS);
  const changes = hostFileChanges(input).filter(({ path }) => isDropIn(path));
  const written = changes.flatMap(({ path, wanted }) => (wanted ? path : []));
  const isDeleted = (path: string) =>
    input.facts.host?.originals[path] === 'absent' && changes.some((change) => change.path === path);
  if (written.length > 0) return written;
  return Object.keys(input.facts.files).filter((path) => isDropIn(path) && !isDeleted(path));
}

async function criFault(ctx: Context, remote: Machine, programs: readonly string[]): Promise<string | undefined> {
  const options = { allowFailure: true, timeoutMs: 90_000 };
  const { exitCode, stdout } = await runScript(ctx, remote, script, programs, options);
  return exitCode === 0 ? undefined : ctx.redactor.redact(stdout.trim()) || 'it did not list its plugins';
}

async function runtimePrograms(ctx: Context, remote: Machine): Promise<readonly string[]> {
  const argv = ['containerd', 'config', 'dump'];
  return defaultRuntimePrograms((await remote.exec(ctx, argv, { allowFailure: true, timeoutMs: 60_000 })).stdout);
}
