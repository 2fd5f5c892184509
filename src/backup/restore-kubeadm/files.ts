// Puts a machine's files back.
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { type SavedFile, type SavedMachine, savedFile } from '../../backup-archive/machine-files.ts';
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { kubeletCertificatePath } from '../../node/kubeadm-pki.ts';
import { runScript } from '../../node/scripts/script.ts';
import script from './restore-files.sh';

/**
 * parent: created if missing. directory: also gets its mode and owner. replace: always written. add: written if
 * missing. offer: like add; a file that differs gets the backup's beside it, as FILE.from-backup.
 */
export type FileAction = 'parent' | 'directory' | 'replace' | 'add' | 'offer';

/** A manifest starts its pod, so manifests come last, and etcd's before the others. */
export type FileStage = 'base' | 'etcd' | 'pods';

const PACKAGED = /^\/(lib|lib64|bin|sbin|usr\/(?!local\/))/;
/** The host's own settings must fit its runtime and kernel. */
const HOST_SETTINGS = /^\/etc\/(containerd\/|crio\/|crictl\.yaml$|sysctl\.conf$|modules$)/;
/** A running machine has newer ones: pod networks write tokens into theirs. */
const KEPT = /^\/etc\/(cni|sysctl\.d|modules-load\.d|quorate)\//;

export function actionOf(machine: SavedMachine, { path, type }: SavedFile): FileAction {
  if (type === 'directory') return PACKAGED.test(path) || path.lastIndexOf('/') === 0 ? 'parent' : 'directory';
  if (HOST_SETTINGS.test(path) && type === 'file') return 'offer';
  // The kubelet rotates its certificates.
  const kubeletDir = savedFile(machine, kubeletCertificatePath(machine.layout, 'client').replace(/\/[^/]*$/, ''))?.path;
  const isRotated = kubeletDir !== undefined && path.startsWith(`${kubeletDir}/kubelet`);
  // A link to a directory, such as /lib or /var/lib/etcd, may be a directory on this host.
  const isLinkedDirectory = type === 'symlink' && savedFile(machine, path)?.type === 'directory';
  return isRotated || isLinkedDirectory || PACKAGED.test(path) || KEPT.test(path) ? 'add' : 'replace';
}

export function stageOf(machine: SavedMachine, { path, type }: SavedFile): FileStage {
  const { manifestsDir, components } = machine.layout;
  const directory = savedFile(machine, manifestsDir)?.path;
  if (type === 'directory' || path.slice(0, path.lastIndexOf('/')) !== directory) return 'base';
  return components.etcd?.manifest === manifestsDir + path.slice(directory.length) ? 'etcd' : 'pods';
}

export function filesOfStage(machine: SavedMachine, stage: FileStage): readonly SavedFile[] {
  return [...machine.files.values()].filter((file) => stageOf(machine, file) === stage);
}

/** What restore-files.sh reads. */
export function packStage(machine: SavedMachine, stage: FileStage): Promise<Buffer> {
  const files = filesOfStage(machine, stage);
  const tar = pack();
  tar.entry({ name: 'plan' }, files.map((file) => `${actionOf(machine, file)} ${file.path}\n`).join(''));
  for (const [index, { type, mode, owner, target, content }] of files.entries()) {
    tar.entry({ name: String(index + 1), type, mode, ...owner, linkname: target }, content);
  }
  tar.finalize();
  return buffer(tar as AsyncIterable<Uint8Array>);
}

/** Replaced files are kept below `savedDir`. */
export async function putFiles(
  ctx: Context,
  remote: Machine,
  machine: SavedMachine,
  stage: FileStage,
  savedDir: string,
): Promise<void> {
  const options = { stdin: await packStage(machine, stage), timeoutMs: 300_000 };
  const { stdout } = await runScript(ctx, remote, script, [savedDir], options);
  for (const [, path] of stdout.matchAll(/^offer (.*)\.from-backup$/gm)) {
    ctx.emit('warning', {
      text: `${machine.name} keeps its own ${path}; the backup's differs, and is ${path}.from-backup`,
      isLeftUndone: true,
    });
  }
}
