// Settings of a running kubelet: policies that need a drain and a removed state file, and flags that people added.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { useSharedCluster } from '../../support/checks/health.ts';
import { CLUSTER_FILE, mustOnMachine, mustRun, onCluster, quorate } from '../../support/cli.ts';
import { get, kubectl } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';

useSharedCluster();

const machinesIn = (file: string): { name: string; kubelet?: object }[] =>
  parse(readFileSync(file, 'utf8')).spec.machines;
const NODE = 'w1';
const INDEX = machinesIn(CLUSTER_FILE).findIndex(({ name }) => name === NODE);
const withKubelet = (fields: object) => variant((file) => file.setIn(['spec', 'machines', INDEX, 'kubelet'], fields));

const STATIC = {
  cpuManagerPolicy: 'static',
  reservedSystemCPUs: '0',
  memoryManagerPolicy: 'Static',
  reservedMemory: [{ numaNode: 0, limits: { memory: '100Mi' } }],
};
/** The kubelet exits on this after its managers have written their state. */
const FAILING = { enforceNodeAllocatable: ['pods', 'system-reserved'], systemReservedCgroup: '/missing' };

async function expectPolicies(...policies: readonly string[]): Promise<void> {
  const states = await mustOnMachine(
    NODE,
    'cd /var/lib/kubelet; cat cpu_manager_state; echo; cat memory_manager_state',
  );
  expect(states.split('\n').map((state) => /policyName\W+(\w+)/.exec(state)?.[1])).toEqual(policies);
  const { spec, status } = await get<{ spec: object; status: { conditions: object[] } }>('node', NODE);
  expect(spec).not.toHaveProperty('unschedulable');
  expect(status.conditions).toContainEqual(expect.objectContaining({ type: 'Ready', status: 'True' }));
}

async function expectRollback(file: string): Promise<void> {
  const { stderr } = await quorate(['up', '--yes', '-f', file]);
  expect(stderr).toContain('code: ROLLED_BACK');
  expect(stderr).toContain('/missing');
}

it('static policies that fail are rolled back, and the old kubelet starts', async () => {
  const { reservedSystemCPUs: _, ...policies } = STATIC;
  await expectRollback(await withKubelet({ ...policies, systemReserved: { cpu: '500m' }, ...FAILING }));
  await expectPolicies('none', 'None');
});

it('a running node gets static policies, keeps them in a rollback, and loses them again', async () => {
  const file = await withKubelet(STATIC);
  const { stdout: plan } = await mustRun(['plan', '-f', file]);
  expect(plan).toContain('drains the node first, because of cpuManagerPolicy, memoryManagerPolicy');
  expect(plan).toContain('removes /var/lib/kubelet/cpu_manager_state');
  await mustRun(['up', '--yes', '-f', file]);
  await expectPolicies('static', 'Static');
  await expectRollback(await withKubelet(FAILING));
  await expectPolicies('static', 'Static');
  await onCluster('up', '--yes');
  await expectPolicies('none', 'None');
});

it('import settings --yes keeps the usual flags, and lists the one that it cannot keep', async () => {
  const flags = '--max-pods=200 --system-reserved=cpu=500m,memory=1Gi --eviction-hard=memory.available<500Mi';
  const file = await variant(() => {});
  await mustOnMachine(NODE, `sed -i 's|"$| ${flags} --lock-file=/run/k.lock"|' /var/lib/kubelet/kubeadm-flags.env`);
  const { stdout } = await mustRun(['import', 'settings', '--yes', '-f', file]);
  expect(stdout).toMatch(/Not kept, and reverted by quorate up\n.*\n +\+ --lock-file=\/run\/k.lock/);
  expect(machinesIn(file)[INDEX]?.kubelet).toEqual({
    maxPods: 200,
    systemReserved: { cpu: '500m', memory: '1Gi' },
    evictionHard: { 'memory.available': '500Mi' },
  });
  await mustRun(['up', '--yes', '-f', file]);
  const { kubeletconfig } = JSON.parse(await kubectl(['get', '--raw', `/api/v1/nodes/${NODE}/proxy/configz`]));
  expect(kubeletconfig).toMatchObject(machinesIn(file)[INDEX]?.kubelet ?? {});
});
