// An etcd member starts without its data, and cannot reach the others.
import { expect, it } from 'vitest';
import { useSharedCluster } from '../../support/checks/health.ts';
import { ADDRESSES, CLUSTER, CLUSTER_FILE, mustOnMachine, mustRun, onMachine, quorate } from '../../support/cli.ts';
import { startWriting } from '../../support/clients/writer.ts';
import { expectMustListAgain, killAfter, takeWayOut, untilSituation } from '../../support/faults/recover.ts';
import { until } from '../../support/wait.ts';

useSharedCluster();

const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const CLOSE_PEER_PORT = `nft 'table inet report {
  chain input { type filter hook input priority -10; tcp dport 2380 drop; }
  chain output { type filter hook output priority -10; tcp dport 2380 drop; }
}'`;

it('is not replaced while a firewall is all that is wrong with it', async () => {
  await mustOnMachine('cp1', CLOSE_PEER_PORT);
  await mustOnMachine('cp1', 'ss -K -t sport = :2380 >/dev/null; pkill -KILL -x etcd');
  expect((await untilSituation('node-cut-off', 'etcd member of cp1')).found).toContain(
    'cp2 does not reach port 2380 of cp1',
  );
});

it('exits, and founds no cluster', async () => {
  await mustOnMachine(
    'cp1',
    'systemctl stop kubelet; pkill -KILL -x etcd; rm -r /var/lib/etcd/member; systemctl start kubelet',
  );
  await until('etcd has exited', async () => {
    const { stdout } = await quorate(['machine', 'logs', 'cp1', '--component', 'etcd', '-f', CLUSTER_FILE]);
    return stdout.includes('cannot fetch cluster info from peer urls');
  });
  expect((await onMachine('cp1', 'test -e /var/lib/etcd/member/wal')).exitCode).toBe(1);
  expect((await untilSituation('etcd-member-lost')).command).toBe('quorate etcd member replace cp1');
});

it('with flags that found a cluster, is the side that recover gives up', async () => {
  await mustOnMachine(
    'cp1',
    `sed -i s/--initial-cluster-state=existing/--initial-cluster-state=new/ ${MANIFEST}
pkill -KILL -x kube-apiserver; systemctl restart kubelet`,
  );
  const split = await untilSituation('etcd-split');
  expect(split.command).toBe('quorate recover split --discard cp1');
  expect((await quorate(['up', '--yes', '-f', CLUSTER_FILE])).stderr).toContain('code: ETCD_SPLIT');
  const discard = (side: string) => ['recover', 'split', '--discard', side, '--confirm', CLUSTER, '-f', CLUSTER_FILE];
  expect((await quorate(discard('cp2,cp3'))).stderr).toContain("no other side has the cluster's data");
  // Above the revision of the remaining side, as if the discarded side had taken more writes.
  const seen = '900000000';
  await killAfter('Stop one side of the split', discard('cp1').slice(0, -2));
  expect((await untilSituation('quorum-recovery-unfinished')).command).toBe(split.command);
  await mustRun(discard('cp1'));
  await expectMustListAgain(seen);
  const writer = await startWriting('split');
  await mustOnMachine('cp1', 'nft delete table inet report');
  await takeWayOut(await untilSituation('etcd-member-lost'));
  await writer.expectNothingLost();
  expect(await mustOnMachine('cp1', 'etcdctl member list')).toContain(ADDRESSES.cp3);
});
