// flannel's tunnels between three machines, as the kernel sees them: network namespaces with real VXLAN devices.
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { flannelChecks } from '../../../../src/cluster/network/flannel-tunnels.ts';
import type { ProbedConnection } from '../../../../src/cluster/network/network.ts';
import { shellJoin } from '../../../../src/core/text.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';

/** Machines 1 to 3 on one switch, with the entries that flannel makes. They vanish with the shell. */
const NETWORK = `set -e
mount -t tmpfs tmpfs /run
ip netns add switch
ip -n switch link add switch type bridge
ip -n switch link set switch up
for i in 1 2 3; do
  ip netns add w$i
  ip -n w$i link add eth0 type veth peer name w$i netns switch
  ip -n switch link set w$i master switch up
  ip -n w$i link set eth0 up
  ip -n w$i address add 192.0.2.$i/24 dev eth0
  ip -n w$i link add flannel.1 address 02:00:00:00:00:0$i type vxlan id 1 local 192.0.2.$i dev eth0 dstport 8472 nolearning
  ip -n w$i link set flannel.1 mtu 1450 up
  ip -n w$i address add 10.42.$i.0/32 dev flannel.1
  for other in 1 2 3; do
    [ $other != $i ] || continue
    ip -n w$i neigh add 10.42.$other.0 lladdr 02:00:00:00:00:0$other dev flannel.1 nud permanent
    bridge -n w$i fdb add 02:00:00:00:00:0$other dev flannel.1 dst 192.0.2.$other self permanent
    ip -n w$i route add 10.42.$other.0/24 via 10.42.$other.0 dev flannel.1 onlink
  done
done
`;

function inNewNetwork(script: string) {
  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  return execa('unshare', [...user, '--net', '--mount', 'sh', '-c', `${NETWORK}${script}`], { reject: false });
}

const canRun = ['ip', 'nft', 'perl'].every(hasProgram) && !(await inNewNetwork('ip netns exec w1 true')).failed;

// At the same time, because a tunnel is given some seconds to answer.
describe.skipIf(!canRun)(
  "flannel's tunnels (needs iproute2, nft, Perl, and a kernel with VXLAN)",
  { concurrent: true },
  () => {
    const nodes = ['w1', 'w2', 'w3'].map((name, index) => ({
      metadata: {
        name,
        annotations: {
          'flannel.alpha.coreos.com/backend-data': `{"VNI":1,"VtepMAC":"02:00:00:00:00:0${index + 1}"}`,
          'flannel.alpha.coreos.com/public-ip': `192.0.2.${index + 1}`,
        },
      },
      spec: { podCIDR: `10.42.${index + 1}.0/24` },
    }));
    let api: FakeApi;
    beforeAll(async () => {
      api = await startApi(recordingContext(), () => ({ body: { items: nodes } }));
    });
    afterAll(() => api.close());

    /** What w1 finds out of w2 and w3 after `trouble`. */
    async function probe(trouble: string): Promise<readonly ProbedConnection[]> {
      const check = (await flannelChecks(api.kube))('w1', ['w2', 'w3']);
      const command = shellJoin(['ip', 'netns', 'exec', 'w1', ...(check.command ?? [])]);
      const { stdout, stderr, exitCode } = await inNewNetwork(`${trouble}\n${command}`);
      expect([stderr, exitCode]).toEqual(['', 0]);
      const paths = check.read(stdout.split('\n').map((line) => line.split('\t')));
      // Otherwise every node of a large cluster would print all its entries.
      expect(stdout.includes('entry')).toBe(paths.some(({ cause }) => cause === 'entry'));
      return [...paths].sort((a, b) => a.to.localeCompare(b.to));
    }
    const path = (to: string, about: Partial<ProbedConnection> = {}) => ({
      ...{ from: 'w1', to, what: 'tunnel', answer: 'reached' },
      ...about,
    });

    it('are whole, also where a firewall lets nothing else in', async () => {
      const closed =
        'table inet x { chain x { type filter hook input priority 0; policy drop; udp dport 8472 accept; }; }';
      expect(await probe(`echo '${closed}' | ip netns exec w2 nft -f -`)).toEqual([path('w2'), path('w3')]);
    });

    it('are told apart: one that is blocked, and one that loses large packets', async () => {
      const blocked = 'table inet x { chain x { type filter hook input priority 0; ip saddr 192.0.2.1 drop; }; }';
      const trouble = `echo '${blocked}' | ip netns exec w2 nft -f -
echo 'table inet x { chain x { type filter hook input priority 0; meta length > 1400 drop; }; }' | ip netns exec w3 nft -f -`;
      expect(await probe(trouble)).toEqual([
        path('w2', { answer: 'silent', cause: 'blocked' }),
        path('w3', { answer: 'silent', cause: 'size' }),
      ]);
    });

    it.each([
      'ip -n w1 route del 10.42.2.0/24',
      'ip -n w1 neigh del 10.42.2.0 dev flannel.1',
      'bridge -n w1 fdb del 02:00:00:00:00:02 dev flannel.1 dst 192.0.2.2 self',
      'bridge -n w1 fdb replace 02:00:00:00:00:02 dev flannel.1 dst 192.0.2.9 self permanent',
    ])('lack an entry after: %s', async (trouble) => {
      expect(await probe(trouble)).toEqual([path('w2', { answer: 'silent', cause: 'entry', at: 'w1' }), path('w3')]);
    });

    it('are all broken where the device has another address than its node says', async () => {
      const cause = { answer: 'silent', cause: 'entry', at: 'w1' } as const;
      expect(await probe('ip -n w1 link set flannel.1 address 02:00:00:00:00:99')).toEqual([
        path('w2', cause),
        path('w3', cause),
      ]);
    });
  },
);
