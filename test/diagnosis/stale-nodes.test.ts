// Nodes that respond but serve an old state: kubernetes #38372, coredns #3780, metallb #589.
import { afterAll, beforeAll, it } from 'vitest';
import { answerAt, removeWorkload, startWorkload } from '../support/applications/workload.ts';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { ADDRESSES, mustOnMachine } from '../support/cli.ts';
import { takeWayOut, untilSituation } from '../support/faults/recover.ts';
import { kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();
beforeAll(startWorkload);
afterAll(removeWorkload);

const field = (path: string, ...what: readonly string[]) =>
  until(path, async () => (await kubectl(['get', ...what, '-o', `jsonpath={${path}}`])).trim() || undefined);
const repair = async (about: string) => takeWayOut(await untilSituation('services-unreachable', about));
const replacePods = () => kubectl(['delete', 'pod', '-l', 'app=web', '--now']);

it('a kube-proxy that hangs is named, and otherwise restarts by itself', async () => {
  const freeze = () => mustOnMachine('w1', 'kill -STOP $(pgrep -x kube-proxy)');
  await freeze();
  await replacePods();
  // On a slow host the kubelet may be first.
  const again = setInterval(() => freeze().catch(() => {}), 30_000);
  const found = await untilSituation('services-unreachable', 'kube-proxy on w1 hangs').finally(() =>
    clearInterval(again),
  );
  await takeWayOut(found);
  await until('the Service works at w1', () => answerAt('w1'));
  await expectHealthy();
  await freeze();
  const pod = ['pod', '-n', 'kube-system', '-l', 'k8s-app=kube-proxy', '--field-selector', 'spec.nodeName=w1'];
  await field('.items[0].status.containerStatuses[0].lastState.terminated', ...pod);
});

it('a CoreDNS pod with the former DNS server of its machine is replaced', async () => {
  await mustOnMachine('w2', `cp /etc/resolv.conf /run/resolv.kept; echo nameserver ${ADDRESSES.cp1} >/etc/resolv.conf`);
  try {
    await repair(`/etc/resolv.conf of the machine has ${ADDRESSES.cp1}`);
    await expectHealthy();
  } finally {
    await mustOnMachine('w2', 'cat /run/resolv.kept >/etc/resolv.conf');
    await repair(`on w2 forwards to ${ADDRESSES.cp1}`);
  }
});

it('a node that is cut off from the API gives up the address of a Service', async () => {
  await kubectl(['patch', 'service', 'web', '-p', '{"spec":{"type":"LoadBalancer"}}']);
  const address = await field('.status.loadBalancer.ingress[0].ip', 'service', 'web');
  const holder = await field('.items[?(@.status.serviceName=="web")].status.node', 'servicel2statuses', '-A');
  const other = holder === 'w1' ? 'w2' : 'w1';
  const cut = 'chain out { type filter hook postrouting priority -10; oifname != "lo" tcp dport 6443 drop; }';
  await mustOnMachine(holder, `nft 'table ip cut { ${cut}; }'`);
  try {
    await kubectl(['delete', 'pod', '-l', 'app=web', '--now', '--field-selector', `spec.nodeName=${other}`]);
    await repair(`${holder} still announces default/web (${address})`);
    const signal = () => AbortSignal.timeout(3_000);
    await until('the address leads to the new pod', async () => {
      const name = await (
        await fetch(`http://${address}/hostname`, { signal: signal(), headers: { connection: 'close' } })
      ).text();
      return (await field('.spec.nodeName', 'pod', name)) === other;
    });
  } finally {
    await mustOnMachine(holder, 'nft delete table ip cut');
    await kubectl(['label', 'node', holder, 'node.kubernetes.io/exclude-from-external-load-balancers-']);
  }
});
