// A control plane that kubeadm set up, as a directory tree, for the scripts that back it up and restore it.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { backup } from '../../../src/node/jobs/backup.ts';
import { machineFiles } from '../../../src/node/jobs/machine-files.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { filesOn, machineOf } from '../node/helpers.ts';

export function adoptedSpec(options: Parameters<typeof makeSpec>[0] = {}, ca = 'sha256:0'): ClusterSpec {
  const overrides = { adopted: { id: 'uid', ca, level: 'operate' }, loadBalancer: { type: 'external' } } as const;
  return makeSpec({ prefix: '10.0.0', driver: 'ssh', ...options, overrides: { ...overrides, ...options.overrides } });
}

/** etcd's keys are files in `store`. With the file `full` there, it refuses writes. */
const etcdctl = (store: string) => `#!/bin/sh
case "$*" in *--dial-timeout*) ! env | grep ^ETCDCTL_ >&2 || exit 1 ;; esac
while case $1 in --*) true ;; *) false ;; esac; do shift; done
file=${store}/$(printf %s "$2" | tr / _)
case "$1 $2" in
  'endpoint status') echo '[{"Status":{"version":"3.6.16","dbSize":1000}}]' ;;
  'endpoint hashkv') exit 1 ;;
  'snapshot save') echo "$ETCDCTL_ENDPOINTS $ETCDCTL_CERT" > ${store}/asked; cp ${store}/snapshot "$3" ;;
  'put '*) [ ! -e ${store}/full ] && cat > "$file" ;;
  'get /quorate'*) [ ! -e "$file" ] || { cat "$file"; echo; } ;;
  'del --prefix') rm -f ${store}/$(printf %s "$3" | tr / _)* ;;
  *) cat ${store}/fields ;;
esac
`;

export class KubeadmHost {
  readonly root: string;

  /** `store` plays the etcd that all hosts share. */
  constructor(directory: string, name: string, store: string, spec: ClusterSpec) {
    this.root = join(directory, name);
    const machine = machineOf(spec, name);
    for (const { path, content, mode } of filesOn(spec, machine, backup, machineFiles))
      this.put(path, `${content}`, mode);
    this.put('/etc/quorate/backup/recipients', readFileSync(join(store, 'recipients'), 'utf8'));
    mkdirSync(this.at('/run'), { recursive: true });
    const programs = {
      etcdctl: etcdctl(store),
      etcdutl: '#!/bin/sh\necho \'{"revision":12}\'\n',
      systemctl:
        '#!/bin/sh\ncase "$*" in is-enabled*haproxy | is-enabled*keepalived | is-enabled*nginx) ;; *) exit 1 ;; esac\n',
      kubeadm: '#!/bin/sh\necho v1.36.3\n',
      kubelet: '#!/bin/sh\necho Kubernetes v1.36.3\n',
    };
    for (const [program, text] of Object.entries(programs))
      this.put(`/usr/local/lib/quorate/bin/${program}`, text, 0o755);
    this.writeOwnersFiles(name, machine.address);
  }

  at(path: string): string {
    return this.root + path;
  }

  /** The text with the paths of a host moved below the tree, and without this host's processes and units. */
  moved(text: string): string {
    return text
      .replace(/(?<![\w/}$*])\/(etc|var\/lib|run|data|srv|usr\/local\/lib)(?=[/\s;"']|$)/g, `${this.root}/$1`)
      .replace('/proc/[0-9]*/comm', '/nonexistent')
      .replace('for place in /lib /usr/lib ', 'for place in ')
      .replace('|tmp|', '|');
  }

  put(path: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.at(path)), { recursive: true });
    writeFileSync(this.at(path), this.moved(text));
    chmodSync(this.at(path), mode);
  }

  run(script: string, ...args: readonly string[]) {
    return spawnSync(this.at(`/usr/local/lib/quorate/${script}`), args, { encoding: 'utf8' });
  }

  /** Type, mode, link target and content of everything below the paths. */
  listing(...paths: readonly string[]): string {
    const list = 'find "$@" -printf "%p %y %m %l\\n" | sort; find "$@" -type f -exec sha256sum {} + | sort';
    return execFileSync('sh', ['-c', list, 'list', ...paths.map((path) => this.at(path))], { encoding: 'utf8' });
  }

  private pod(name: string, flags: readonly string[]): void {
    const command = [name, ...flags.map((flag) => `--${flag}`)].map((word) => `    - ${word}\n`).join('');
    const container = `  containers:\n  - command:\n${command}    image: registry.example.test:5000/${name}:v1.35.9\n`;
    this.put(`/etc/kubernetes/manifests/${name}.yaml`, `metadata:\n  name: ${name}\nspec:\n${container}`, 0o600);
  }

  /** kubespray's link from pki to ssl, and files in places that only flags and other files name. */
  private writeOwnersFiles(name: string, address: string): void {
    const pki = '/etc/kubernetes/pki';
    const flags = '--kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml';
    this.put(
      '/etc/systemd/system/kubelet.service',
      `[Service]\nEnvironmentFile=-/etc/default/kubelet\nExecStart=/usr/local/lib/quorate/bin/kubelet ${flags}\n`,
    );
    this.put('/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--max-pods=50\n');
    this.put('/var/lib/kubelet/config.yaml', 'staticPodPath: /etc/kubernetes/manifests\n');
    this.put('/var/lib/kubelet/pki/kubelet-client-1.pem', `kubelet of ${name}`, 0o600);
    symlinkSync('kubelet-client-1.pem', this.at('/var/lib/kubelet/pki/kubelet-client-current.pem'));
    this.put('/etc/kubernetes/kubelet.conf', 'server: https://api.example.test:8443\n', 0o600);
    this.put('/etc/hosts', '127.0.0.1 localhost\n10.0.0.10 other api.example.test # the endpoint\n10.9.9.9 unused\n');
    for (const file of [
      'ca.crt',
      'apiserver.crt',
      'etcd/ca.crt',
      'etcd/healthcheck-client.crt',
      'etcd/healthcheck-client.key',
    ])
      this.put(`/etc/kubernetes/ssl/${file}`, `${file} of ${name}`, file.endsWith('.key') ? 0o600 : 0o644);
    symlinkSync(this.at('/etc/kubernetes/ssl'), this.at(pki));
    this.put('/etc/kubernetes/patches/etcd+merge (old).yaml', '{}', 0o640);
    this.put('/srv/keys/encryption.yaml', 'secret: c2VjcmV0', 0o400);
    chmodSync(this.at('/srv/keys'), 0o700);
    this.put('/data/etcd/member/snap/db', 'data');
    this.put('/etc/haproxy/haproxy.cfg', `server a ${address}:6443\n`);
    this.put('/etc/keepalived/keepalived.conf', 'vrrp_script api {\n  script "/srv/check-api.sh 8443"\n}\n');
    this.put('/srv/check-api.sh', 'true', 0o750);
    this.put('/etc/nginx/nginx.conf', 'listen 80;\n');
    this.pod('kube-apiserver', [
      `client-ca-file=${pki}/ca.crt`,
      'encryption-provider-config=/srv/keys/encryption.yaml',
    ]);
    this.pod('kube-controller-manager', []);
    this.pod('kube-scheduler', []);
    const urls = [
      `advertise-client-urls=https://${address}:12379`,
      `initial-advertise-peer-urls=https://${address}:2380`,
    ];
    this.pod('etcd', [`name=m-${name}`, 'data-dir=/data/etcd', `trusted-ca-file=${pki}/etcd/ca.crt`, ...urls]);
  }
}
