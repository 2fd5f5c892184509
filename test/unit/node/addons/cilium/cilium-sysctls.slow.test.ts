// A pod that is wired as Cilium does it sends a packet after a reload of sysctl files. The namespaces have no uplink.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { filesOf } from '../../../../../src/node/component.ts';
import { kernelDrift } from '../../../../../src/node/host/kernel-settings.ts';
import { network } from '../../../../../src/node/network/network.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';

const PRIVATE = [...(process.getuid?.() === 0 ? [] : ['--map-root-user']), '--mount', '--net', '--pid', '--fork'];
const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
const UBUNTU = {
  '10-ubuntu.conf': readFileSync(join(import.meta.dirname, '../../../../support/hosts/ubuntu-sysctls.conf'), 'utf8'),
};
const HARDENED = { '99-sysctl.conf': 'net.ipv4.conf.all.rp_filter = 1\nnet.ipv4.conf.*.rp_filter = 1\n' };
/** Both touch only settings of the namespace. */
const RELOADS = ['/lib/systemd/systemd-sysctl --prefix=/net/ipv4/conf', 'sysctl --system --pattern ^net.ipv4.conf'];

const root = useDirectory();
const flannel = makeSpec();
const spec = { ...flannel, networking: ciliumNetworking() };
const machine = spec.machines.at(-1) ?? expect.fail('has one');
const facts = (await healthyCluster(spec)).machines[machine.name]?.facts ?? expect.fail('answers');
const OURS = Object.fromEntries(
  filesOf(network, { spec, whole: spec, machine, facts })
    .filter(({ path }) => path.startsWith('/etc/sysctl.d/'))
    .map(({ path, content }) => [basename(path), String(content)]),
);

/** The pod's device has no address, and the route to the pod leads to another device. */
const SCRIPT = `set -e
mount --bind "$1" /etc/sysctl.d
[ ! -e /etc/sysctl.conf ] || mount --bind /dev/null /etc/sysctl.conf
mount -t tmpfs none /run
ip netns add pod
ip link add cilium_host type veth peer name cilium_net
ip link add lxc1 address 02:00:00:00:00:01 type veth peer name eth0 netns pod
for device in lo cilium_host cilium_net lxc1; do ip link set $device up; done
ip address add 10.42.0.1/24 dev cilium_host
ip -n pod address add 10.42.0.2/24 dev eth0
ip -n pod link set eth0 up
ip -n pod neighbour add 10.42.0.1 lladdr 02:00:00:00:00:01 dev eth0
sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.lxc1.rp_filter=0
$2 >/dev/null
until counters=$(nstat -as UdpNoPorts TcpExtIPReversePathFilter | grep -o '^[UT][a-zA-Z]*'); do
  ip netns exec pod bash --norc -c 'echo > /dev/udp/10.42.0.1/9'
done
echo "$counters"`;

function fateOfPacket(files: Readonly<Record<string, string>>, reload: string): string {
  const directory = mkdtempSync(join(root, 'd'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const argv = [...PRIVATE, '--kill-child', '--mount-proc', 'sh', '-c', SCRIPT, 'sh', directory, reload];
  const counter = execFileSync('unshare', argv, { encoding: 'utf8', env, timeout: 60_000, killSignal: 'SIGKILL' });
  return { UdpNoPorts: 'arrives', TcpExtIPReversePathFilter: 'dropped' }[counter.trim()] ?? counter;
}

const needs = 'ip link add type veth && command -v nstat && command -v sysctl && test -x /lib/systemd/systemd-sysctl';
const canRun = spawnSync('unshare', [...PRIVATE, '--mount-proc', 'sh', '-c', needs], { env }).status === 0;

describe.skipIf(!canRun).each(RELOADS)('after %s', (reload) => {
  it("Ubuntu's defaults drop a pod's packets, even if Cilium's devices are exempt", () => {
    const devicesOnly = { '90-a.conf': '-net.ipv4.conf.lxc*.rp_filter = 0\n' };
    expect(fateOfPacket({ ...UBUNTU, ...devicesOnly }, reload)).toBe('dropped');
  });

  it("quorate's files let them pass, also on a hardened host", () => {
    expect(fateOfPacket({ ...UBUNTU, ...OURS }, reload)).toBe('arrives');
    expect(fateOfPacket({ ...UBUNTU, ...HARDENED, ...OURS }, reload)).toBe('arrives');
  });
});

it('a wrong value is named with Cilium, and only then', () => {
  const loose = { ...facts, sysctls: { 'net.ipv4.conf.all.rp_filter': '2' } };
  expect(kernelDrift(spec, machine, loose)).toEqual(['net.ipv4.conf.all.rp_filter is 2 instead of 0']);
  expect(kernelDrift(flannel, machine, loose)).toEqual([]);
});
