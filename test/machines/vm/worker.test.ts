// The VM is the user's server, as a worker. A container is its control plane. Each step needs the one before it.
import { describe, expect, it } from 'vitest';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { VERSION } from '../../support/cli.ts';
import { useSshHosts } from '../../support/hosts/ssh-hosts.ts';
import { until } from '../../support/wait.ts';
import { useServer } from './support/server.ts';
import { VM_DEADLINE } from './support/vm.ts';
import { busyboxArchive, GREETING, NODE_PORT } from './support/web.ts';

const PREFIX = '10.93.7';
const CONTROL_PLANE = `${PREFIX}.11`;
const UNUSED_IMAGE = 'localhost/unused:test';

const hosts = useSshHosts('vm-hosts', PREFIX, { workers: 0 });
const server = useServer('vm-worker', { name: 'worker', prefix: PREFIX, bridge: 'q-vm-hosts', keyPath: hosts.keyPath });

const answerAt = (address: string) =>
  until(
    `the NodePort answers at ${address}`,
    async () => (await fetch(`http://${address}:${NODE_PORT}/`, { signal: AbortSignal.timeout(10_000) })).text(),
    VM_DEADLINE,
  );

describe('Debian 13 as a worker', () => {
  it('joins a healthy cluster while its swap is off', async () => {
    const { vm, up } = server();
    await vm.must('swapoff --all');
    await hosts.exec('cp1', ['tee', '/etc/resolv.conf'], { stdin: `nameserver ${vm.gateway}\n` });
    // Above these thresholds the kubelet deletes every image that it may.
    const kubelet = { imageGCHighThresholdPercent: 2, imageGCLowThresholdPercent: 1, imageMinimumGCAge: '1s' };
    await up('w1', { kubelet });
    expect(await vm.must('lsmod')).not.toContain('br_netfilter');
  });

  it('runs a pod under AppArmor, which the other node reaches', async () => {
    const { vm, startPod } = server();
    await startPod('w1');
    expect(await vm.must('cat /proc/$(pgrep -ox busybox)/attr/current')).toBe('cri-containerd.apparmor.d (enforce)');
    expect(await answerAt(CONTROL_PLANE)).toBe(GREETING);
  });

  it.each(['start', 'reload', 'restart', 'stop'])('gets its rules back after systemctl %s nftables', async (verb) => {
    const { vm } = server();
    await vm.must(`systemctl ${verb} nftables`);
    const list = 'nft list table inet quorate && nft list table ip quorate_masquerade';
    expect(await until('the firewall is loaded', () => vm.must(list), VM_DEADLINE)).toContain('dport { 2379, 2380');
    if (verb === 'stop') expect(await answerAt(vm.address)).toBe(GREETING);
  });

  it('is unhealthy without its rules, and up loads them', async () => {
    const { vm, operator } = server();
    await vm.must('nft flush ruleset');
    const { exitCode, all } = await operator.run(['health']);
    expect(exitCode).not.toBe(0);
    expect(all).toContain('w1: nftables has no table inet quorate, ip quorate_masquerade, ip kube-proxy');
    expect(await operator.must(['up', '--yes'])).toContain('is up and healthy');
    expect(await answerAt(vm.address)).toBe(GREETING);
  });

  it('is healthy after a reboot, with swap', async () => {
    const { vm, operator, expectHealthyAfterReboot } = server();
    await operator.importImage('w1', await busyboxArchive(UNUSED_IMAGE));
    await expectHealthyAfterReboot();
    expect(await vm.must('swapon --noheadings')).toContain('/swapfile');
  });

  it("keeps the cluster's images when the kubelet deletes unused ones", async () => {
    const list = async () => (await server().vm.must('ctr -n k8s.io images ls -q')).split('\n');
    const collected = async () => ((await list()).includes(UNUSED_IMAGE) ? undefined : true);
    await until('the kubelet has deleted the unused image', collected, { ...VM_DEADLINE, everyMs: 15_000 });
    const images = (['pause', 'kube-proxy', 'flannel', 'coredns'] as const).map((one) => imageReference(one, VERSION));
    expect(await list()).toEqual(expect.arrayContaining(images));
  });

  it('is as it was after down, apart from what the manual names', () => server().expectAsBeforeAfterDown());
});
