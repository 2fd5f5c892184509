// What the controls of `quorate security check` would see of a machine with the files that quorate renders for it.
import { posix } from 'node:path';
import { parse } from 'yaml';
import { type Program, type ProgramName, parseFlags, type SecurityFacts } from '../../src/security/machine.ts';

export interface PlainFile {
  readonly path: string;
  readonly mode: number;
  readonly content: string;
}

/** `objects`: what is applied to the API, for kube-proxy. */
export function renderedMachine(name: string, files: readonly PlainFile[], objects: readonly object[]): SecurityFacts {
  const textOf = (path: string) => files.find((file) => file.path === path)?.content;
  const pods = files
    .filter(({ path }) => path.startsWith('/etc/kubernetes/manifests/'))
    .map(({ content }) => programOf(parse(content).spec.containers[0].command, textOf));
  return {
    name,
    hostname: name,
    files: files.map(({ path, mode }) => ({ path, mode, owner: 'root:root' })),
    programs: Object.fromEntries([...pods, ...kubeletOf(textOf), ...kubeProxyOf(objects)]),
    caDigests: {},
    providers: [],
  };
}

const CONFIG_FLAGS = ['config', 'audit-policy-file', 'authentication-config', 'admission-control-config-file'];

function programOf(
  [program = '', ...words]: readonly string[],
  textOf: (path: string) => string | undefined,
): [ProgramName, Program] {
  const flags = parseFlags(words);
  const configs = CONFIG_FLAGS.flatMap((flag) => {
    const text = textOf(flags[flag]?.at(-1) ?? '');
    return text === undefined ? [] : [[flag, { content: parse(text), isStale: false }]];
  });
  return [posix.basename(program) as ProgramName, { flags, files: Object.fromEntries(configs) }];
}

/** Its flags are in a file for systemd: KUBELET_KUBEADM_ARGS="…". */
function kubeletOf(textOf: (path: string) => string | undefined): [ProgramName, Program][] {
  const config = '/var/lib/kubelet/config.yaml';
  if (textOf(config) === undefined) return [];
  const words = /"(.*)"/.exec(textOf('/var/lib/kubelet/kubeadm-flags.env') ?? '')?.[1]?.split(' ') ?? [];
  return [programOf(['kubelet', `--config=${config}`, ...words], textOf)];
}

interface ConfigMap {
  readonly kind?: string;
  readonly metadata?: { readonly name?: string };
  readonly data?: Readonly<Record<string, string>>;
}

function kubeProxyOf(objects: readonly ConfigMap[]): [ProgramName, Program][] {
  const map = objects.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata?.name === 'kube-proxy');
  const text = map?.data?.['config.conf'];
  return text === undefined ? [] : [programOf(['kube-proxy', '--config=config.conf'], () => text)];
}
