import { createToolbox } from '../../change/engine/toolbox.ts';
import { failed, ok } from '../../cluster/findings/condition.ts';
import { dataDamage } from '../../drills/faults/etcd-data.ts';
import { faultDirectory } from '../../drills/faults/script-fault.ts';
import { initialCluster, peerURL } from '../../node/control-plane/etcd.ts';
import { ETCD_DATA_DIR, ETCD_MANIFEST } from '../../node/paths.ts';
import { controlPlanes } from '../../spec/types.ts';
import type { Exercise, Goal, LabTools } from '../exercise.ts';
import { HEALTHY_CLUSTER_GOALS, ordersPreserved } from '../goals.ts';
import { memberId } from '../kubeadm/solution.ts';
import { machineOf } from '../scene.ts';

const ANSWER = '/root/unhealthy-member';

const found: Goal = {
  id: 'answer',
  title: `${ANSWER} on cp1 has the name of the unhealthy member`,
  check: async ({ ctx, fleet, notes }) => {
    const text = await fleet.machine('cp1').readFile(ctx, ANSWER);
    if (text === undefined) return failed('the file does not exist');
    const answer = Buffer.from(text).toString().trim();
    return answer === notes.member ? ok(answer) : failed(`the file contains "${answer.slice(0, 40)}"`);
  },
};

/** The drill's script leaves the data damaged, and healing removes only its own traces. */
async function damage({ ctx, fleet }: LabTools, name: string): Promise<void> {
  const tools = createToolbox(fleet);
  const targets = [machineOf(fleet.spec, name)];
  const fault = { id: 'lab-etcd-member', targets, options: { what: 'db' }, watchdogSeconds: 600 };
  await dataDamage.prepare?.(ctx, tools, fault);
  await dataDamage.inject(ctx, tools, fault);
  await fleet.machine(name).exec(ctx, ['sh', `${faultDirectory(fault)}/heal.sh`, 'heal']);
}

export const etcdMember: Exercise = {
  name: 'etcd-member',
  title: 'Find and replace an unhealthy etcd member',
  minutes: 20,
  begins: 'cluster',
  setUp: async (workshop) => {
    const member = Math.random() < 0.5 ? 'cp2' : 'cp3';
    await damage(workshop, member);
    return { member };
  },
  task: () => `One of the three etcd members is unhealthy. The cluster still works, but it does not survive
another failure.

- Find the member, and write its name to ${ANSWER} on cp1.
- Repair etcd: three healthy members on the same machines, without loss of data.

In a root shell of a control plane, kubectl and etcdctl find their certificates themselves.`,
  hints: ({ spec, notes: { member } }) => [
    'etcdctl endpoint health --cluster checks all members.',
    `Read the log of the member: quorate machine logs ${member} --component etcd --cluster ${spec.name}. A damaged database cannot be repaired, but the other two members have all the data.`,
    'Remove the member from etcd, delete its data, add it again, and start it with --initial-cluster-state=existing and all three members in --initial-cluster. Stop the kubelet meanwhile, or it restarts etcd too early.',
  ],
  solution: ({ spec, notes: { member = '' } }) => [
    {
      does: 'Find the member. health exits with an error, because one member does not respond.',
      on: ['cp1'],
      run: `etcdctl endpoint health --cluster || true
echo ${member} > ${ANSWER}`,
    },
    {
      does: 'Stop the member, and delete its data. While the kubelet is stopped, it does not restart etcd.',
      on: [member],
      run: `systemctl stop kubelet
pkill -x etcd || true
rm -rf ${ETCD_DATA_DIR}/member`,
    },
    {
      does: 'Remove the member and add it again. It gets a new ID.',
      on: ['cp1'],
      run: `etcdctl member remove "${memberId(member)}"
etcdctl member add ${member} --peer-urls=${peerURL(machineOf(spec, member))}`,
    },
    {
      does: 'Configure the member to join the existing cluster, and start it. It copies the data from the leader.',
      on: [member],
      run: `sed -i '/--initial-cluster/d' ${ETCD_MANIFEST}
sed -i 's|^\\( *- \\)--name=.*|&\\n\\1--initial-cluster=${initialCluster(controlPlanes(spec))}\\n\\1--initial-cluster-state=existing|' ${ETCD_MANIFEST}
systemctl start kubelet`,
    },
  ],
  goals: [found, ...HEALTHY_CLUSTER_GOALS, ordersPreserved],
};
