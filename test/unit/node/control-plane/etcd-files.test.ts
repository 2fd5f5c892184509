// etcd's own user: what it may read, and when it gets it.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ETCD_ID, etcdPod } from '../../../../src/node/control-plane/etcd.ts';
import { etcdFiles } from '../../../../src/node/control-plane/etcd-files.ts';
import { etcdService } from '../../../../src/node/control-plane/etcd-service.ts';
import prepare from '../../../../src/node/control-plane/prepare-etcd.sh';
import { toYaml } from '../../../../src/node/object.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { filesFrom, nodeInput } from '../../../helpers/system/files.ts';
import { everyFile, fileOf, filesOn, machineOf, makeFacts } from '../helpers.ts';

/** Only root can give files away. */
const isRoot = process.getuid?.() === 0;
const uid = isRoot ? ETCD_ID : (process.getuid?.() ?? 0);
const gid = isRoot ? ETCD_ID : (process.getgid?.() ?? 0);

const dir = useDirectory();
beforeEach(() => {
  for (const name of ['bin', 'pki', 'data/member/wal']) mkdirSync(join(dir, name), { recursive: true });
  for (const name of ['ca.crt', 'ca.key', 'server.crt', 'server.key']) write(`pki/${name}`, name);
  write('data/member/wal/0.wal', 'entry');
});

const write = (path: string, text: string) => writeFileSync(join(dir, path), text);
const read = (path: string) => readFileSync(join(dir, path), 'utf8');

function run(...more: readonly string[]) {
  const constants = {
    ETCD_PKI_DIR: join(dir, 'pki'),
    ETCD_KEYS_DIR: join(dir, 'keys'),
    ETCD_DATA_DIR: join(dir, 'data'),
  };
  const argv = ['-c', renderScript(prepare, constants), 'prepare', String(uid), String(gid), ...more];
  const env = { PATH: `${join(dir, 'bin')}:${process.env.PATH}` };
  const { status, stderr } = spawnSync('sh', argv, { encoding: 'utf8', env });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
}

/** `sleep` runs this instead: $n is 1 the first time. */
function whileItSleeps(text: string): void {
  const count = join(dir, 'count');
  write('count', '0');
  write('bin/sleep', `#!/bin/sh\ncd ${dir}\nn=$(($(cat ${count}) + 1))\necho $n > ${count}\n${text}\n`);
  chmodSync(join(dir, 'bin/sleep'), 0o755);
}

describe('before etcd starts', () => {
  it('its data belongs to its user, and no other user can open it', () => {
    chmodSync(join(dir, 'data'), 0o755);
    run();
    expect(statSync(join(dir, 'data'))).toMatchObject({ uid, gid, mode: 0o040700 });
    expect(statSync(join(dir, 'data/member/wal/0.wal'))).toMatchObject({ uid, gid });
  });

  it('etcd gets copies of its keys, but not the CA key', () => {
    run();
    write('pki/server.key', 'renewed');
    run();
    expect(readdirSync(join(dir, 'keys')).sort()).toEqual(['ca.crt', 'server.crt', 'server.key']);
    expect(read('keys/server.key')).toBe('renewed');
    expect(statSync(join(dir, 'keys/server.key'))).toMatchObject({ uid, gid, mode: 0o100400 });
    expect(statSync(join(dir, 'keys')).mode).toBe(0o040750);
    expect(statSync(join(dir, 'pki/server.key')).uid).toBe(process.getuid?.());
  });
});

describe('when certificates change', () => {
  it('they are copied once all of them are written, and data is left alone', () => {
    chmodSync(join(dir, 'data'), 0o755);
    whileItSleeps(`case $n in
      1) echo new > pki/server.key ;;
      2) ls keys > early 2>/dev/null; echo new > pki/server.crt ;;
    esac`);
    run('follow');
    expect(read('early')).toBe('');
    expect([read('keys/server.key'), read('keys/server.crt')]).toEqual(['new\n', 'new\n']);
    expect(statSync(join(dir, 'data')).mode).toBe(0o040755);
  });

  it('a change in the last second is not missed', () => {
    whileItSleeps('[ $n != 5 ] || echo later > pki/server.crt');
    run('follow');
    expect(read('keys/server.crt')).toBe('later\n');
  });
});

describe('etcd as a static pod', () => {
  const spec = makeSpec();
  const podOf = (facts = makeFacts()) => parse(toYaml(etcdPod(spec, machineOf(spec, 'cp1'), facts))).spec;

  it('runs as the machine’s user `etcd`, whatever its number, without capabilities', () => {
    const pod = podOf(makeFacts({ etcdUser: { uid: 998, gid: 997 } }));
    expect(pod.containers[0].securityContext).toEqual({
      runAsUser: 998,
      runAsGroup: 997,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
    });
    expect(pod.initContainers[0].command.slice(-2)).toEqual(['998', '997']);
    expect(podOf().containers[0].securityContext).toMatchObject({ runAsUser: ETCD_ID, runAsGroup: ETCD_ID });
  });

  it('sees only its data and its own copies of keys, at the paths that people know', () => {
    const { containers, volumes } = podOf();
    const mounts = containers[0].volumeMounts.map(({ name, mountPath }: { name: string; mountPath: string }) => [
      volumes.find((volume: { name: string }) => volume.name === name).hostPath.path,
      mountPath,
    ]);
    expect(mounts).toEqual([
      ['/var/lib/etcd', '/var/lib/etcd'],
      ['/run/quorate/etcd', '/etc/kubernetes/pki/etcd'],
    ]);
  });

  it('is prepared with programs of the machine, which it cannot change', () => {
    const paths = (arch: string) =>
      podOf(makeFacts({ arch })).initContainers[0].volumeMounts.flatMap(
        ({ mountPath, readOnly }: { mountPath: string; readOnly?: true }) => (readOnly ? mountPath : []),
      );
    const shared = ['/etc/kubernetes/pki/etcd', '/usr/local/lib/quorate', '/usr/bin', '/usr/lib', '/lib'];
    expect(paths('amd64')).toEqual([...shared, '/lib64']);
    expect(paths('arm64')).toEqual(shared);
  });
});

describe('etcd as a service', () => {
  const spec = makeSpec({ etcdMachines: 3, driver: 'ssh' });
  const files = filesFrom([etcdFiles, etcdService], nodeInput(spec, machineOf(spec, 'etcd1'), makeFacts()));

  it('runs as the user that another unit makes first', () => {
    const unit = fileOf(files, '/etc/systemd/system/etcd.service');
    expect(unit).toContain('\nUser=etcd\nGroup=etcd\n');
    expect(unit).toContain('\nExecStartPre=+/usr/local/lib/quorate/prepare-etcd etcd etcd\n');
    expect(unit).toMatch(/^After=.* quorate-etcd-files\.service$/m);
    expect(fileOf(files, '/etc/systemd/system/quorate-etcd-files.service')).toContain(
      'systemd-sysusers --inline "u etcd ',
    );
  });

  it('needs none of this on control planes', () => {
    expect(filesOn(spec, machineOf(spec, 'cp1'), etcdFiles)).toEqual([]);
  });
});

// CIS Kubernetes Benchmark 1.12, sections 1.1 and 4.1.
it('lets only root read manifests and the configuration of the kubelet', () => {
  const spec = makeSpec({ workers: 1 });
  const files = ['cp1', 'w1'].flatMap((name) => everyFile(spec, machineOf(spec, name), makeFacts()));
  const named = files.filter(({ path }) => /^\/etc\/kubernetes\/|^\/var\/lib\/kubelet\/|\/kubelet\.service/.test(path));
  expect(named.filter(({ mode }) => (mode & 0o177) !== 0).map(({ path }) => path)).toEqual([]);
  expect(named.map(({ path }) => path)).toEqual(
    expect.arrayContaining([
      '/etc/kubernetes/manifests/etcd.yaml',
      '/etc/systemd/system/kubelet.service',
      '/etc/systemd/system/kubelet.service.d/10-kubeadm.conf',
    ]),
  );
});
