// The VM is the user's server, as a dedicated load balancer. A container is the control plane.
import { expect, it } from 'vitest';
import { useSshHosts } from '../../support/hosts/ssh-hosts.ts';
import { CRITICAL_POD_SCORE, expectToOutliveRunaway, RUNAWAY } from './support/runaway.ts';
import { useServer } from './support/server.ts';

const PREFIX = '10.93.13';
const hosts = useSshHosts('vm-lb', PREFIX, { workers: 0 });
const server = useServer('vm-balancer', {
  name: 'balancer',
  prefix: PREFIX,
  bridge: 'q-vm-lb',
  keyPath: hosts.keyPath,
});

it('Debian 13 holds the virtual IP of a healthy cluster', async () => {
  const { vm, up } = server();
  await hosts.exec('cp1', ['tee', '/etc/resolv.conf'], { stdin: `nameserver ${vm.gateway}\n` });
  await up('lb1');
  expect(await vm.must('ip -o -4 address')).toContain(`${PREFIX}.10/`);
});

it('HAProxy, keepalived and sshd outlive a process that takes all memory', async () => {
  const { vm, operator } = server();
  // A load balancer has no kubelet to set this, and the kernel would refuse the allocation.
  await vm.must('sysctl vm.overcommit_memory=1');
  const start = () => vm.must(`systemd-run --property OOMScoreAdjust=${CRITICAL_POD_SCORE} ${RUNAWAY.join(' ')}`);
  await expectToOutliveRunaway(vm, ['haproxy', 'keepalived', 'ssh'], start);
  expect(await operator.kubectl(['get', '--raw', '/readyz'])).toBe('ok');
});
