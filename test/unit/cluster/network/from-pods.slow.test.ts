// Probes from a machine and from its pods, against the real kernel: network namespaces without an uplink.
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { runProbe } from '../../../../src/cluster/failover/probe.ts';
import { dial } from '../../../../src/cluster/network/dial.ts';
import { parseAttempts, SERVICES_SCRIPT } from '../../../../src/cluster/network/service-access.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { shellJoin } from '../../../../src/core/text.ts';
import { createFleet, type Fleet } from '../../../../src/machines/fleet.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';

const PEER = '192.0.2.2';
/** Listens as a kubelet and as CoreDNS, and resolves every name to itself. */
const SERVER = `use IO::Socket::INET;
my @open = map { IO::Socket::INET->new(LocalPort => $_, Listen => 50) } 53, 10250;
my $dns = IO::Socket::INET->new(LocalPort => 53, Proto => "udp");
exit if fork;
while ($dns->recv(my $query, 512)) { $dns->send($query . pack("n3 N n", 0xc00c, 1, 1, 30, 4) . inet_aton("${PEER}")) }`;

/** A machine that routes between its pod and a peer. Three killed pods have left their files. */
const NETWORK = `set -e
mount -t tmpfs tmpfs /run
attach() {
  ip netns add $1
  ip link add to-$1 up type veth peer name eth0 netns $1
  ip address add $2.1/24 dev to-$1
  ip -n $1 address add $2.2/24 dev eth0
  ip -n $1 link set eth0 up
  ip -n $1 route add default via $2.1
}
attach other 192.0.2
attach cni-d 10.42.0
touch /run/netns/cni-a /run/netns/cni-b /run/netns/cni-c
echo 1 > /proc/sys/net/ipv4/ip_forward
ip netns exec other perl -e '${SERVER}'
`;

function inNewNetwork(trouble: string, argv: readonly string[]) {
  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  const script = `${NETWORK}${trouble}\n${shellJoin(argv)}`;
  return execa('unshare', [...user, '--net', '--pid', '--fork', '--mount-proc', 'sh', '-c', script], { reject: false });
}

function fleetAfter(trouble: string): Fleet {
  const answer = async ({ argv }: { readonly argv: readonly string[] }) => {
    const { stdout, stderr, exitCode } = await inNewNetwork(trouble, argv);
    return { stdout, stderr, exitCode };
  };
  const driver = createFakeDriver({ power: 'running', rules: [{ when: () => true, answer }] });
  return createFleet(makeSpec(), () => driver);
}

const rule = (hook: string, verdict: string) =>
  `nft 'table ip x { chain x { type filter hook ${hook} priority 0; ${verdict}; }; }'`;
const REJECTS = `ip netns exec other ${rule('input', 'reject')}`;
const IS_CLOSED = `ip netns exec other ${rule('input', 'meta l4proto tcp reject with tcp reset')}`;
const DROPS_PODS = rule('forward', 'drop');
const WITHOUT_SETNS = 'sh() { setpriv --bounding-set=-sys_admin --inh-caps=-sys_admin sh "$@"; }';
const canRun = ['ip', 'nft', 'perl'].every(hasProgram) && !(await inNewNetwork(REJECTS, ['true'])).failed;

describe.skipIf(!canRun)('probes (need iproute2, nft and Perl)', { concurrent: true }, () => {
  it.each([
    ['nothing is wrong', '', true, 'reached', 'reached'],
    ['the machine does not forward', DROPS_PODS, true, 'reached', 'pods-only'],
    ['no pod runs', `${DROPS_PODS}; umount /run/netns/cni-d`, true, 'reached', 'reached'],
    ['the peer is off', 'ip -n other link set eth0 down', true, 'silent', 'silent'],
    ['a firewall rejects', REJECTS, true, 'silent', 'silent'],
    ['a pod that is not ready refuses', IS_CLOSED, false, 'silent', 'reached'],
    ['pods cannot be entered', `${DROPS_PODS}; ${WITHOUT_SETNS}`, true, 'reached', 'unchecked'],
    ['Perl fails', 'export PERL5OPT=-MAbsent', true, 'unchecked', 'unchecked'],
  ])('of a kubelet and a pod, when %s', async (_when, trouble, isReady, kubelet, pod) => {
    const { paths } = await dial(silentContext(), fleetAfter(trouble), {
      from: 'cp1',
      kubelets: [makeMachine({ name: 'w1', address: PEER })],
      pods: [{ node: 'w1', ip: PEER, isReady }],
    });
    expect(Object.fromEntries(paths.map(({ what, answer }) => [what, answer]))).toEqual({ kubelet, pod });
  });

  it.each([
    ['a closed port', IS_CLOSED, 'refused'],
    ['a firewall that rejects', REJECTS, 'silent'],
  ])('of a failover path tell %s', async (_what, trouble, answer) => {
    const answers = await runProbe(silentContext(), fleetAfter(trouble).machine('cp1'), [`${PEER} 53`]);
    expect(answers.get(`${PEER} 53`)).toBe(answer);
  });

  it.each([
    ['pod', '', ['pod ok ok']],
    ['pod', 'umount /run/netns/cni-d', ['machine ok ok']],
    ['pod', DROPS_PODS, ['machine ok ok', 'pod timeout timeout']],
    ['pod', 'ip -n cni-d route del default', ['machine ok ok', 'pod no-route no-route']],
    ['pod', WITHOUT_SETNS, []],
    ['machine', '', ['machine ok ok']],
    ['machine', rule('input', 'drop'), ['machine timeout timeout', 'pod ok ok']],
  ])('of Services start with the %s, after: %s', async (first, trouble, expected) => {
    const script = `pgrep() { echo 7 kubelet --cluster-dns=${PEER}; }\n${SERVICES_SCRIPT}`;
    const { stdout } = await inNewNetwork(trouble, ['sh', '-c', script, 'use', first, `${PEER} 53`, 'a', '53']);
    const attempts = parseAttempts(stdout, PEER);
    expect(attempts.map(({ origin, service, dns }) => `${origin} ${service} ${dns}`).sort()).toEqual(expected);
  });
});
