// examples/rke2, applied against moto, and machines that boot with the user data of its instances.
import { appendFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../../support/wait.ts';
import { MOTO_PORT, startEmulator } from '../emulator.ts';
import { type Example, openExample } from '../workspace.ts';
import { type Instance, Instances } from './instances.ts';
import { type Network, openNetwork } from './network.ts';

type State = Awaited<ReturnType<Example['state']>>;
export type Type = 'server' | 'agent';

/** Those of five servers, so that the cluster can grow. */
const SERVER_ADDRESSES = ['10.0.1.11', '10.0.17.11', '10.0.33.11', '10.0.1.12', '10.0.17.12'];
const RECORDS = ['logs', 'calls', 'started', 'installed', 'nodes', 'hold'];

export const typeOf = (name: string): Type => (name.startsWith('cp') ? 'server' : 'agent');

export class Cluster {
  readonly example: Example;
  readonly network: Network;
  readonly instances: Instances;
  state: State;
  private hasBooted = false;

  private constructor(example: Example, network: Network, state: State) {
    this.example = example;
    this.network = network;
    this.state = state;
    this.instances = new Instances(network, this.value('aws_lb.this["api"]', 'dns_name'));
  }

  static async create(): Promise<Cluster> {
    const aws = await startEmulator();
    try {
      const example = await openExample(aws, 'rke2');
      const output = 'output "cluster_yaml" {\n  value = module.cluster.cluster_yaml\n}\n';
      await writeFile(join(example.directory, 'test.tf'), output);
      await example.tofu('apply', '-auto-approve');
      return new Cluster(example, await openNetwork(aws, SERVER_ADDRESSES), await example.state());
    } catch (error) {
      await aws.stop();
      throw error;
    }
  }

  value(address: string, attribute: string): string {
    const value = this.state[address]?.[attribute];
    if (typeof value !== 'string') throw new Error(`the state has no ${address}.${attribute}`);
    return value;
  }

  valueOfInstance(name: string, attribute: string): string {
    return this.value(`aws_instance.${typeOf(name) === 'server' ? 'control_plane' : 'machine'}["${name}"]`, attribute);
  }

  /** A request to one of moto's JSON services. */
  private async request(service: string, target: string, body: object): Promise<Record<string, unknown>> {
    const signing = ['--aws-sigv4', `aws:amz:eu-central-1:${service}`, '--user', 'test:test'];
    const headers = ['-H', `X-Amz-Target: ${target}`, '-H', 'Content-Type: application/x-amz-json-1.1'];
    const curl = ['curl', '-sS', '--fail-with-body', ...signing, ...headers, '-d', JSON.stringify(body)];
    return JSON.parse(await this.network.aws.must([...curl, `http://127.0.0.1:${MOTO_PORT}/`]));
  }

  table(action: string, body: object): Promise<Record<string, unknown>> {
    const TableName = this.value('aws_dynamodb_table.rke2[0]', 'name');
    return this.request('dynamodb', `DynamoDB_20120810.${action}`, { TableName, ...body });
  }

  secretName(type: Type): string {
    return this.value(`aws_secretsmanager_secret.rke2["${type}"]`, 'name');
  }

  async token(type: Type): Promise<string> {
    const body = { SecretId: this.secretName(type) };
    return String((await this.request('secretsmanager', 'secretsmanager.GetSecretValue', body)).SecretString);
  }

  /** Back to the moment after the apply: no machine has booted, and the table and the secrets are empty. */
  async reset(): Promise<void> {
    await this.instances.removeAll();
    for (const name of [...RECORDS, 'events']) await rm(this.path(name), { recursive: true, force: true });
    for (const name of RECORDS) await mkdir(this.path(name));
    for (const id of ['cluster', 'turn']) await this.table('DeleteItem', { Key: { id: { S: id } } });
    for (const Name of this.hasBooted ? [this.secretName('server'), this.secretName('agent')] : []) {
      const deletion = { SecretId: Name, ForceDeleteWithoutRecovery: true };
      await this.request('secretsmanager', 'secretsmanager.DeleteSecret', deletion);
      await this.request('secretsmanager', 'secretsmanager.CreateSecret', { Name });
    }
    for (const port of [6443, 9345] as const) await this.network.forward(port, true);
    await this.network.reachAws(true);
  }

  async boot(...names: readonly string[]): Promise<void> {
    this.hasBooted = true;
    for (const name of names) {
      const instance: Instance = {
        address: this.valueOfInstance(name, 'private_ip'),
        userData: this.valueOfInstance(name, 'user_data'),
      };
      await this.instances.start(name, instance);
    }
  }

  path(...parts: readonly string[]): string {
    return join(this.network.shared, ...parts);
  }

  /** Empty if the machines have not written it. */
  read(...parts: readonly string[]): Promise<string> {
    return readFile(this.path(...parts), 'utf8').catch(() => '');
  }

  /** What the doubles and the test have done, in order: `cp1 founds`, `cp2 joins`, `cp2 ready`, `cp1 resumes`. */
  async events(pattern = /./): Promise<readonly string[]> {
    return (await this.read('events')).split('\n').filter((line) => pattern.test(line));
  }

  note(event: string): Promise<void> {
    return appendFile(this.path('events'), `${event}\n`);
  }

  /** RKE2 on these machines does not become ready until `release`. */
  async hold(...names: readonly string[]): Promise<void> {
    for (const name of names) await writeFile(this.path('hold', name), '');
  }

  release(name: string): Promise<void> {
    return rm(this.path('hold', name), { force: true });
  }

  /** Resolves to the first match in the boot script's output since the machine was started. */
  async logs(name: string, pattern: RegExp): Promise<string> {
    return until(`${name} logs ${pattern}`, async () => {
      const log = await this.read('logs', name);
      const match = pattern.exec(log);
      if (match === null) throw new Error(`its log:\n${log}`);
      return match[0];
    });
  }

  async remove(): Promise<void> {
    await this.instances.removeAll();
    await this.network.remove();
    await this.network.aws.stop();
  }
}
