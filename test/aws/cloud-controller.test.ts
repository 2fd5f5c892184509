// The AWS cloud controller manager runs from quorate's manifests on three control planes, against moto.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import type { V1Lease, V1Node, V1Service } from '../../src/cluster/kube/api-types.ts';
import { controllerManagerObjects } from '../../src/node/addons/aws/controller-manager.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { importImage } from '../support/applications/image.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { CLUSTER_FILE, CONTROL_PLANES, mustOnMachine, mustRun, quorate, ROOT } from '../support/cli.ts';
import { apply, get, kubectl, type List } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';
import {
  type Account,
  ask,
  calledActions,
  connectToCluster,
  createAccount,
  machineAddress,
  packController,
  REGION,
} from './cloud-controller.ts';
import { type Emulator, startEmulator } from './emulator.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'ccm'));

const UNINITIALIZED = 'node.cloudprovider.kubernetes.io/uninitialized';
const SYSTEM = ['--namespace', 'kube-system'];
const PODS = [...SYSTEM, '--selector', 'k8s-app=aws-cloud-controller-manager'];
let moto: Emulator;
let account: Account;
let file: string;

const providerID = (name: string) => `aws:///${account.instances[name]?.zone}/${account.instances[name]?.id}`;
const nodes = async () => (await get<List<V1Node>>('nodes')).items;
const taintsOf = ({ spec }: V1Node) => (spec?.taints ?? []).map(({ key }) => key);
const leader = async () =>
  (await get<V1Lease>('lease', 'cloud-controller-manager', ...SYSTEM)).spec?.holderIdentity?.split('_')[0] ?? '';
const eventually = (what: string, check: () => Promise<void>) =>
  until(what, () => check().then(() => true), { everyMs: 2_000 });

/** With `external`, the file has no zones: the controller must find them. */
function clusterFile(cloud: { provider: string; volumes?: false }): string {
  const document = parse(readFileSync(CLUSTER_FILE, 'utf8'));
  const machines = document.spec.machines.map(({ zone, ...machine }: { name: string; zone: string }, at: number) => ({
    ...{ ...machine, address: machineAddress(at), providerID: providerID(machine.name) },
    ...(cloud.provider === 'aws' && { zone }),
  }));
  return stringify({ ...document, spec: { ...document.spec, cloud, machines } });
}

const ownFile = () => clusterFile({ provider: 'aws', volumes: false });
const manifests = () => JSON.stringify(controllerManagerObjects(parseSpec(ownFile(), 'cluster.yaml').spec));

beforeAll(async () => {
  moto = await startEmulator();
  return moto.stop;
});

beforeAll(async () => {
  account = await createAccount(moto);
  const archive = await packController(/"image":"(.+?)"/.exec(manifests())?.[1] ?? '', account, moto.directory);
  file = join(moto.directory, 'cluster.yaml');
  writeFileSync(file, clusterFile({ provider: 'external' }));
  const remove = await buildForSuite('ccm', file);
  for (const name of CONTROL_PLANES) {
    // This host may have a real metadata service.
    await mustOnMachine(name, 'ip route replace prohibit 169.254.0.0/16');
    await importImage(file, name, archive);
  }
  const disconnect = await connectToCluster(moto);
  return async () => {
    disconnect();
    await remove();
  };
});

it('with provider external: nodes get their zone from the controller, and lose their taint', async () => {
  for (const node of await nodes()) expect(taintsOf(node)).toContain(UNINITIALIZED);
  const initializing = manifests()
    .replace(',-cloud-node-controller', '')
    .replace('"tolerations":[', `$&{"key":"${UNINITIALIZED}","operator":"Exists"},`);
  await apply(...JSON.parse(initializing));
  await eventually('no node is tainted', async () => expect((await nodes()).flatMap(taintsOf)).toEqual([]));
  await expectNodesInTheirZones();
  await kubectl(['delete', '--cascade=foreground', '-f', '-'], {
    input: `{"apiVersion":"v1","kind":"List","items":${initializing}}`,
  });
});

it('with provider aws: nodes have provider ID and zone and no taint, and the cluster is healthy', async () => {
  writeFileSync(file, ownFile());
  await mustRun(['up', '--yes', '-f', file]);
  await kubectl(['rollout', 'status', 'daemonset/aws-cloud-controller-manager', ...SYSTEM]);
  await expectHealthy(file);
  await expectNodesInTheirZones();
  expect((await nodes()).flatMap(taintsOf)).toEqual([]);
});

async function expectNodesInTheirZones(): Promise<void> {
  const found = (await nodes()).map(({ metadata, spec }) => ({ ...spec, labels: metadata?.labels }));
  expect(found).toMatchObject(
    CONTROL_PLANES.map((name) => ({
      providerID: providerID(name),
      labels: { 'topology.kubernetes.io/zone': account.instances[name]?.zone, 'topology.kubernetes.io/region': REGION },
    })),
  );
}

it.each([
  ['classic', {}, 'elb describe-load-balancers --query LoadBalancerDescriptions[].DNSName'],
  [
    'network',
    { 'service.beta.kubernetes.io/aws-load-balancer-type': 'nlb' },
    'elbv2 describe-load-balancers --query LoadBalancers[].DNSName',
  ],
])('creates and deletes a %s load balancer for a Service', async (name, annotations, list) => {
  const spec = { type: 'LoadBalancer', ports: [{ port: 80 }] };
  await apply({ apiVersion: 'v1', kind: 'Service', metadata: { name, annotations }, spec });
  const hostname = await until(
    'the Service has a host name',
    async () => (await get<V1Service>('service', name)).status?.loadBalancer?.ingress?.[0]?.hostname,
    { everyMs: 2_000 },
  );
  expect(await ask(moto, list)).toBe(hostname);
  await kubectl(['delete', 'service', name]);
  expect(await ask(moto, list)).toBe('');
});

it('is denied nothing by its roles', async () => {
  const log = await kubectl(['logs', '--tail=-1', ...PODS]);
  expect(log).toContain('Ensuring load balancer');
  expect(log.split('\n').filter((line) => /forbidden/i.test(line))).toEqual([]);
});

it('has a standby that takes over, keeps the node of a stopped instance, and deletes that of a terminated one', async () => {
  const lost = await leader();
  const instance = `--instance-ids ${account.instances[lost]?.id}`;
  await mustRun(['machine', 'kill', lost, '--yes', '-f', file]);
  await ask(moto, `ec2 stop-instances ${instance}`);
  await eventually('the node is shut down', async () =>
    expect(taintsOf(await get<V1Node>('node', lost))).toContain('node.cloudprovider.kubernetes.io/shutdown'),
  );
  const others = CONTROL_PLANES.filter((name) => name !== lost);
  expect(others).toContain(await leader());
  await ask(moto, `ec2 terminate-instances ${instance}`);
  await eventually('the node is deleted', async () =>
    expect((await nodes()).map(({ metadata }) => metadata?.name)).toEqual(others),
  );
  const { stdout } = await quorate(['diagnose', '-f', file]);
  process.stdout.write(`leader: ${lost}, then ${await leader()}\n${stdout}\n`);
  expect(stdout).toContain(`control plane ${lost} is down`);
  expect(stdout).not.toMatch(/refuses new pods|Node is not ready/);
});

it("calls only what the module's IAM policy allows", async () => {
  const policy = readFileSync(join(ROOT, 'deploy/aws/cloud-integration.tf'), 'utf8');
  const allowed = [...policy.matchAll(/"([a-z\d]+:[A-Z][\w*]+)"/g)].map(
    ([, action = '']) => new RegExp(`^${action.replace('*', '.*')}$`),
  );
  const called = await calledActions(moto);
  process.stdout.write(`${called.join('\n')}\n`);
  expect(called).toEqual(expect.arrayContaining(['ec2:DescribeInstances', 'elasticloadbalancing:RegisterTargets']));
  expect(called.filter((action) => !allowed.some((pattern) => pattern.test(action)))).toEqual([]);
});
