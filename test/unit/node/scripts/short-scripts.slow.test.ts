// Scripts that are too short for a test file of their own. Each runs in a chroot without a network.
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import dialFromPods from '../../../../src/cluster/network/dial-from-pods.sh';
import * as paths from '../../../../src/node/paths.ts';
import { renderScript, type ScriptConstants } from '../../../../src/node/scripts/script.ts';
import { ChrootMachine, canChroot, type Outcome } from '../../../helpers/machines/chroot-machine.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { ROOT, scriptPaths } from '../../repo/sources.ts';

const CONTAINER_ID = 'ab'.repeat(32);
let host: ChrootMachine;

/** The drills have a power-off.sh of their own. */
const SCRIPTS = scriptPaths().filter((path) => !/\/lib\/|\/drills\/.*\/power-off/.test(path));

/** `kubeadm/NAME` is the script NAME anywhere below a folder kubeadm. */
function pathOf(name: string): string {
  const paths = SCRIPTS.filter((path) => path.endsWith(`/${basename(name)}.sh`) && path.includes(dirname(name)));
  expect(paths).toHaveLength(1);
  return join(ROOT, ...paths);
}

function run(name: string, args: readonly string[] = [], constants: ScriptConstants = {}): Outcome {
  const text = readFileSync(pathOf(name), 'utf8');
  const shell = text.startsWith('#!/bin/bash') ? 'bash' : 'sh';
  return host.run([shell, '-c', renderScript(text, constants), name, ...args]);
}

function output(...call: Parameters<typeof run>): string {
  const { exitCode, stdout, stderr } = run(...call);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

describe.skipIf(!canChroot())('short scripts', () => {
  beforeEach(() => {
    host = new ChrootMachine();
    for (const name of ['systemctl', 'ctr', 'ipmitool', 'containerd']) host.fake(name, 'echo "$*"');
  });
  afterEach(() => host.remove());

  it.each<[string, readonly string[], string, ScriptConstants?]>([
    ['backup-status', [], 'show b --property=ActiveState --value\n', { BACKUP_SERVICE: 'b' }],
    ['ipmitool', ['power'], 'power -f /password\n', { QUORATE_PASSWORD_FILE: '/password' }],
    ['is-operator-host', [], '', { OPERATOR_BOOT_ID: 'another' }],
    ['kubeadm/await-unlocked', ['/fakes'], ''],
    ['kubeadm/await-unlocked', ['/no/directory'], ''],
    ['kubeadm/describe-runtime', [], '--version\nconfig dump\n'],
    ['kubeadm/missing-files', ['/fakes/ctr', '/a b'], '/a b\n'],
    ['kubeadm/report-apt-exit', ['false'], 'apt exited with 1\n'],
    ['kubeadm/restart-kubelet', [], 'daemon-reload\nrestart kubelet.service\n'],
    [
      'label-images',
      ['', 'a', 'b'],
      '-n k8s.io images label a x=\n-n k8s.io images label b x=\n',
      { PINNED_LABEL: 'x' },
    ],
    ['missing-commands', ['sh', 'absent'], 'absent\n'],
    ['power-off', [], 'asked\npoweroff\n', { ASKED: 'asked' }],
    ['read-hardware-report', [], ''],
    ['register-again', [], 'restart kubelet\n'],
    ['run-in-shell', ['command', '-v', 'ctr'], '/fakes/ctr\n'],
    ['start-etcd', [], 'daemon-reload\nenable etcd\nstart --no-block etcd\n'],
  ])('%s %j prints %j', (name, args, expected, constants = {}) => {
    expect(output(name, args, constants)).toBe(expected);
  });

  it("stop-etcd disables quorate's etcd.service, and not the host's own", () => {
    const unit = `${paths.UNITS_DIR}/etcd.service`;
    host.put(unit, 'ExecStart=/usr/bin/etcd\n');
    expect(output('stop-etcd', ['/absent'])).toBe('');
    host.put(unit, `ExecStartPre=${paths.PREPARE_ETCD_PATH}\n`);
    expect(output('stop-etcd', ['/absent'])).toBe('disable --now etcd\n');
  });

  it('reboot-once acts only in the boot that read-boot saw', () => {
    const [id = ''] = output('read-boot').split('\n');
    expect(output('reboot-once', [id])).toBe('reboot\n');
    expect(output('reboot-once', ['earlier'])).toBe('');
  });

  it('lock-holder ignores a missing or stale lock', () => {
    expect(output('lock-holder')).toBe('');
    host.put(paths.OPERATOR_LOCK_PATH, 'id\nalice\n');
    expect(output('lock-holder')).toBe('alice\n');
    expect(output('lock-holder', [], { LOCK_STALE_SECONDS: 0 })).toBe('');
  });

  it('reset-kubelet-identity removes only credentials', () => {
    const files = { KUBELET_CONF_PATH: '/k/own', BOOTSTRAP_KUBELET_CONF_PATH: '/k/first', CA_PATH: '/k/ca' };
    const all = [...Object.values(files), '/var/lib/kubelet/pki/kubelet-client.pem', '/k/other'];
    for (const path of all) host.put(path);
    expect(output('reset-kubelet-identity', [], { ...files, KUBERNETES_DIR: '/k' })).toBe('stop kubelet\n');
    expect(host.existing(all)).toEqual(['/k/other']);
  });

  it('remove-bootstrap-config needs the kubeconfig of the kubelet', () => {
    host.put('/bootstrap');
    expect(run('remove-bootstrap-config', ['/own', '/bootstrap']).exitCode).toBe(1);
    host.put('/own');
    output('remove-bootstrap-config', ['/own', '/bootstrap']);
    expect(host.existing(['/own', '/bootstrap'])).toEqual(['/own']);
  });

  it('end-rotation keeps only real chains, and is idempotent', () => {
    const files = ['/a.crt', '/a.chain', '/b.crt', '/b.chain'];
    for (const path of [...files, '/etc/pki/rotation/key']) host.put(path);
    host.put('/a.chain', 'issuer');
    for (let round = 0; round < 2; round++) output('end-rotation', files, { ROTATION_DIR: '/etc/pki/rotation' });
    expect(host.existing([...files, '/etc/pki/rotation', '/etc/pki/rotation.ended'])).toEqual(files.slice(0, 3));
  });

  it('loaded-encryption prints one metric', () => {
    host.fake('kubectl', 'echo other; echo "apiserver_encryption_config_controller_last_config_info $2 $3"');
    expect(output('loaded-encryption', ['url', '10s'])).toMatch(/^api\w+ --server=url --request-timeout=10s\n$/);
  });

  it('mark-joining and record-copies list old and new files', () => {
    host.put('/pki/old');
    host.put('/input', 'wrote /new\n');
    output('kubeadm/mark-joining', ['/state/join', '/pki', 'node'], { KUBERNETES_DIR: '/etc/kubernetes' });
    output('kubeadm/record-copies', ['/state/join']);
    host.boot = 'exec < /input';
    output('kubeadm/record-copies', ['/state/join', '/a b']);
    expect(host.get('/state/join')).toBe('had /pki/old\nnode\nwrote /new\n');
    expect(host.existing(['/a b', paths.MANIFESTS_DIR])).toHaveLength(2);
  });

  it('join-obstacles finds data and ports', () => {
    host.put('/data/member');
    host.fake('ss', 'echo "LISTEN 0 1 *:6443 *:*"');
    expect(output('kubeadm/join-obstacles', ['/data'])).toContain('data\nlistens *:6443\n');
  });

  it('add-hosts-line starts a new line', () => {
    host.put('/etc/hosts', 'old');
    output('kubeadm/add-hosts-line', ['192.0.2.1 api']);
    expect(host.get('/etc/hosts')).toBe('old\n192.0.2.1 api\n');
  });

  it("last-errors quotes a pod's log, or else the kubelet's", () => {
    for (const pod of ['etcd', 'kube-apiserver']) host.put(`${paths.MANIFESTS_DIR}/${pod}.yaml`);
    host.put('/var/log/pods/kube-system_etcd-cp1/etcd/0.log', 'time stderr F bad flag\n');
    host.put('/journal', 'E err=\\"StartContainer\\" pod=kube-apiserver-cp1\ncommand failed\n');
    host.fake('journalctl', 'cat /journal');
    host.fake('systemctl', 'exit 3');
    expect(output('kubeadm/last-errors')).toBe('etcd: bad flag\nkubelet: "StartContainer"\nkubelet: command failed\n');
  });

  it('verify-backend compares certificates', () => {
    host.fake('openssl', 'if [ "$1" = s_client ]; then echo "$3"; else cat $5; fi');
    host.put('/own', 'cp1\n');
    const codes = ['cp1', 'cp2'].map((server) => run('kubeadm/verify-backend', [server, '/own', '2', '60']).exitCode);
    expect(codes).toEqual([0, 1]);
  });

  it('judge-requests feeds the requests to the approver', () => {
    host.put('/approve', 'echo "$1"; cat');
    host.put('/requests', 'csr');
    expect(output('kubeadm/judge-requests')).toBe('judge\ncsr');
  });

  it('copy-once keeps a target that replace-binary replaces', () => {
    for (const path of ['/old', '/new']) {
      host.put(path, path);
      output('copy-once', [path, '/target']);
    }
    expect(host.get('/target')).toBe('/old');
    output('kubeadm/replace-binary', ['/new', '/target']);
    expect(host.get('/target')).toBe('/new');
  });

  it('archive-files skips missing files, and writes for root only', () => {
    host.put('/etc/key');
    output('kubeadm/archive-files', ['/state/a.tar', '/etc/key', '/absent']);
    expect(host.run(['sh', '-c', 'tar -tf "$0"; stat -c %a "$0"', '/state/a.tar']).stdout).toBe('etc/key\n600\n');
  });

  it('gunzip-into decompresses its input', () => {
    host.boot = 'echo image | gzip > /input; exec < /input';
    expect(output('gunzip-into', ['cat', '-'])).toBe('image\n');
  });

  it('read-apt-sources separates files', () => {
    host.put('/etc/apt/sources.list', 'a');
    host.put('/etc/apt/sources.list.d/b.list', 'b');
    expect(output('read-apt-sources').trim()).toBe('a\n\nb');
  });

  it('removed-api-requests filters the audit log', () => {
    host.put('/audit', 'other\nk8s.io/removed-release\n');
    expect(output('removed-api-requests', ['self', '/audit'])).toBe('k8s.io/removed-release\n');
  });

  it('poll-alerts ends each response', () => {
    host.fake('curl', 'printf %s "$4"');
    host.boot = 'seq 2 > /input; exec < /input';
    expect(output('poll-alerts', ['url'], { END_OF_RESPONSE: 'end' })).toBe('\nurl\nend\n'.repeat(2));
  });

  it.skipIf(!hasProgram('jq'))('cilium-suspects names nodes with an error', () => {
    const failed = { name: 'w2', 'health-endpoint': { 'primary-address': { http: { status: 'timeout' } } } };
    host.fake('curl', `echo '${JSON.stringify({ nodes: [{ name: 'w1' }, failed] })}'`);
    expect(output('cilium-suspects', [], { SUSPECTS_EACH: 8 })).toBe('suspect\tw2\n');
  });

  it('probe-kubelet-port fails without a connection', () => {
    expect(run('probe-kubelet-port', ['127.0.0.1', '10250'])).toMatchObject({ exitCode: 1, stdout: '' });
  });

  it.each([
    ['reached', 'reached\n'],
    ['silent', 'silent\nfailed\n'],
  ])('dial-from-pods with the result %s', (result, expected) => {
    host.put('/run/netns/cni-1');
    host.fake('nsenter', 'shift; "$@"');
    host.fake('timeout', 'shift; "$@"');
    host.boot = 'mount --bind /dev/null /run/netns/cni-1';
    const call = `dial_from_pods echo ${result} || { wait; echo failed; }`;
    expect(host.run(['sh', '-c', renderScript(dialFromPods) + call]).stdout).toBe(expected);
  });

  it('running-containers reads cgroups', () => {
    host.boot = `mount -t tmpfs none /proc; mkdir /proc/7; echo 0::/cri-${CONTAINER_ID}.scope > /proc/7/cgroup`;
    expect(output('running-containers')).toBe(`${CONTAINER_ID}\n`);
  });

  it.each([
    ['kill-container', CONTAINER_ID, 137],
    ['terminate', '$!', 143],
  ])('%s ends the process', (name, argument, exitCode) => {
    host.boot = `mount -t tmpfs none /proc
      /bin/sleep 60 &
      mkdir /proc/$!; echo ${CONTAINER_ID} > /proc/$!/cgroup
      "$@" ${argument}; wait $!; exit`;
    expect(run(name).exitCode).toBe(exitCode);
  });
});
