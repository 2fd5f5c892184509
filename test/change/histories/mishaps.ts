// What happens to machines, and what their owner does about it by hand.
import type { Cluster } from './cluster.ts';
import type { Mishap } from './plan.ts';

interface Definition {
  inject(cluster: Cluster, machines: readonly string[]): Promise<unknown>;
  /** Absent: quorate has a command for it. */
  repair?(cluster: Cluster, machine: string): Promise<unknown>;
}

const onEach = (script: string) => (cluster: Cluster, machines: readonly string[]) =>
  Promise.all(machines.map((name) => cluster.mustOn(name, `set -e\n${script}`)));

const STOP_ETCD = `systemctl stop kubelet
pkill -KILL -x etcd || true
while pgrep -x etcd >/dev/null; do sleep 0.2; done`;

/** Returns once etcd has started again, and either serves or has exited. */
const START_ETCD = `truncate -s 0 /var/log/pods/kube-system_etcd-*/etcd/*.log
systemctl start kubelet
until grep -qsE 'ready to serve client|"level":"(fatal|panic)"' /var/log/pods/kube-system_etcd-*/etcd/*.log; do
  [ $((waited += 1)) -lt 600 ]
  sleep 1
done`;

async function reboot(cluster: Cluster, machine: string): Promise<void> {
  await cluster.must('machine', 'kill', machine);
  await cluster.must('machine', 'start', machine);
}

export const MISHAPS: Readonly<Record<Mishap, Definition>> = {
  'power-cut': { inject: (cluster, machines) => cluster.must('machine', 'kill', ...machines) },
  // All containers end, as at a boot. The next real boot mounts the disk again.
  'missing-disk': {
    inject: onEach(`${STOP_ETCD}
ctr -n k8s.io tasks ls -q | xargs -rn 1 ctr -n k8s.io tasks kill -s KILL 2>/dev/null || true
umount --lazy /var/lib/etcd
${START_ETCD}`),
    repair: reboot,
  },
  // Only etcd's container restarts, so no init container runs.
  'empty-disk': { inject: onEach(`${STOP_ETCD}\nfind /var/lib/etcd -mindepth 1 -delete\n${START_ETCD}`) },
  'full-disk': {
    inject: onEach(`${STOP_ETCD}
mkdir /run/small
mount -t tmpfs -o size=400m,mode=700,uid=etcd small /run/small
cp -a /var/lib/etcd/member /run/small
rm -f /run/small/member/wal/*.tmp
mount --bind /run/small /var/lib/etcd
cat /dev/zero > /var/lib/etcd/filler 2>/dev/null || true
systemctl start kubelet`),
    repair: (cluster, machine) =>
      onEach(`${STOP_ETCD}
umount --lazy /var/lib/etcd
rm -r /var/lib/etcd/member
cp -a /run/small/member /var/lib/etcd
umount --lazy /run/small
rmdir /run/small
systemctl start kubelet`)(cluster, [machine]),
  },
  // The operator's host still reaches the machine.
  partition: {
    inject: (cluster, machines) => {
      const others = cluster.machines.filter((name) => !machines.includes(name)).map((name) => cluster.address(name));
      const chain = (hook: string, field: string) =>
        `chain ${hook} { type filter hook ${hook} priority -10; ip ${field} { ${others.join(', ')} } drop; }`;
      const table = `table inet partition { ${chain('input', 'saddr')}; ${chain('output', 'daddr')}; }`;
      return onEach(`nft '${table}'`)(cluster, machines);
    },
    repair: (cluster, machine) => cluster.on(machine, 'nft delete table inet partition'),
  },
  'flushed-firewall': { inject: onEach('nft flush ruleset') },
};
