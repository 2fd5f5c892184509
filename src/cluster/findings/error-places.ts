// Finds the place (advice/remedies.ts) that an error message points to, from its paths and system errors. Pure.
// Example: "open /var/lib/containerd/x: no such file" points to node-state, which the repair of a node discards.
import { createHash } from 'node:crypto';
import { damagedBinaries, type MachineFacts } from '../../node/facts/facts.ts';
import type { Place } from '../advice/remedies.ts';
import { isHostError, isNetworkError } from '../view/evidence.ts';
import { alteredFiles } from './machine.ts';

export interface PlacedError {
  readonly place: Place;
  /** Reads after "the error is about". */
  readonly about: string;
}

const EMPTY_SHA256 = createHash('sha256').digest('hex');
/** Errors that a flag, a certificate or a limit causes. Neither a reboot nor a repair changes those. */
const OF_SETTINGS =
  /unknown flag|failed to parse kubelet flag|invalid (configuration|argument \S+ for)|x509:|forbidden|Unauthorized|OOMKilled|proxyconnect|swap on/i;
/** The path in Go's os.PathError (`open /etc/x: …`), and in errors that quote a file (`file "/etc/x"`). */
const PATH =
  /\b(?:open|l?stat|statfs|mkdir|read|write|readlink|symlink|chmod|chown|rename|remove|fork\/exec|file|directory|path)[ :=]+\\?"?(\/[\w./@+-]*\w)/g;
const RUNTIME_STATE = /^\/(var\/lib\/(containerd|cni)|(var\/)?run\/(containerd|netns|secrets|cni-ipam-state))(\/|$)/;
/** `machine reboot --repair` empties the kubelet's directory except for these, so it does not help if they are bad. */
const KEPT_BY_REPAIR = /^\/(config\.yaml|kubeadm-flags\.env|pki|plugins|seccomp)(\/|$)/;

/** True for a binary that is empty, or has no execute bit. One that only has another checksum may still work. */
export function isUnrunnable({ files }: MachineFacts, path: string): boolean {
  const file = files[path];
  return file !== undefined && ((file.mode & 0o111) === 0 || file.sha256 === EMPTY_SHA256);
}

/** Examples: a manifest that was edited is in managed-settings, /run/x in kernel, and /etc/resolv.conf in host. */
export function placeOfPath(facts: MachineFacts, path: string): Place {
  const { binaries, layout } = facts;
  const isChanged = damagedBinaries(facts).includes(path) || alteredFiles(facts, [path]).length > 0;
  if (isChanged || (path in binaries && isUnrunnable(facts, path))) return 'managed-settings';
  if (path in binaries) return 'programs';
  const kubeletDir = layout.node?.rootDir ?? '/var/lib/kubelet';
  if (path.startsWith(`${kubeletDir}/`))
    return KEPT_BY_REPAIR.test(path.slice(kubeletDir.length)) ? 'host' : 'node-state';
  if (RUNTIME_STATE.test(path)) return 'node-state';
  return /^\/((var\/)?run\/(?!systemd\/resolve)|sys\/fs\/cgroup|dev\/(null|shm))/.test(path) ? 'kernel' : 'host';
}

/** Undefined if the error names no setting, path, resource or connection. Example: "context canceled". */
export function placeOfError(facts: MachineFacts, error: string): PlacedError | undefined {
  if (OF_SETTINGS.test(error)) return { place: 'host', about: 'a setting or a certificate' };
  // Go wraps errors, so the last path is closest to the cause.
  const path = [...error.matchAll(PATH)].at(-1)?.[1];
  const place = path === undefined ? undefined : placeOfPath(facts, path);
  if (isHostError(error) && place !== 'managed-settings')
    return { place: 'host', about: path ?? 'a resource of the host' };
  if (path !== undefined && place !== undefined) return { place, about: path };
  return isNetworkError(error) && /https:|\btcp\b/.test(error)
    ? { place: 'network', about: 'a connection' }
    : undefined;
}
