// A machine's files are right, and its kernel, disks or next boot are not.
import { execa } from 'execa';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { HealthReport } from '../../../src/cli/commands/health.ts';
import { useSharedCluster } from '../../support/checks/health.ts';
import { CLUSTER_FILE, LAUNCHER, mustOnMachine, mustRun, onCluster, onMachine, quorate } from '../../support/cli.ts';
import { untilFailing } from '../../support/faults/recover.ts';
import { apply, kubectl } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';
import { until } from '../../support/wait.ts';

useSharedCluster();

const health = async (file = CLUSTER_FILE) =>
  JSON.parse((await quorate(['health', '-o', 'json', '-f', file])).stdout) as HealthReport;
const failures = async (file?: string) =>
  (await health(file)).conditions.flatMap(({ state, detail }) => (state === 'failed' ? [detail] : [])).join('\n');
const untilNote = (text: string) =>
  until(`a note says ${text}`, async () => (await health()).notes.find((note) => note.text.includes(text)));

/** Runs `command` on a machine, and `undo` after the test. */
async function change(machine: string, command: string, undo: string): Promise<void> {
  onTestFinished(async () => void (await onMachine(machine, undo)));
  await mustOnMachine(machine, command);
}

/** As a user pastes it into a shell. */
async function paste(command = ''): Promise<void> {
  await execa('sh', ['-c', command.replace(/^quorate /, '"$0" -f "$1" '), LAUNCHER, CLUSTER_FILE]);
}

describe('up repairs', () => {
  it('emptied tables, a changed sysctl, a disabled or masked unit, and a deleted image', async () => {
    // Without kube-proxy's rules, packets for Services would leave the cluster.
    const route = '10.43.0.0/16 dev flannel.1';
    await change('w1', `ip route replace ${route}`, `ip route del ${route}`);
    await mustOnMachine('w1', 'nft flush chain inet quorate input; nft flush table ip kube-proxy');
    await mustOnMachine('w2', 'sysctl -w net.ipv4.ip_forward=0; systemctl disable flannel-cni.path');
    await mustOnMachine('cp3', 'systemctl disable keepalived; systemctl mask keepalived');
    const busybox = 'ctr -n k8s.io images ls | grep busybox';
    await mustOnMachine('w2', `ctr -n k8s.io images rm $(${busybox} | cut -d' ' -f1)`);
    const found = await failures();
    expect(found).toMatch(/w1: rules were changed in nftables table inet quorate/);
    expect(found).toContain('w2: net.ipv4.ip_forward is 0 instead of 1');
    expect(found).toContain('flannel-cni.path would not start at the next boot of w2');
    expect(found).toContain('keepalived would not start at the next boot of cp3');
    expect(await onCluster('up', '--yes')).toContain('is up and healthy');
    expect(await mustOnMachine('w1', 'nft list chain inet quorate input')).toContain('drop');
    expect(await mustOnMachine('w2', busybox)).toContain('pinned=pinned');
    expect(await onCluster('plan')).toContain('nothing to change');
  });

  it('the sysctls without which a kubelet with protectKernelDefaults exits', async () => {
    const file = await variant((document) =>
      document.setIn(['spec', 'machines', 3, 'kubelet'], { protectKernelDefaults: true }),
    );
    await mustRun(['up', '--yes', '-f', file]);
    // The value belongs to the kernel that all local machines share, so a file stands in for it.
    const path = '/proc/sys/vm/overcommit_memory';
    await change('w1', `echo 0 > /run/zero; mount --bind /run/zero ${path}`, `umount ${path}; rm /run/zero`);
    expect(await failures(file)).toContain('w1: vm.overcommit_memory is 0 instead of 1');
    // What a boot runs.
    await mustOnMachine('w1', 'systemctl restart quorate-network');
    expect((await mustOnMachine('w1', `cat ${path}`)).trim()).toBe('1');
  });
});

describe('health fails', () => {
  it('when pods get a DNS server that does not exist', async () => {
    // Only the pod of CoreDNS gets a response from this address.
    const [config, address] = ['/var/lib/kubelet/config.yaml', '127.0.0.99'];
    await change('w2', `sed -i.kept 's/10.43.0.10$/${address}/' ${config}`, `mv ${config}.kept ${config}`);
    expect(await untilFailing('service-access')).toContain(`w2: cannot resolve kubernetes.default with ${address}`);
  });

  it('when a machine reaches Services and its pods do not', async () => {
    const [node = ''] = (
      await kubectl(['-n', 'kube-system', 'get', 'pods', '-l', 'k8s-app=kube-dns', '-o', 'jsonpath={..nodeName}'])
    ).split(' ');
    const chain = 'chain before { type filter hook prerouting priority raw; ip daddr 10.43.0.1 drop; }';
    await change(node, `echo 'table ip report { ${chain}; }' | nft -f -`, 'nft delete table ip report');
    expect(await untilFailing('service-access')).toContain(`${node}: pods cannot connect to the Service kubernetes`);
  });

  it('when a node cannot run the check', async () => {
    await change('w2', 'mv /usr/bin/perl /usr/bin/perl.kept', 'mv /usr/bin/perl.kept /usr/bin/perl');
    expect(await failures()).toMatch(/w2: cannot check: .*perl/);
  });

  it('when the disk for backups is full', async () => {
    const path = '/var/lib/quorate/backups';
    await change(
      'cp3',
      `mkdir -p ${path}; mount -t tmpfs -o size=1m none ${path}; head -c 1M /dev/zero > ${path}/filler`,
      `umount ${path}`,
    );
    expect(await untilFailing('disks')).toBe(`cp3 has 0 MiB left below ${path}`);
    await untilNote(`cp3: ${path} is in memory`);
  });
});

describe('a note has a command that works', () => {
  it('for an aggregated API whose add-on was removed', async () => {
    const [group, version] = ['external.metrics.k8s.io', 'v1beta1'];
    const name = `${version}.${group}`;
    onTestFinished(async () => void (await kubectl(['delete', 'apiservice', name, '--ignore-not-found'])));
    const service = { namespace: 'adapter', name: 'metrics-adapter' };
    const spec = {
      group,
      version,
      groupPriorityMinimum: 100,
      versionPriority: 100,
      insecureSkipTLSVerify: true,
      service,
    };
    await apply({ apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService', metadata: { name }, spec });
    await paste((await untilNote(`${name} is not available (ServiceNotFound)`)).fix);
    expect(await kubectl(['get', 'apiservices'])).not.toContain(name);
  });

  it('for what differs after a reboot', async () => {
    const commands = [
      'echo net.ipv4.ip_forward=0 > /etc/sysctl.d/99-report.conf',
      'mkdir -p /etc/modprobe.d /srv/report; echo blacklist vxlan > /etc/modprobe.d/report.conf',
      'touch /etc/fstab; cp /etc/fstab /run/fstab; mount --bind /srv/report /var/lib/etcd',
    ];
    const undo = 'umount /var/lib/etcd; mv /run/fstab /etc; rm -r /etc/*.d/*report.conf /srv/report';
    await change('w2', commands.join('; '), undo);
    const notes = async () => (await health()).notes.filter(({ id }) => id === 'next-boot');
    const found = (await notes()).filter(({ text }) => text.startsWith('w2: '));
    expect(found).toHaveLength(3);
    for (const { fix } of found) await paste(fix);
    expect((await notes()).filter(({ text }) => text.startsWith('w2: '))).toEqual([]);
    await mustOnMachine('w2', 'touch /srv/report/mark; umount /var/lib/etcd; mount -a; test -e /var/lib/etcd/mark');
  });
});
