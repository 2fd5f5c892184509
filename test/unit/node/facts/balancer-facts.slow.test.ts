// What the facts script finds of the owner's load balancer, on a disk and a /proc that are only files.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { parseEndpointFacts } from '../../../../src/node/facts/endpoint-facts.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';

const SCRIPT = renderScript('. lib/endpoint.sh\n. lib/layout.sh\ndiscover_layout "$1"; balancer_facts "$1"');
const NOW = 100_000;
const stat = (tick: number) => `1 (a b) S ${'0 '.repeat(18)}${tick} 0`;

/** `processes`: name, environment, and the age in clock ticks. */
async function found(files: Record<string, string>, ...processes: readonly (readonly [string, string?, number?])[]) {
  const root = mkdtempSync(join(tmpdir(), 'quorate-balancer-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const put = (path: string, text: string) => {
    mkdirSync(dirname(root + path), { recursive: true });
    writeFileSync(root + path, text);
  };
  for (const entry of Object.entries({ ...files, '/proc/1/ns/net': '', '/proc/self/stat': stat(NOW) })) put(...entry);
  for (const [index, [name, variables = '', age = 5_000]] of processes.entries()) {
    const at = `/proc/${index + 2}`;
    put(`${at}/comm`, `${name}\n`);
    put(`${at}/stat`, stat(NOW - age));
    put(`${at}/environ`, variables.replaceAll(' ', '\0'));
    symlinkSync('../1/ns', `${root}${at}/ns`);
  }
  const { stdout } = await execa('sh', ['-c', SCRIPT, 'facts', root]);
  expect(stdout).not.toContain('secret');
  return parseEndpointFacts(stdout.split('\n').map((line) => line.split('\t').slice(1))).endpoint?.balancers ?? [];
}

const pod = (name: string, rest: string) => ({
  [`/etc/kubernetes/manifests/${name}.yaml`]: `metadata:\n  name: ${name}\nspec:\n${rest}`,
});
const ARP = 'vip_arp=true cp_enable=true address=10.0.0.10 bgp_peerpass=secret';

it.each([
  ['- name: cp_enable\n  value: "true"\n- name: address\n  value: 10.0.0.10\n', ['10.0.0.10']],
  ["- {name: vip_address, value: 10.0.0.10}\n- {name: cp_enable, value: 'True'}\n", ['10.0.0.10']],
  ['- name: address\n  value: API.example.test\n- name: cp_enable\n  value: "1"\n', ['api.example.test']],
  ['- name: address\n  value: 10.0.0.10,fd00::10\n- name: cp_enable\n  value: "true"\n', ['10.0.0.10', 'fd00::10']],
  ['- name: address\n  value: 10.0.0.10\n- name: svc_enable\n  value: "true"\n', []],
])('reads the manifest of a kube-vip that does not run: %j', async (variables, addresses) => {
  expect(await found(pod('kube-vip', variables))).toMatchObject([{ kind: 'pod', state: 'down', addresses }]);
});

it('tells the kube-vip of the control plane from that of Services, and ARP from BGP', async () => {
  const bgp = 'bgp_enable=true cp_enable=true vip_address=10.0.0.9';
  expect(await found({}, ['kube-vip', 'svc_enable=true'], ['kube-vip', ARP], ['kube-vip', bgp])).toMatchObject([
    { state: 'running', addresses: [] },
    { state: 'running', addresses: ['10.0.0.10'], isRouted: false },
    { state: 'running', addresses: ['10.0.0.9'], isRouted: true },
  ]);
});

it("does not count a DaemonSet's pod that has just started again, or that may not read its Lease", async () => {
  const states = async (line: string, age?: number) => {
    const log = { '/var/log/pods/kube-system_kube-vip-ds-a_1/kube-vip/3.log': line };
    return (await found(log, ['kube-vip', ARP, age])).map(({ state }) => state);
  };
  expect(await states('', 10)).toEqual(['down']);
  expect(await states('cannot get kube-system/plndr-cp-lock: Unauthorized\n')).toEqual(['rejected', 'down']);
  expect(await states('cannot get kube-system/plndr-svcs-lock: Unauthorized\n')).toEqual(['running', 'down']);
});

it("reads keepalived's virtual IPs and HAProxy's servers, without comments and samples", async () => {
  const files = {
    '/etc/keepalived/keepalived.conf':
      'vrrp_instance a {\nunicast_src_ip 10.0.0.11\nauth_pass secret\nvirtual_ipaddress {\n10.0.0.10/24 dev eth0\n! 10.0.0.8\n}\n}',
    '/etc/keepalived/keepalived.conf.sample': 'virtual_ipaddress { 192.0.2.1 }',
    '/etc/systemd/system/multi-user.target.wants/keepalived.service': '',
    '/opt/haproxy/a.cfg': 'bind *:8443\nserver a 10.0.0.11:6443\n#server b 10.0.0.12:6443\nserver c 10.0.0.13:64430',
    '/etc/nginx/nginx.conf': 'server 10.0.0.11:6443;',
    ...pod('haproxy', '  volumes:\n  - hostPath: {path: /opt/haproxy/a.cfg}\n'),
  };
  expect(await found(files, ['haproxy'])).toMatchObject([
    { program: 'keepalived', kind: 'unit', state: 'down', addresses: ['10.0.0.10'] },
    { program: 'haproxy', kind: 'pod', state: 'running', servers: ['10.0.0.11'] },
  ]);
});

it("has what the endpoint's name resolves to", async () => {
  const script = renderScript('. lib/endpoint.sh\nendpoint_addresses /dev/stdin');
  const lookUp = 'timeout() { [ "$1" -gt 0 ] && echo "10.0.0.10 STREAM $4"; }\n';
  const kubeconfig = 'echo "  server: https://api.example.test:6443"';
  const { stdout } = await execa('sh', ['-c', `${kubeconfig} | sh -c "$0"`, lookUp + script]);
  expect(stdout).toBe('endpoint\tresolved\tapi.example.test\t10.0.0.10');
});
