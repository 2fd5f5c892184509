// kubeadm, and quorate's scripts for its hosts. Like the real one, it fails without the API.
import * as paths from '../../../src/node/paths.ts';
import type { FakeAnswer } from '../fake-machines/fake-machine.ts';
import { type Host, manifestPath, STATIC_PODS } from './host.ts';
import type { Call, Program } from './programs.ts';
import { restoreState, saveState } from './rollback.ts';

const COMPONENTS = STATIC_PODS.slice(1);
const NO_API: FakeAnswer = { exitCode: 1, stderr: 'error: unable to fetch the kubeadm-config ConfigMap\n' };

const withVersion = (manifest = '', version = ''): string =>
  manifest.replace(/(image: \S+\/kube-\S+:)\S+/g, `$1${version}`);
const printed = (path: string, content = ''): string => `600\t${path}\t${Buffer.from(content).toString('base64')}\n`;

/** Has a line for each `kubeadm upgrade`, with the versions of that kubeadm and of the kubelet that it found. */
export const UPGRADES_LOG = '/var/log/kubeadm-upgrades';

function upgrade({
  cluster,
  host,
  args: [kubeadm = '', , verb, version = '', ...flags],
}: Call): FakeAnswer | undefined {
  if (!cluster.hasApi) return NO_API;
  const line = `kubeadm ${host.read(kubeadm)}, kubelet ${host.read('/usr/local/bin/kubelet')}\n`;
  host.write(UPGRADES_LOG, (host.read(UPGRADES_LOG) ?? '') + line);
  if (verb !== 'apply') return undefined;
  for (const path of COMPONENTS.map(manifestPath)) host.write(path, withVersion(host.read(path), version));
  if (flags.some((flag) => flag.includes('upload-config'))) return undefined;
  const { data } = cluster.objects.get('ConfigMap', 'kubeadm-config') ?? {};
  data.ClusterConfiguration = data.ClusterConfiguration.replace(/(kubernetesVersion: ).*/, `$1${version}`);
  return undefined;
}

/** Each phase writes what the host had when the cluster was built. */
function join({ cluster, host, args }: Call): FakeAnswer | undefined {
  if (!cluster.hasApi) return NO_API;
  const skipped = args.at(-1)?.split(/[=,]/) ?? [];
  const write = (pattern: RegExp) => {
    for (const [path, { content, mode }] of cluster.filesAtStart(host))
      if (pattern.test(path)) host.write(path, content, mode);
  };
  if (!skipped.includes('control-plane-prepare/certs')) write(/^\/etc\/kubernetes\/(pki\/|(?!kubelet)[\w-]+\.conf)/);
  if (!skipped.includes('control-plane-prepare/control-plane')) write(/^\/etc\/kubernetes\/manifests\/kube-/);
  if (!skipped.includes('kubelet-wait-bootstrap'))
    write(/^\/etc\/kubernetes\/(kubelet\.conf|pki\/ca\.crt)|^\/var\/lib\/kubelet\//);
  if (!skipped.includes('kubelet-start')) for (const verb of ['enable', 'restart']) host.systemctl(verb, 'kubelet');
  if (!skipped.includes('etcd-join')) {
    write(/^\/etc\/kubernetes\/manifests\/etcd/);
    cluster.etcd.add(host);
  }
  return undefined;
}

function reset(host: Host): void {
  host.systemctl('stop', 'kubelet');
  host.state.processes = {};
  host.remove('/etc/kubernetes', '/var/lib/kubelet', paths.ETCD_DATA_DIR, '/etc/quorate');
}

/** It would write the manifests that run, at its own version. */
function render(host: Host, kubeadm = ''): string {
  const manifests = STATIC_PODS.filter((pod) => host.files.has(manifestPath(pod)));
  const pods = manifests.map((pod) =>
    printed(`${pod}.yaml`, withVersion(host.read(manifestPath(pod)), host.read(kubeadm))),
  );
  return [...pods, printed('config.yaml', host.read('/var/lib/kubelet/config.yaml'))].join('');
}

export const KUBEADM_PROGRAMS: Readonly<Record<string, Program>> = {
  'with-files': (call) => {
    const [first, , , name, operand] = call.args;
    if (first === 'sh' && name === 'render') return render(call.host, operand);
    if (first === 'sh')
      return name === 'reset-node' ? reset(call.host) : restoreState(call.host, paths.KUBEADM_STATE_DIR);
    const args = call.args.slice(2);
    if (args[1] === 'upgrade') return upgrade({ ...call, args });
    return args[1] === 'join' ? join({ ...call, args }) : undefined;
  },
  'read-files': ({ host, args }) =>
    host
      .find(...args)
      .map((path) => printed(path, host.read(path)))
      .join(''),
  'run-in-shell': ({ host, args: [path = ''] }) => host.read(path) ?? { exitCode: 127 },
  'replace-binary': ({ host, args: [from = '', to = ''] }) =>
    host.files.has(from) ? host.write(to, host.read(from) ?? '') : '',
  'archive-files': ({ host }) => saveState(host, paths.KUBEADM_STATE_DIR),
  'mark-joining': ({ host }) => host.write(paths.JOINING_PATH, ''),
  getent: ({ args }) => `${args.at(-1)} STREAM\n`,
  'renew-now': ({ host }) => {
    for (const program of ['kube-controller-manager', 'kube-scheduler']) host.kill(program);
  },
  'restore-files': ({ cluster, host, stdin }) => {
    const plan = Buffer.from(stdin).toString('latin1');
    for (const [path, { content, mode }] of cluster.filesAtStart(host))
      if (plan.includes(` ${path}\n`)) host.write(path, content, mode);
  },
};
