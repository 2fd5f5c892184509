// People break things, and quorate finds the way back.

import { expect } from 'vitest';
import type { PublishedSituation } from '../../../../src/cluster/findings/views.ts';
import type { Diagnosis } from '../../../../src/diagnosis/diagnose.ts';
import { expectHealthy, untilStatus } from '../../../support/checks/health.ts';
import {
  CLUSTER_FILE,
  CONTROL_PLANES,
  mustOnMachine,
  onCluster,
  PREVIOUS_MINOR,
  quorate,
} from '../../../support/cli.ts';
import { takeWayOut } from '../../../support/faults/recover.ts';
import { apply, kubectl } from '../../../support/kubectl.ts';
import { variant } from '../../../support/variant.ts';
import { until } from '../../../support/wait.ts';
import type { Step } from '../../step.ts';

const MANIFESTS = '/etc/kubernetes/manifests';
const MANIFEST = `${MANIFESTS}/kube-controller-manager.yaml`;
const FLAG = '--concurrent-gc-syncs';
const LEAK_ADDRESSES = `. /run/flannel/subnet.env; mkdir -p /run/cni-ipam-state/flannel; cd /run/cni-ipam-state/flannel
for host in $(seq 2 254); do
  file=\${FLANNEL_SUBNET%.*}.$host
  [ -e $file ] || printf '%064d\\r\\neth0' $host > $file
done`;
const SLOWLY = { everyMs: 10_000 };

const run = (...args: readonly string[]) => quorate([...args, '-f', CLUSTER_FILE]);
const diagnose = async () => (JSON.parse((await run('diagnose', '-o', 'json')).stdout) as Diagnosis).situations;
const runsWithFlag = async () => (await mustOnMachine('cp2', 'pgrep -a kube-controller')).includes(FLAG);

/** On a busy host, a load balancer's health check can time out, and diagnose reports that. */
async function untilNoFindings(): Promise<void> {
  await until(
    'diagnose finds nothing',
    async () => {
      const { exitCode, stdout, stderr } = await run('diagnose');
      if (exitCode !== 0) process.stdout.write(`${stderr}\n${stdout}\n`);
      return exitCode === 0;
    },
    SLOWLY,
  );
}

async function breakNodes(): Promise<void> {
  await mustOnMachine('w2', 'rm /var/lib/kubelet/pki/kubelet-client*; systemctl restart kubelet');
  await mustOnMachine('w1', LEAK_ADDRESSES);
  const containers = [{ name: 'pause', image: 'registry.k8s.io/pause:3.10.2', imagePullPolicy: 'Never' }];
  await apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'waiting' },
    spec: { nodeName: 'w1', containers },
  });
  // In one command: Kubernetes replaces flannel's pod if the Node stays away.
  await mustOnMachine(
    'cp3',
    'kubectl --kubeconfig /etc/kubernetes/admin.conf delete node cp3 && systemctl restart kubelet',
  );
  await mustOnMachine('cp2', `sed -i 's/^\\( *\\)- kube-controller-manager$/&\\n\\1- ${FLAG}=7/' ${MANIFEST}`);
  await mustOnMachine('cp2', `sed -i.bak /${FLAG}/d ${MANIFEST}`);
}

export const repair: Step = {
  name: 'repair',
  title: 'diagnose names the cause on each of four broken nodes, and its commands repair them',
  run: async () => {
    await untilNoFindings();
    await breakNodes();
    const found = await until(
      'diagnose names all four causes',
      async () => {
        const situations = await diagnose();
        const on = (name: string): PublishedSituation =>
          situations.find(({ machine }) => machine === name) ?? expect.fail(name);
        expect(on('w2')).toMatchObject({ title: 'kubelet keeps exiting on w2', lastError: { component: 'kubelet' } });
        expect(on('w2').found.join()).toContain('kubelet-client-current.pem');
        expect(on('w2').consequences).toContain('w2 is NotReady');
        expect(on('cp3').found.join()).toContain('no route to its pods');
        expect(on('w1').found.join()).toContain('no IP addresses available');
        expect(on('cp2').found.join()).toContain(`${MANIFEST}.bak`);
        expect(situations.filter(({ kind }) => kind !== 'repair')).toEqual([]);
        return { copy: on('cp2'), others: ['w1', 'w2', 'cp3'].map(on) };
      },
      SLOWLY,
    );

    expect(await run('health')).toMatchObject({ exitCode: 7, stdout: expect.stringContaining('w1 cannot start pods') });
    const plan = await run('plan');
    expect(plan.stdout + plan.stderr).toContain(`${MANIFEST}.bak`);
    expect(await run('up', '--yes')).toMatchObject({
      exitCode: 3,
      stderr: expect.stringContaining(found.copy.command),
    });

    await takeWayOut(found.copy);
    expect(found.others.map(({ command }) => command)).toEqual(['quorate up', 'quorate up', 'quorate up']);
    await onCluster('up', '--yes');
    await kubectl(['wait', 'pod/waiting', '--for=condition=Ready', '--timeout=10m']);
    await until('the process has lost the flag', async () => ((await runsWithFlag()) ? undefined : true), SLOWLY);
    await kubectl(['delete', 'pod', 'waiting']);
    await expectHealthy();
    await untilNoFindings();
  },
};

const onControlPlanes = (command: string) => Promise.all(CONTROL_PLANES.map((name) => mustOnMachine(name, command)));
const stop = (program: string) =>
  onControlPlanes(`mv ${MANIFESTS}/${program}.yaml /root/ && while pgrep -x ${program}; do sleep 2; done`);
const digests = () =>
  onControlPlanes(`ls ${MANIFESTS}/kube-*; sha256sum /etc/quorate/cluster.yaml /etc/kubernetes/pki/*.crt`);

async function refusalOf(value: string, ...path: readonly string[]): Promise<string> {
  const file = await variant((document) => document.setIn(['spec', ...path], value));
  return (await quorate(['up', '--yes', '-f', file])).stderr;
}

export const forbiddenEdit: Step = {
  name: 'forbidden-edit',
  title: 'with the API down, up refuses a stale file before it writes, and removes a bad flag',
  isOutage: true,
  run: async ({ database }) => {
    await stop('kube-apiserver');
    const before = await digests();
    expect(await refusalOf('10.99.0.0/16', 'networking', 'serviceSubnet')).toContain('IMMUTABLE_CHANGE');
    await stop('etcd');
    expect(await refusalOf(PREVIOUS_MINOR, 'kubernetesVersion')).toContain('VERSION_SKEW');
    expect(await digests()).toEqual(before);
    await database.untilWritten();

    await onControlPlanes(`cd /root && sed -i 's/--secure-port=/--no-such-flag=/' kube-apiserver.yaml &&
      mv kube-apiserver.yaml etcd.yaml ${MANIFESTS}/`);
    await until('etcd responds', () => onCluster('etcd', 'status'), { everyMs: 5_000 });
    await onCluster('up', '--yes');
    await untilStatus({ quorum: { survives: 1 }, failover: { risks: [] } });
  },
};
