// Where an error says that its cause lies. It knows paths and the system's errors, not components. Pure.
import type { MachineFacts } from '../../node/facts.ts';
import { WRITTEN_DIR } from '../../node/paths.ts';
import { isOfTheHost, isOfThePath } from '../evidence.ts';
import type { Place } from '../remedies.ts';

export interface PlacedError {
  readonly place: Place;
  /** Reads after "the error is about". */
  readonly about: string;
}

const OF_SETTINGS =
  /unknown flag|failed to parse kubelet flag|invalid (configuration|argument \S+ for)|x509:|forbidden|Unauthorized|OOMKilled|proxyconnect|swap on/i;
/** Go's os.PathError, and errors that quote a file. */
const PATH =
  /\b(?:open|l?stat|statfs|mkdir|read|write|readlink|symlink|chmod|chown|rename|remove|fork\/exec|file|directory|path)[ :=]+\\?"?(\/[\w./@+-]*\w)/g;
const RUNTIME_STATE = /^\/(var\/lib\/(containerd|cni)|(var\/)?run\/(containerd|netns|secrets|cni-ipam-state))(\/|$)/;
/** The repair keeps these in the kubelet's directory. */
const KEPT_BY_REPAIR = /^\/(config\.yaml|kubeadm-flags\.env|pki|plugins|seccomp)(\/|$)/;

export function placeOfPath({ files, binaries, layout }: MachineFacts, path: string): Place {
  if (path in binaries) return 'programs';
  if (WRITTEN_DIR + path in files) return 'managed-settings';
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
  if (isOfTheHost(error) && place !== 'programs') return { place: 'host', about: path ?? 'a resource of the host' };
  // A file that is as quorate wrote it stays so after any repair.
  if (path !== undefined && place !== undefined)
    return { place: place === 'managed-settings' ? 'host' : place, about: path };
  return isOfThePath(error) && /https:|\btcp\b/.test(error) ? { place: 'network', about: 'a connection' } : undefined;
}
