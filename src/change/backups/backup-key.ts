// Who can decrypt backups: the recipients in cluster.yaml, else those on the control planes, else this host's key.
import { ensureIdentity } from '../../backup-archive/keys.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { type RenderedFile, rootFile } from '../../node/file.ts';
import { encryptedIdentityPath, recipientsFile } from '../../node/jobs/backup.ts';
import { RECIPIENTS_PATH } from '../../node/paths.ts';
import { cipherNameOf } from '../../spec/settings/backup-ciphers.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

export function backupKeySteps(spec: ClusterSpec, observed: Observation): Step[] {
  const isListed = spec.etcd.snapshots.recipients.length > 0;
  const paths = isListed ? [encryptedIdentityPath(spec)] : [RECIPIENTS_PATH, encryptedIdentityPath(spec)];
  const sources = paths.map((path) => ({ path, holder: newestHolder(spec, observed, path) }));
  const targets = controlPlanes(spec).flatMap((machine) => {
    const files = clusterView(spec, observed).machine(machine.name).planningFacts?.files;
    if (files === undefined) return [];
    const lacks = sources.some(({ path, holder }) =>
      holder === undefined
        ? path === RECIPIENTS_PATH
        : files[path]?.sha256 !== observed.machines[holder]?.facts?.files[path]?.sha256,
    );
    return lacks ? [machine.name] : [];
  });
  if (targets.length === 0) return [];
  const isNew = !isListed && sources[0]?.holder === undefined;
  return [
    {
      id: 'sealing-key',
      lane: 'sealing-key',
      title: `write the backup encryption recipients to ${targets.join(', ')}`,
      why: isNew ? 'no control plane has a backup key yet' : 'the control planes differ',
      run: (ctx, tools) => shareKey(ctx, tools, spec, sources, targets),
    },
  ];
}

interface Source {
  readonly path: string;
  /** The control plane whose copy is authoritative. */
  readonly holder: string | undefined;
}

/** The newest file counts, because an earlier run may have written only some. */
function newestHolder(spec: ClusterSpec, observed: Observation, path: string): string | undefined {
  const written = controlPlanes(spec).flatMap(({ name }) => {
    const file = observed.machines[name]?.facts?.files[path];
    return file === undefined ? [] : [{ name, mtimeMs: file.mtimeMs }];
  });
  return written.sort((a, b) => b.mtimeMs - a.mtimeMs)[0]?.name;
}

async function shareKey(
  ctx: Context,
  tools: Toolbox,
  spec: ClusterSpec,
  sources: readonly Source[],
  targets: readonly string[],
): Promise<void> {
  const files: RenderedFile[] = [];
  for (const { path, holder } of sources) {
    const content = holder === undefined ? undefined : await tools.fleet.machine(holder).readFile(ctx, path);
    if (content !== undefined)
      files.push(path === RECIPIENTS_PATH ? recipientsFile(linesOf(content)) : rootFile(path, content));
    else if (path === RECIPIENTS_PATH) files.push(recipientsFile([await ownRecipient(ctx, spec)]));
  }
  for (const name of targets) await tools.fleet.machine(name).writeFiles(ctx, files);
}

function linesOf(content: Uint8Array): string[] {
  return Buffer.from(content).toString().split('\n').filter(Boolean);
}

/** Creates the key if there is none. `up` and `status` remind the owner to copy it. */
async function ownRecipient(ctx: Context, spec: ClusterSpec): Promise<string> {
  return (await ensureIdentity(spec.name, cipherNameOf(spec), ctx)).recipient;
}
