// Faults of one control plane that a repair must not believe. Each ends with the command that `diagnose` prints.

import { expect, it, onTestFinished } from 'vitest';
import { certificatePath, ENCRYPTION_CONFIG_PATH, keyPath } from '../../../src/pki/names.ts';
import { expectHealthy, useSharedCluster } from '../../support/checks/health.ts';
import { ADDRESSES, CLUSTER_FILE, mustOnMachine, mustRun, quorate } from '../../support/cli.ts';
import { takeWayOut, untilSituation } from '../../support/faults/recover.ts';
import { kubectl } from '../../support/kubectl.ts';

useSharedCluster();

const run = async (...args: readonly string[]) => {
  const { exitCode, stdout, stderr } = await quorate([...args, '-f', CLUSTER_FILE]);
  return { exitCode, text: stdout + stderr };
};

const members = async () =>
  JSON.parse((await quorate(['etcd', 'members', '-o', 'json', '-f', CLUSTER_FILE])).stdout).members;

it("the host's own etcd on port 2379 is named as foreign, and the member returns unchanged", async () => {
  const before = await members();
  onTestFinished(async () => {
    await mustOnMachine(
      'cp3',
      'systemctl stop etcd; rm -rf /run/systemd/system/etcd.service /opt/etcd; systemctl daemon-reload',
    );
  });
  await mustOnMachine(
    'cp3',
    `set -e; mkdir /opt/etcd; cp /proc/$(pgrep -x etcd)/exe /opt/etcd/etcd
printf '[Service]\\nWorkingDirectory=/opt/etcd\\nExecStart=/opt/etcd/etcd\\nRestart=always\\n' > /run/systemd/system/etcd.service
systemctl daemon-reload; systemctl stop kubelet; pkill -KILL -x etcd; while pgrep -x etcd; do sleep 0.2; done
systemctl start etcd; until ss -Hltn | grep -q :2379; do sleep 0.2; done; systemctl start kubelet`,
  );
  const named = 'a foreign etcd (etcd.service) holds port 2379';
  const situation = await untilSituation('node-broken', `${named} on cp3`);
  expect((await run('etcd', 'members')).text).toContain(named);
  const refusals = { up: 3, 'etcd member replace cp3': 3, 'machine restart cp1 --component etcd': 6 };
  for (const [line, exitCode] of Object.entries(refusals))
    expect(await run(...line.split(' '), '--yes')).toEqual({ exitCode, text: expect.stringContaining(named) });
  await takeWayOut(situation);
  await expectHealthy();
  expect(await members()).toEqual(before);
});

it('up corrects a peer URL from cluster.yaml, and a key from the majority', async () => {
  const before = await members();
  const sum = (name: string) => mustOnMachine(name, 'sha256sum < /etc/kubernetes/pki/sa.key');
  await mustOnMachine('cp2', `etcdctl member update ${before[2].id} --peer-urls=http://${ADDRESSES.cp3}:2390`);
  await mustOnMachine('cp1', 'openssl ecparam -genkey -name prime256v1 -noout -out /etc/kubernetes/pki/sa.key');
  expect(await sum('cp1')).not.toBe(await sum('cp2'));
  await untilSituation('machines-disagree', 'the etcd member of cp3 has a wrong peer URL');
  await takeWayOut(await untilSituation('machines-disagree', 'cp1 has other keys'));
  expect([await members(), await sum('cp1')]).toEqual([before, await sum('cp2')]);
  await mustOnMachine('cp1', 'rm /etc/kubernetes/pki/sa.key.*.old');
});

it('up copies a CA and the encryption key from the majority, and the Secrets stay readable', async () => {
  const paths = [certificatePath('front-proxy-ca'), keyPath('front-proxy-ca'), ENCRYPTION_CONFIG_PATH];
  const sums = (name: string) => mustOnMachine(name, `sha256sum ${paths.join(' ')}`);
  await kubectl(['create', 'secret', 'generic', 'kept', '--from-literal=word=precious']);
  await mustOnMachine(
    'cp2',
    `set -e; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other -out ${paths[0]} -keyout ${paths[1]}
sed -i "s,secret: .*,secret: $(openssl rand -base64 32)," ${ENCRYPTION_CONFIG_PATH}`,
  );
  expect(await sums('cp2')).not.toBe(await sums('cp1'));
  await takeWayOut(await untilSituation('machines-disagree', 'cp2 has other keys'));
  expect(await sums('cp2')).toBe(await sums('cp1'));
  const server = `--server=https://${ADDRESSES.cp2}:6443`;
  expect(await kubectl([server, 'get', 'secret', 'kept', '-o', 'jsonpath={.data.word}'])).toBe(btoa('precious'));
  await kubectl(['delete', 'secret', 'kept']);
  await mustOnMachine('cp2', `rm ${paths.map((path) => `${path}.*.old`).join(' ')}`);
  await expectHealthy();
});

it("restarts a member and renews certificates, and spares the host's programs of the same names", async () => {
  const names = 'etcd kube-scheduler';
  const each = (command: string) => mustOnMachine('cp1', `set -e; for name in ${names}; do ${command}; done`);
  onTestFinished(async () => void (await each('systemctl stop other-$name; rm /opt/$name')));
  await each('cp /bin/sleep /opt/$name; systemd-run -q --unit other-$name /opt/$name infinity');
  const member = () => mustOnMachine('cp1', "pgrep -f '^etcd --'");
  const before = await member();
  await mustRun(['machine', 'restart', 'cp1', '--component', 'etcd', '--yes', '-f', CLUSTER_FILE]);
  expect(await member()).not.toBe(before);
  await mustRun(['certs', 'renew', '--machine', 'cp1', '--yes', '-f', CLUSTER_FILE]);
  await each('systemctl is-active other-$name');
});
