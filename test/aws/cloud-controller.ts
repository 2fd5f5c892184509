// Upstream's cloud controller manager for AWS, and an account in moto that the cluster's machines reach.
import { join } from 'node:path';
import { execa } from 'execa';
import { textEntry } from '../../src/artifacts/oci.ts';
import { addressOf, CLUSTER, CONTROL_PLANES } from '../support/cli.ts';
import { openWorkspace } from '../support/upstream/build.ts';
import { copyOf, packImage } from '../support/upstream/image.ts';
import { type Emulator, IMAGES, MOTO_PORT } from './emulator.ts';

const MODULE = {
  path: 'k8s.io/cloud-provider-aws',
  version: 'v1.37.0',
  sum: 'h1:PlzT2MSdbNq9b4iJTgnl7C3psBGZzSj3Ga8A6FpZS7Y=',
};
export const REGION = 'eu-central-1';
/** Tells the controller's calls from those of the test. */
const ACCESS_KEY = 'controller';
const MOTO_ADDRESS = addressOf(9);

export interface Account {
  readonly vpc: string;
  /** By machine. */
  readonly instances: Readonly<Record<string, { readonly id: string; readonly zone: string; readonly subnet: string }>>;
}

export const ask = async ({ must }: Emulator, words: string): Promise<string> =>
  (await must(['aws', ...words.split(' '), '--output', 'text'])).trim();

/** An instance for each control plane, with its address and in a zone of its own. */
export async function createAccount(moto: Emulator): Promise<Account> {
  const tagged = (type: string) =>
    `--tag-specifications ResourceType=${type},Tags=[{Key=kubernetes.io/cluster/${CLUSTER},Value=owned}]`;
  const vpc = await ask(moto, `ec2 create-vpc --cidr-block ${addressOf(0)}/24 --query Vpc.VpcId`);
  const group = await ask(
    moto,
    `ec2 create-security-group --group-name nodes --description nodes --vpc-id ${vpc} ${tagged('security-group')} --query GroupId`,
  );
  // The controller puts load balancers into subnets with a route to a gateway.
  const gateway = await ask(moto, 'ec2 create-internet-gateway --query InternetGateway.InternetGatewayId');
  await ask(moto, `ec2 attach-internet-gateway --internet-gateway-id ${gateway} --vpc-id ${vpc}`);
  const table = await ask(
    moto,
    `ec2 describe-route-tables --filters Name=vpc-id,Values=${vpc} --query RouteTables[0].RouteTableId`,
  );
  await ask(
    moto,
    `ec2 create-route --route-table-id ${table} --destination-cidr-block 0.0.0.0/0 --gateway-id ${gateway}`,
  );
  const instances = CONTROL_PLANES.map(async (name, index) => {
    const zone = REGION + 'abc'[index];
    const subnet = await ask(
      moto,
      `ec2 create-subnet --vpc-id ${vpc} --cidr-block ${addressOf(64 * index)}/26 --availability-zone ${zone} ${tagged('subnet')} --query Subnet.SubnetId`,
    );
    const id = await ask(
      moto,
      `ec2 run-instances --image-id ${IMAGES.amd64} --instance-type t3.large --subnet-id ${subnet} --security-group-ids ${group} --private-ip-address ${machineAddress(index)} ${tagged('instance')} --query Instances[0].InstanceId`,
    );
    return [name, { id, zone, subnet }];
  });
  return { vpc, instances: Object.fromEntries(await Promise.all(instances)) };
}

export const machineAddress = (index: number): string => addressOf(64 * index + 11);

/** The image has what an instance would read from the metadata service, so the manifests stay as they are. */
export async function packController(reference: string, { vpc, instances }: Account, into: string): Promise<string> {
  const { compile } = await openWorkspace('cloud-provider-aws', MODULE);
  const program = await compile('program', `${MODULE.path}/cmd/aws-cloud-controller-manager`);
  const settings = { Region: REGION, VPC: vpc, SubnetID: instances.cp1?.subnet, KubernetesClusterID: CLUSTER };
  const config = ['[Global]', ...Object.entries(settings).map(([key, value]) => `${key} = ${value}`), ''].join('\n');
  const env = [
    'AWS_EC2_METADATA_DISABLED=true',
    `AWS_ENDPOINT_URL=http://${MOTO_ADDRESS}:${MOTO_PORT}`,
    `AWS_ACCESS_KEY_ID=${ACCESS_KEY}`,
    'AWS_SECRET_ACCESS_KEY=test',
  ];
  const files = [await copyOf(program, 'controller'), textEntry('cloud.conf', config)];
  const entrypoint = ['/controller', '--cloud-config=/cloud.conf'];
  return packImage({ reference, entrypoint, env, files }, join(into, 'controller.tar'));
}

/** Gives moto's namespace a port of the bridge, and no route beyond it. Returns the function that disconnects it. */
export async function connectToCluster({ pid, must }: Emulator): Promise<() => void> {
  const bridge = /dev (\S+)/.exec((await execa('ip', ['route', 'show', `${addressOf(0)}/24`])).stdout)?.[1] ?? '';
  const link = `moto${pid}`;
  await execa('ip', ['link', 'add', link, 'up', 'master', bridge, 'type', 'veth', 'peer', 'eth0', 'netns', `${pid}`]);
  await must(['sh', '-c', `ip address add ${MOTO_ADDRESS}/24 dev eth0 && ip link set eth0 up`]);
  const relay = [`TCP-LISTEN:${MOTO_PORT},bind=${MOTO_ADDRESS},fork`, `TCP:127.0.0.1:${MOTO_PORT}`];
  const socat = execa('nsenter', [`--target=${pid}`, '--net', 'socat', ...relay], { reject: false });
  await recorder({ must }, 'start-recording', 'POST');
  return () => void socat.kill();
}

const recorder = ({ must }: Pick<Emulator, 'must'>, verb: string, method = 'GET') =>
  must(['curl', '-fsS', '-X', method, `http://127.0.0.1:${MOTO_PORT}/moto-api/recorder/${verb}`]);

/** The IAM actions that the controller has called, such as ec2:DescribeInstances. */
export async function calledActions(moto: Emulator): Promise<readonly string[]> {
  const lines = (await recorder(moto, 'download-recording')).split('\n').filter(Boolean);
  const actions = lines.flatMap((line) => {
    const { headers, body } = JSON.parse(line) as { headers: Record<string, string>; body: string };
    const [, key, service] = /Credential=(\w+)\/\d+\/[^/]+\/([^/]+)/.exec(headers.Authorization ?? '') ?? [];
    const action = new URLSearchParams(Buffer.from(body, 'base64').toString()).get('Action');
    return key === ACCESS_KEY ? [`${service}:${action}`] : [];
  });
  return [...new Set(actions)].sort();
}
