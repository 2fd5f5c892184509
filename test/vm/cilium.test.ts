// The recommended pod network on Debian's own kernel. The VM is a worker, and a container is its control plane.
import { readFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';
import { addImagesOf } from './support/preload.ts';
import { useServer } from './support/server.ts';
import { VM_DEADLINE } from './support/vm.ts';
import { GREETING, NODE_PORT } from './support/web.ts';

const PREFIX = '10.93.8';
const hosts = useSshHosts('vm-bpf', PREFIX, { workers: 0 });
const server = useServer('vm-cilium', {
  name: 'cilium',
  prefix: PREFIX,
  bridge: 'q-vm-bpf',
  keyPath: hosts.keyPath,
  add: addImagesOf('vm-cilium'),
});

const apply = (object: object) =>
  server().operator.kubectl(['apply', '--validate=false', '-f', '-'], JSON.stringify(object));
const get = async (url: string) => (await fetch(url, { signal: AbortSignal.timeout(10_000) })).text();

async function gatewayUrl(): Promise<string> {
  const read = ['-n', 'traefik', 'get', 'service', 'traefik', '-o', 'jsonpath={..ingress[0].ip}'];
  return `http://${await server().operator.kubectl(read)}/`;
}

const untilServed = (url: string) =>
  until(`${url} serves the pod`, async () => (await get(url)) === GREETING, VM_DEADLINE);

describe('Debian 13 as a worker with Cilium', () => {
  it('joins a healthy cluster, with cgroup v2', async () => {
    const { vm, up } = server();
    await hosts.exec('cp1', ['tee', '/etc/resolv.conf'], { stdin: `nameserver ${vm.gateway}\n` });
    await up('w1');
    expect(await vm.must('stat -fc %T /sys/fs/cgroup')).toBe('cgroup2fs');
  });

  it('runs a pod under AppArmor, which the gateway serves', async () => {
    const { vm, startPod } = server();
    await startPod('w1');
    expect(await vm.must('cat /proc/$(pgrep -ox busybox)/attr/current')).toBe('cri-containerd.apparmor.d (enforce)');
    const spec = {
      parentRefs: [{ name: 'traefik', namespace: 'traefik' }],
      rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
    };
    await apply({ apiVersion: 'gateway.networking.k8s.io/v1', kind: 'HTTPRoute', metadata: { name: 'web' }, spec });
    await untilServed(await gatewayUrl());
  });

  it('admits only the gateway with a policy', async () => {
    const nodePort = `http://${PREFIX}.11:${NODE_PORT}/`;
    await untilServed(nodePort);
    const from = [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'traefik' } } }];
    const spec = { podSelector: { matchLabels: { app: 'web' } }, ingress: [{ from }] };
    await apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'web' }, spec });
    const isDropped = () =>
      get(nodePort).then(
        () => false,
        (error: Error) => error.name === 'TimeoutError',
      );
    await until('the NodePort of the other node times out', isDropped, VM_DEADLINE);
    await untilServed(await gatewayUrl());
  });

  it("keeps serving after a reload of Ubuntu's sysctl files", async () => {
    const { vm } = server();
    const ubuntuSysctls = await readFile(new URL('../support/hosts/ubuntu-sysctls.conf', import.meta.url), 'utf8');
    await vm.must('cat > /etc/sysctl.d/10-network-security.conf && systemctl restart systemd-sysctl', ubuntuSysctls);
    expect(await get(await gatewayUrl())).toBe(GREETING);
  });
});
