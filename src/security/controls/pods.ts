// Controls 5.2: what Pod Security lets into your namespaces, and what runs there already.
import type { V1Container } from '../../cluster/kube/api-types.ts';
import { count } from '../../core/terminal/format.ts';
import { type ClusterControl, type ClusterFacts, firstNames, toFinding } from '../control.ts';
import { type Pod, userNamespaces, userPods } from '../objects.ts';
import { type ControlHeader, fieldOf } from './flags.ts';

const LEVELS = ['privileged', 'baseline', 'restricted'] as const;
type Level = (typeof LEVELS)[number];

const ENFORCE = 'pod-security.kubernetes.io/enforce';
const ADMISSION = ['kube-apiserver', 'admission-control-config-file'] as const;

interface Defaults {
  readonly level: string;
  readonly exempt: readonly string[];
}

/** An API server's Pod Security defaults, which apply to unlabelled namespaces. */
function defaultsOf(configuration: unknown): Defaults {
  const plugins = (fieldOf(configuration, 'plugins') ?? []) as readonly object[];
  const own = plugins.find((plugin) => fieldOf(plugin, 'name') === 'PodSecurity');
  return {
    level: String(fieldOf(own, 'configuration.defaults.enforce') ?? 'privileged'),
    exempt: (fieldOf(own, 'configuration.exemptions.namespaces') ?? []) as readonly string[],
  };
}

const rankOf = (level: string) => Math.max(0, LEVELS.indexOf(level as Level));

/** User namespaces in which at least one API server admits pods that violate `level`. */
function openNamespaces({ spec, machines, objects }: ClusterFacts, level: Level): readonly string[] {
  const servers = machines.flatMap(({ programs }) => programs['kube-apiserver'] ?? []);
  const defaults = servers.map(({ files }) => defaultsOf(files['admission-control-config-file']?.content));
  // If no API server could be inspected, assume that nothing is enforced.
  const known = defaults.length === 0 ? [defaultsOf(undefined)] : defaults;
  return userNamespaces(spec, objects).flatMap(({ metadata }) => {
    const { name = '', labels } = metadata ?? {};
    const isOpen = known.some(
      (each) => each.exempt.includes(name) || rankOf(labels?.[ENFORCE] ?? each.level) < rankOf(level),
    );
    return isOpen ? [name] : [];
  });
}

const labelling = (namespaces: readonly string[], level: Level) =>
  `quorate kubectl label namespace ${namespaces.join(' ')} ${ENFORCE}=${level} --overwrite`;

function containersOf({ spec }: Pod): readonly V1Container[] {
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
}

interface PodRule {
  /** The lowest level that refuses such pods. */
  readonly level: Exclude<Level, 'privileged'>;
  readonly breaks: (pod: Pod) => boolean;
}

function podControl([cis, id, title]: ControlHeader, { level, breaks }: PodRule): ClusterControl {
  return {
    id,
    cis,
    title,
    owner: 'you',
    expects: `Pod Security level ${level} in your namespaces`,
    fix: labelling(['NAMESPACE'], level),
    reads: ADMISSION,
    check: (cluster) => {
      const open = openNamespaces(cluster, level);
      if (open.length === 0) return toFinding(true, `all of your namespaces enforce ${level}`);
      const pods = userPods(cluster.spec, cluster.objects)
        .filter(breaks)
        .map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`);
      const use =
        pods.length === 0
          ? 'no pod would be refused'
          : `${count(pods.length, 'pod')} would be refused: ${firstNames(pods)}`;
      return toFinding(false, `not enforced in ${firstNames(open)}; ${use}`, labelling(open, level));
    },
  };
}

/** A rule that every container has to meet. */
const anyContainer = (breaks: (container: V1Container, pod: Pod) => boolean) => (pod: Pod) =>
  containersOf(pod).some((container) => breaks(container, pod));

/** Restricted pods drop all capabilities, NET_RAW among them. */
const keepsCapabilities = ({ securityContext }: V1Container) =>
  !(securityContext?.capabilities?.drop ?? []).includes('ALL');

const policyInForce: ClusterControl = {
  id: 'pod-policies',
  cis: '5.2.1',
  title: 'Your namespaces enforce a pod security policy',
  owner: 'you',
  expects: 'Pod Security level baseline or restricted in your namespaces, or another policy engine',
  fix: labelling(['NAMESPACE'], 'baseline'),
  reads: ADMISSION,
  check: (cluster) => {
    const open = openNamespaces(cluster, 'baseline');
    const found = open.length === 0 ? 'all of your namespaces' : `no policy in ${firstNames(open)}`;
    return toFinding(open.length === 0, found, labelling(open, 'baseline'));
  },
};

export const POD_CONTROLS: readonly ClusterControl[] = [
  policyInForce,
  podControl(['5.2.2', 'privileged-containers', 'No privileged containers'], {
    level: 'baseline',
    breaks: anyContainer(({ securityContext }) => securityContext?.privileged === true),
  }),
  podControl(['5.2.3', 'host-processes', 'No pod shares the host PID namespace'], {
    level: 'baseline',
    breaks: ({ spec }) => spec?.hostPID === true,
  }),
  podControl(['5.2.4', 'host-ipc', 'No pod shares the host IPC namespace'], {
    level: 'baseline',
    breaks: ({ spec }) => spec?.hostIPC === true,
  }),
  podControl(['5.2.5', 'host-network', 'No pod uses the host network'], {
    level: 'baseline',
    breaks: ({ spec }) => spec?.hostNetwork === true,
  }),
  podControl(['5.2.6', 'privilege-escalation', 'No container allows privilege escalation'], {
    level: 'restricted',
    breaks: anyContainer(({ securityContext }) => securityContext?.allowPrivilegeEscalation !== false),
  }),
  podControl(['5.2.7', 'root-containers', 'No container runs as root'], {
    level: 'restricted',
    breaks: anyContainer(
      ({ securityContext }, { spec }) =>
        (securityContext?.runAsNonRoot ?? spec?.securityContext?.runAsNonRoot) !== true,
    ),
  }),
  podControl(['5.2.8', 'raw-packets', 'No container has the NET_RAW capability'], {
    level: 'restricted',
    breaks: anyContainer(
      (container) =>
        keepsCapabilities(container) && !(container.securityContext?.capabilities?.drop ?? []).includes('NET_RAW'),
    ),
  }),
  podControl(['5.2.9', 'capabilities', 'Containers have no capabilities'], {
    level: 'restricted',
    breaks: anyContainer(keepsCapabilities),
  }),
  podControl(['5.2.10', 'windows-host-process', 'No Windows HostProcess containers'], {
    level: 'baseline',
    breaks: ({ spec }) => spec?.securityContext?.windowsOptions?.hostProcess === true,
  }),
  podControl(['5.2.11', 'host-paths', 'No pod mounts a hostPath volume'], {
    level: 'baseline',
    breaks: ({ spec }) => spec?.volumes?.some(({ hostPath }) => hostPath !== undefined) === true,
  }),
  podControl(['5.2.12', 'host-ports', 'No pod uses a hostPort'], {
    level: 'baseline',
    breaks: anyContainer(({ ports }) => ports?.some(({ hostPort }) => (hostPort ?? 0) > 0) === true),
  }),
];
