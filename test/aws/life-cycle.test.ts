// Each example from the first apply to the last, with OpenTofu and the AWS provider against moto.
import { readdirSync, readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseSpec } from '../../src/spec/load.ts';
import { LIMITS } from '../support/checks/limits.ts';
import { ROOT } from '../support/cli.ts';
import { type Emulator, startEmulator } from './emulator.ts';
import { type Example, openExample } from './workspace.ts';

interface Row {
  readonly example: string;
  /** As the example comes. It grows by two of each. */
  readonly controlPlanes: number;
  readonly workers: number;
  /** The cluster's name, if quorate builds it. */
  readonly cluster?: string;
  /** It has a DNS record and backups, and is the example of the guide. */
  readonly isGuide?: boolean;
}

const ROWS: readonly Row[] = [
  { example: 'development', controlPlanes: 1, workers: 2, cluster: 'dev' },
  { example: 'production', controlPlanes: 3, workers: 3, cluster: 'prod', isGuide: true },
  { example: 'rke2', controlPlanes: 3, workers: 3 },
];

/** The steps of one example follow each other, while the examples run side by side. */
const step = (name: string, body: () => Promise<void>, isWanted = true) =>
  isWanted && it(name, { concurrent: false }, body);

/** Runs lines of Python that can call boto3's `client`. */
const boto = (aws: Emulator, ...lines: readonly string[]) =>
  aws.must(['python', '-c', ['from boto3 import client', ...lines].join('\n')]);

function teardownOfTheGuide(): readonly string[] {
  const guide = readFileSync(join(ROOT, 'docs/guides/aws.md'), 'utf8');
  const section = guide.slice(guide.indexOf('## Remove everything'));
  return section.match(/^tofu (apply|destroy) .*/gm) ?? [];
}

it('has a row for each example', () => {
  expect(ROWS.map(({ example }) => example)).toEqual(readdirSync(join(ROOT, 'deploy/aws/examples')).sort());
});

describe.each(ROWS)('the example $example', { concurrent: true }, (row) => {
  const { controlPlanes, workers, cluster, isGuide = false } = row;
  const added = [1, 2].flatMap((more) => [`cp${controlPlanes + more}`, `worker${workers + more}`]);
  const isOfAdded = (line: string) => added.some((name) => line.endsWith(`${name}"]`));
  let aws: Emulator;
  let work: Example;
  let first: Awaited<ReturnType<Emulator['inventory']>>;
  const readSpec = async () => parseSpec(await readFile(join(work.directory, 'cluster.yaml'), 'utf8')).spec;
  const importMachines = async () => {
    await writeFile(join(aws.directory, 'ssh-config'), await work.tofu('output', '-raw', 'ssh_config'));
    const { exitCode, all } = await work.quorate('import', 'terraform', '.', '--yes');
    expect(exitCode, all).toBe(0);
    return all;
  };

  beforeAll(async () => {
    aws = await startEmulator();
    work = await openExample(aws, row.example);
    await work.set({ deletion_protection: true });
    if (!isGuide) return;
    const zone = "client('route53').create_hosted_zone(Name='example.com', CallerReference='test')['HostedZone']";
    const id = await boto(aws, `print(${zone}['Id'].split('/')[-1])`);
    await work.set({ dns_record: { zone_id: id, name: 'api.example.com' } });
  });
  afterAll(() => aws?.stop());

  step('applies, and a second plan changes nothing', async () => {
    await work.tofu('apply', '-auto-approve');
    expect(await work.plan()).toEqual([]);
    // moto sets termination protection only on instances that exist.
    await work.apply();
    first = await aws.inventory();
    expect(first.instances).toHaveLength(controlPlanes + workers + 1);
    expect(first.records).toHaveLength(isGuide ? 1 : 0);
  });

  step(
    'gives quorate a hardened cluster.yaml, and SSH a way to each machine that no other cluster has',
    async () => {
      await importMachines();
      const { stdout } = await work.quorate('validate', 'cluster.yaml', '-o', 'json');
      expect(JSON.parse(stdout)).toMatchObject({ valid: true, controlPlanes, workers });
      const spec = await readSpec();
      expect(spec).toMatchObject({ ...LIMITS, applicationFailover: 'fast' });
      const settingsOf = async (host: string) => (await aws.must(['ssh', '-F', 'ssh-config', '-G', host])).split('\n');
      for (const { name, address, ssh } of spec.machines) {
        const own = [`hostname ${address}`, `hostkeyalias ${cluster}-${name}`, `proxyjump ${cluster}-bastion`];
        expect(await settingsOf(ssh?.host ?? '')).toEqual(expect.arrayContaining(own));
        expect(await settingsOf(address)).not.toContain(`proxyjump ${cluster}-bastion`);
      }
    },
    cluster !== undefined,
  );

  step('refuses a destroy, and every resource is left', async () => {
    const { exitCode, all } = await work.run('tofu', 'destroy', '-auto-approve');
    expect([exitCode, all]).toEqual([1, expect.stringContaining('OperationNotPermitted')]);
    expect(await aws.inventory()).toEqual(first);
    // Their disks are still attached (skip_destroy).
    const records = Array.from(
      { length: controlPlanes },
      (_, at) => `create aws_volume_attachment.etcd["cp${at + 1}"]`,
    );
    expect(await work.plan()).toEqual(records);
  });

  step(
    'refuses to shrink protected control planes, and leaves them behind the load balancer',
    async () => {
      const { exitCode, all } = await work.run('tofu', 'apply', '-auto-approve', '-var=control_plane_count=1');
      expect([exitCode, all]).toEqual([1, expect.stringContaining('OperationNotPermitted')]);
      expect(await aws.inventory()).toEqual(first);
      expect(await work.state()).toHaveProperty(['aws_lb_target_group_attachment.this["api-6443 cp3"]']);
    },
    isGuide,
  );

  step('grows without a change to the other machines', async () => {
    await work.set({ control_plane_count: controlPlanes + 2, worker_count: workers + 2, deletion_protection: false });
    const plan = (await work.plan()).filter((line) => !/^create aws_volume_attachment|deletion_protection/.test(line));
    expect(plan.filter((line) => !(line.startsWith('create ') && isOfAdded(line)))).toEqual([]);
    await work.apply();
    const { instances } = await aws.inventory();
    expect(instances).toEqual(expect.arrayContaining([...(first.instances ?? [])]));
    expect(instances).toHaveLength(controlPlanes + workers + 5);
    if (cluster === undefined) return;
    await importMachines();
    const hosts = (await readSpec()).machines.map(({ ssh }) => ssh?.host);
    expect(hosts).toEqual(expect.arrayContaining(added.map((name) => `${cluster}-${name}`)));
  });

  step(
    'carries variables that are switched on later over to cluster.yaml',
    async () => {
      await work.set({ public_api: true, cloud_integration: true });
      expect((await work.plan()).filter((line) => line.includes('delete'))).toEqual([]);
      await work.apply();
      await importMachines();
      const [name] = (await work.tofu('output', '-raw', 'public_endpoint')).split(':');
      expect(await readSpec()).toMatchObject({ certSANs: expect.arrayContaining([name]), cloud: { provider: 'aws' } });
    },
    isGuide,
  );

  step('shrinks to the machines that it had', async () => {
    await work.set({ control_plane_count: controlPlanes, worker_count: workers });
    expect((await work.plan()).filter((line) => !(line.startsWith('delete ') && isOfAdded(line)))).toEqual([]);
    await work.apply();
    expect(await aws.inventory()).toMatchObject({ instances: first.instances, volumes: first.volumes });
  });

  step('is destroyed, and nothing is left', async () => {
    if (isGuide) {
      const put = `client('s3').put_object(Bucket='${first.buckets?.[0]}', Key='backup', Body=b'version')`;
      // The bucket's policy wants TLS, which moto does not serve here. The next apply writes the policy again.
      const allow = `client('s3').delete_bucket_policy(Bucket='${first.buckets?.[0]}')`;
      await boto(aws, allow, put, put, `client('iam').create_access_key(UserName='${first.users?.[0]}')`);
      await work.set({ deletion_protection: true });
    }
    for (const line of isGuide ? teardownOfTheGuide() : ['tofu destroy'])
      await work.tofu(...line.split(' ').slice(1), '-auto-approve');
    expect(await work.state()).toEqual({});
    expect(Object.entries(await aws.inventory()).filter(([, ids]) => ids.length > 0)).toEqual([]);
  });
});
