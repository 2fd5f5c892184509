// Where an error says that its cause lies. It knows paths and the system's errors, not components. Pure.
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
const OF_SETTINGS =
  /unknown flag|failed to parse kubelet flag|invalid (configuration|argument \S+ for)|x509:|forbidden|Unauthorized|OOMKilled|proxyconnect|swap on/i;
/** Go's os.PathError, and errors that quote a file. */
const PATH =
  /\b(?:open|l?stat|statfs|mkdir|read|write|readlink|symlink|chmod|chown|rename|remove|fork\/exec|file|directory|path)[ :=]+\\?"?(\/[\w./@+-]*\w)/g;
const RUNTIME_STATE = /^\/(var\/lib\/(containerd|cni)|(var\/)?run\/(containerd|netns|secrets|cni-ipam-state))(\/|$)/;
/** The repair keeps these in the kubelet's directory. */
const KEPT_BY_REPAIR = /^\/(config\.yaml|kubeadm-flags\.env|pki|plugins|seccomp)(\/|$)/;

/** Without an execute bit, or empty. A program that was only replaced may work. */
export function isUnrunnable({ files }: MachineFacts, path: string): boolean {
  const file = files[path];
  return file !== undefined && ((file.mode & 0o111) === 0 || file.sha256 === EMPTY_SHA256);
}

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

/** Undefined if the error is no evidence. */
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
