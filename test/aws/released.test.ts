// The released module's state and example, with today's module. Then the changes that its user may make.
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ROOT } from '../support/cli.ts';
import { type Emulator, IMAGES, startEmulator } from './emulator.ts';
import { copyModule, type Example, openExample } from './workspace.ts';

const RELEASE = 'c5ed887188e116ab2c83318f97e7de48717ed59c';
const TARGET_GROUP = 'aws_lb_target_group.this["api-6443"]';

let aws: Emulator;
let work: Example;
let before: Awaited<ReturnType<Emulator['inventory']>>;
let outputs: Readonly<Record<string, { readonly value: unknown }>>;

/** As if they were written into the block `module` of main.tf. */
const pass = (inputs: Readonly<Record<string, unknown>>) =>
  writeFile(join(work.directory, 'inputs_override.tf.json'), JSON.stringify({ module: { cluster: inputs } }));
const withDeletions = (plan: readonly string[]) => plan.filter((line) => /^\S*delete/.test(line));

beforeAll(async () => {
  aws = await startEmulator();
  work = await openExample(aws, 'production', RELEASE);
  await work.tofu('apply', '-auto-approve');
  before = await aws.inventory();
  outputs = JSON.parse(await work.tofu('output', '-json'));
  await writeFile(join(work.directory, 'cluster.yaml'), String(outputs.cluster_yaml?.value));
  // The user's own files stay as they are.
  await copyModule(aws, { withoutExamples: true });
});
afterAll(() => aws?.stop());

it('plans no deletion and no change of a machine or a disk', async () => {
  const plan = await work.plan();
  expect(plan.filter((line) => !/^create (terraform_data|aws_vpc_security_group_ingress_rule)\./.test(line))).toEqual([
    'update aws_iam_user.backups[0]: force_destroy',
    `update ${TARGET_GROUP}: health_check`,
  ]);
  await work.apply();
  expect(await aws.inventory()).toEqual(before);
});

it('keeps its outputs', async () => {
  const { quorate, backup_user } = outputs;
  expect(JSON.parse(await work.tofu('output', '-json'))).toMatchObject({
    quorate: { value: quorate?.value },
    backup_user,
  });
});

it('leaves the released cluster.yaml alone, and names what is new', async () => {
  const { exitCode, all } = await work.quorate('import', 'terraform', '.', '--yes');
  expect([exitCode, all]).toEqual([0, expect.stringMatching(/spec\.security.*ssh_config|ssh_config.*spec\.security/s)]);
  expect(await readFile(join(work.directory, 'cluster.yaml'), 'utf8')).toBe(outputs.cluster_yaml?.value);
});

it('gives a new image, type and key to new machines only, also for another architecture', async () => {
  const ssh_public_key = await aws.must(['sh', '-c', 'ssh-keygen -q -t ed25519 -N "" -f new && cat new.pub']);
  await pass({ control_plane_type: 'm6g.xlarge', ssh_public_key });
  const replace = ['bastion[0]', 'control_plane["cp2"]'].map((name) => `aws_instance.${name}`);
  const plan = await work.plan(...replace.map((address) => `-replace=module.cluster.${address}`));
  expect(plan.filter((line) => line.includes('aws_instance'))).toEqual(replace.map((one) => `delete+create ${one}`));
  const text = await work.tofu('show', 'test.tfplan');
  expect(text.match(new RegExp(`-> "${IMAGES.arm64}"`, 'g'))).toHaveLength(2);
  expect(text).toContain('"t3.micro" -> "t4g.micro"');
});

it('refuses rke2 on control planes that have booted, and the way that it names replaces them', async () => {
  await pass({ rke2: true });
  const { exitCode, all } = await work.run('tofu', 'plan');
  expect([exitCode, all]).toEqual([1, expect.stringContaining('-replace=module.NAME.terraform_data.rke2')]);
  const plan = withDeletions(await work.plan('-replace=module.cluster.terraform_data.rke2'));
  const replaced = ['aws_ebs_volume.etcd', 'aws_instance.control_plane'].flatMap((type) =>
    ['cp1', 'cp2', 'cp3'].map((name) => `delete+create ${type}["${name}"]`),
  );
  expect(plan).toEqual(expect.arrayContaining(replaced));
});

it('changes the health check to TCP with a new target group', async () => {
  await pass({ health_check: { protocol: 'TCP' } });
  expect(withDeletions(await work.plan())).toEqual([
    `create+delete ${TARGET_GROUP}`,
    ...['cp1', 'cp2', 'cp3'].map((name) => `create+delete aws_lb_target_group_attachment.this["api-6443 ${name}"]`),
  ]);
  await work.apply();
  expect((await work.state())[TARGET_GROUP]).toMatchObject({ health_check: [{ protocol: 'TCP' }] });
  expect(await work.plan()).toEqual([]);
});

it('is destroyed but for the bucket, as the guide says', async () => {
  const guide = readFileSync(join(ROOT, 'docs/guides/aws.md'), 'utf8');
  await work.tofu('apply', '-auto-approve', '-var=deletion_protection=false');
  await aws.must(['sh', '-c', /^tofu state list .*/m.exec(guide)?.[0] ?? 'false'], work.directory);
  await work.tofu('destroy', '-auto-approve', '-var=deletion_protection=false');
  expect(Object.entries(await aws.inventory()).filter(([, ids]) => ids.length > 0)).toEqual([
    ['buckets', before.buckets],
  ]);
});
