// What a kubeadm host had before its upgrade. It stays on the host until that is healthy, so any run can roll back.
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { Layout } from '../../../node/facts/layout.ts';
import { KUBEADM_STATE_DIR, MANIFESTS_DIR, UPGRADING_PATH } from '../../../node/paths.ts';
import { deleteCommand } from '../../../node/scripts/delete.ts';
import { runScript, scriptArgv } from '../../../node/scripts/script.ts';
import { KUBERNETES_DIR } from '../../../pki/names.ts';
import { installCommand, installWithApt } from '../apt.ts';
import { STATIC_PODS } from '../differences.ts';
import { KUBELET_CONFIG_PATH, KUBELET_DIR, runWithFiles, type TextFile, writeFiles } from '../host.ts';
import { outdatedSources, programsOf } from '../upgrade-software.ts';
import archiveFilesScript from './archive-files.sh';
import restoreScript from './restore-node.sh';

const ARCHIVE = `${KUBEADM_STATE_DIR}/former.tar`;

export interface FormerState {
  /** Versions. */
  readonly kubelet?: string;
  readonly apiServer?: string;
  readonly etcd?: string;
  /** The new version, for a run that resumes while etcd is down. */
  readonly to?: string;
  /** As NAME=VERSION. */
  readonly packages: readonly string[];
  readonly held: readonly string[];
  readonly sources: readonly TextFile[];
  /** In kube-system, if kubeadm changes them together with this machine. */
  readonly configMaps?: readonly { readonly name: string; readonly data: Readonly<Record<string, string>> }[];
}

export async function readFormerState(ctx: Context, host: Machine): Promise<FormerState | undefined> {
  const content = await host.readFile(ctx, UPGRADING_PATH);
  return content && (JSON.parse(Buffer.from(content).toString()) as FormerState);
}

/** `version`: the new one. */
export async function saveFormerState(
  ctx: Context,
  host: Machine,
  layout: Layout,
  versions: Pick<FormerState, 'kubelet' | 'apiServer' | 'etcd' | 'configMaps'>,
  version: string,
): Promise<FormerState> {
  const programs = programsOf(layout);
  const packages = programs.flatMap((program) => program.package ?? []);
  const state = {
    ...versions,
    to: version,
    packages: packages.map((one) => `${one.name}=${one.version}`),
    held: packages.flatMap(({ name, isHeld }) => (isHeld ? name : [])),
    sources: await outdatedSources(ctx, host, layout, version),
  };
  const paths = [
    ...STATIC_PODS.map((pod) => `${MANIFESTS_DIR}/${pod}.yaml`),
    KUBELET_CONFIG_PATH,
    `${KUBELET_DIR}/kubeadm-flags.env`,
    ...programs.map(({ path }) => path),
  ];
  await runScript(ctx, host, archiveFilesScript, [ARCHIVE, ...paths], { timeoutMs: 300_000 });
  await host.writeFiles(ctx, [{ path: UPGRADING_PATH, content: JSON.stringify(state), mode: 0o600 }]);
  return state;
}

/** Certificates that kubeadm has renewed stay. Throws COMMAND_FAILED. */
export async function restoreFormerState(
  ctx: Context,
  host: Machine,
  { packages, held, sources }: FormerState,
): Promise<void> {
  await writeFiles(ctx, host, sources);
  try {
    if (packages.length > 0) await installWithApt(ctx, host, packages, held);
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED')) throw error;
    const text = `${host.name} gets its former programs without their packages (${firstLine(messageOf(error))})`;
    ctx.emit('warning', {
      text: `${text}; to correct dpkg's list: ${installCommand(packages, held)}`,
      isLeftUndone: true,
    });
  }
  await runWithFiles(ctx, host, 'the rollback', scriptArgv(restoreScript, [ARCHIVE]), []);
}

export async function discardFormerState(ctx: Context, host: Machine): Promise<void> {
  // kubeadm leaves an unencrypted copy of etcd's data. Those from before this upgrade are the owner's.
  const find = [
    'find',
    `${KUBERNETES_DIR}/tmp`,
    '-maxdepth',
    '1',
    '-name',
    'kubeadm-backup-etcd-*',
    '-newer',
    UPGRADING_PATH,
  ];
  const copies = (await host.exec(ctx, find, { allowFailure: true })).stdout.split('\n').filter(Boolean);
  // The mark outlasts the copies, so that a later run finds them, and never the archive that it promises.
  await host.exec(ctx, deleteCommand(...copies, UPGRADING_PATH, KUBEADM_STATE_DIR));
}
