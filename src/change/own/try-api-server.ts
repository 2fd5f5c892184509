// Validates new API server settings with a trial run of kube-apiserver, before the machine changes.
import { parse } from 'yaml';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { filesOf } from '../../node/component.ts';
import { staticPods } from '../../node/control-plane/static-pods.ts';
import { API_SERVER_MANIFEST, APISERVER_CONFIG_DIR } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import type { MachineChange } from './machine-change.ts';
import script from './try-api-server.sh';

const TRIAL_DIR = '/run/quorate/trial';
const NO_ETCD = `${TRIAL_DIR}/no-etcd`;
/** The trial listens on its own loopback, writes no log, and finds no etcd. */
const REPLACED: Readonly<Record<string, string>> = {
  '--audit-log-path': '-',
  '--bind-address': '127.0.0.1',
  '--etcd-cafile': NO_ETCD,
  '--etcd-servers': `unix://${NO_ETCD}`,
};

interface Manifest {
  readonly spec: {
    readonly containers: readonly {
      readonly command: readonly string[];
      readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
    }[];
    readonly volumes: readonly { readonly name: string; readonly hostPath: { readonly path: string } }[];
  };
}

/** Throws CONFIG_REJECTED with kube-apiserver's message. Skipped unless cluster.yaml customizes the API server. */
export async function validateApiServerConfig(
  ctx: Context,
  remote: Machine,
  input: FileGroupInput,
  { parts }: MachineChange,
): Promise<void> {
  const { apiServer, featureGates, kubernetesVersion } = input.spec;
  const changed = parts.flatMap(({ work }) => work.changed);
  const isConcerned = changed.some(({ path }) => path === API_SERVER_MANIFEST || isConfig(path));
  if (!isConcerned || (apiServer === undefined && featureGates === undefined)) return;
  const files = filesOf(staticPods, input);
  const configs = files.filter(({ path }) => isConfig(path));
  await remote.writeFiles(
    ctx,
    configs.map(({ path, content, mode }) => ({ path: `${TRIAL_DIR}${path}`, content, mode })),
  );
  const manifest = files.find(({ path }) => path === API_SERVER_MANIFEST);
  const flags = trialFlags(parse(String(manifest?.content)) as Manifest, new Set(configs.map(({ path }) => path)));
  const args = [kubernetesVersion, TRIAL_DIR, ...flags];
  const { stdout } = await runScript(ctx, remote, script, args, { allowFailure: true, timeoutMs: 60_000 });
  if (stdout.trim() === '' || stdout.includes(NO_ETCD)) return;
  const message = `kube-apiserver rejects the new settings, so ${remote.name} was not changed:\n${parseFailureReason(stdout)}`;
  throw new QuorateError('CONFIG_REJECTED', message, { data: { machine: remote.name } });
}

function isConfig(path: string): boolean {
  return path.startsWith(`${APISERVER_CONFIG_DIR}/`);
}

/** The manifest's flags, with container paths mapped to host paths. */
function trialFlags({ spec }: Manifest, tried: ReadonlySet<string>): readonly string[] {
  const [container] = spec.containers;
  const mounts = (container?.volumeMounts ?? []).map(({ name, mountPath }) => ({
    mountPath,
    hostPath: spec.volumes.find((volume) => volume.name === name)?.hostPath.path ?? mountPath,
  }));
  const outside = (path: string) => {
    if (tried.has(path)) return `${TRIAL_DIR}${path}`;
    const mount = mounts.find(({ mountPath }) => path === mountPath || path.startsWith(`${mountPath}/`));
    return mount === undefined ? path : `${mount.hostPath}${path.slice(mount.mountPath.length)}`;
  };
  return (container?.command ?? []).slice(1).map((flag) => {
    const [, name = '', value = ''] = /^([^=]+)=(.*)$/s.exec(flag) ?? [];
    return `${name}=${REPLACED[name] ?? (value.startsWith('/') ? outside(value) : value)}`;
  });
}

/** Extracts the reason from `"command failed" err="--event-ttl must …"`, or from a multi-line `err=<`. */
export function parseFailureReason(log: string): string {
  const text = log.replace(/^.*?"(?:command failed|Failed to start ContainerManager)" err=/s, '').trim();
  if (text.startsWith('<')) {
    return text
      .slice(1)
      .replace(/\n >[\s\S]*$/, '')
      .replace(/^\t/gm, '')
      .trim();
  }
  const quoted = /^"(?:[^"\\]|\\.)*"/.exec(text)?.[0];
  return quoted === undefined ? text : (JSON.parse(quoted) as string);
}
