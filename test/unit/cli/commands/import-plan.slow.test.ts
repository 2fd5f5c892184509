// Which plans of Terraform may be applied. test/aws/plans.test.ts has plans of the real programs.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseSpec } from '../../../../src/spec/load.ts';
import { importOnce } from '../../../helpers/spec/import-terraform.ts';
import { useFileDirectory } from '../../../helpers/system/directory.ts';
import { LIMITS } from '../../../support/checks/limits.ts';

const dir = useFileDirectory();

const NAMES = ['cp1', 'cp2', 'cp3', 'worker1', 'worker10'];
const addressOf = (name: string) => `10.0.0.${[1, 11, 111, 21, 22][NAMES.indexOf(name)]}`;
const output = (names: readonly string[]) => ({
  endpoint: 'api.example.com:6443',
  machines: names.map((name) => ({
    ...{ name, address: addressOf(name) },
    role: name.startsWith('cp') ? 'control-plane' : 'worker',
  })),
});
const without = (name: string) => NAMES.filter((other) => other !== name);

const resource = (address: string, actions: string, before: object, changed: object = {}) => ({
  ...{ address, mode: 'managed', type: address.replace(/^module\.\w+(\[.*?\])?\./, '').split('.')[0] },
  change: { actions: actions.split(','), before, after: actions === 'delete' ? null : { ...before, ...changed } },
});
const vm = (name: string, actions: string, changed?: object, address = `acme_vm.node["${name}"]`) =>
  resource(address, actions, { id: `id-of-${name}-vm`, ip: `${addressOf(name)}/24`, password: 'hunter2' }, changed);
const planes = (actions: string, changed?: object) => NAMES.slice(0, 3).map((name) => vm(name, actions, changed));
const instance = (name: string, actions: string, changed?: object) =>
  resource(`module.cluster.aws_instance.machine["${name}"]`, actions, { private_ip: addressOf(name) }, changed);

const planOf = (resource_changes: readonly object[], after: readonly string[] = NAMES, more: object = {}) => ({
  format_version: '1.2',
  resource_changes,
  output_changes: { quorate: { before: output(NAMES), after: output(after), after_unknown: false } },
  ...more,
});

let files = 0;
function save(document: object): string {
  const path = join(dir, `${++files}.json`);
  writeFileSync(path, JSON.stringify(document));
  return path;
}

async function clusterFile(names = NAMES): Promise<string> {
  const file = join(dir, `${++files}.yaml`);
  expect(await importOnce(save(output(names)), file)).toMatchObject({ exitCode: 0 });
  return file;
}

const judge = async (plan: object, has: Parameters<typeof importOnce>[2] = NAMES, allow: readonly string[] = []) =>
  importOnce(save(plan), await clusterFile(), has, { dryRun: true, allow });

const DISK = resource('acme_disk.data[4]', 'delete', { id: 'disk-00004' });
const UNKNOWN = { output_changes: { quorate: { before: output(NAMES), after_unknown: true } } };
const TARGETED = { output_changes: {}, prior_state: { values: { outputs: { quorate: { value: output(NAMES) } } } } };

describe.each([
  ['replaces machines at fixed addresses', planOf(planes('delete,create')), 'replace acme_vm.node["cp3"], of cp3'],
  ['creates before it destroys', planOf([vm('cp2', 'create,delete')]), 'replace acme_vm.node["cp2"], of cp2'],
  ['deletes a machine that the output keeps', planOf([vm('worker1', 'delete')]), 'of worker1'],
  ['forgets one', planOf([vm('cp1', 'forget')]), 'forget acme_vm.node["cp1"]'],
  ['has an action of the future', planOf([vm('cp1', 'shred')]), 'delete acme_vm.node["cp1"]'],
  ['deletes a disk without a name', planOf([DISK]), 'delete acme_disk.data[4]'],
  ['replaces a disk in a module', planOf([resource('module.vm["cp2"].acme_disk.a', 'delete,create', {})]), 'of cp2'],
  [
    'shifts a count',
    planOf(
      [vm('worker1', 'delete,create', {}, 'acme_vm.node[3]'), vm('worker10', 'delete', {}, 'acme_vm.node[4]')],
      without('worker1'),
    ),
    'delete acme_vm.node[4], of worker10',
  ],
  ['removes a machine and something else', planOf([vm('worker1', 'delete'), DISK], without('worker1')), 'data[4]'],
  ['may restart all members', planOf(planes('update', { memory: 8 })), 'update acme_vm.node["cp1"], of cp1: memory'],
  ['does not know its output yet', planOf(planes('delete,create'), NAMES, UNKNOWN), 'of cp1'],
  ['has a target that the output does not use', planOf([vm('cp1', 'delete')], NAMES, TARGETED), 'of cp1'],
  ['has failed', { errored: true, planned_values: {} }, 'planning failed'],
])('a plan that %s', (_what, plan, text) => {
  it.each([[NAMES], ['unreachable' as const], ['foreign' as const]])(
    'is refused when the cluster is %s',
    async (has) => {
      const verdict = await judge(plan, has);
      expect(verdict).toMatchObject({ exitCode: 3, code: 'PLAN_UNSAFE', text: expect.stringContaining(text) });
      expect(verdict.text).not.toContain('hunter2');
    },
  );
});

describe('a plan may be applied', () => {
  const attachment = resource('acme_attachment.a[4]', 'delete', { disk: 'disk-00004', vm: 'id-of-worker10-vm' });
  const withDisk = resource('acme_vm.node[4]', 'delete', { name: 'prod-worker10', disks: ['disk-00004'] });
  const balancer = resource('acme_pool.api', 'update', { hosts: NAMES.map(addressOf) }, { hosts: [] });

  it.each([
    ['changes tags', planOf(planes('update', { tags: { a: 'b' } })), 'unreachable' as const],
    ['updates one member', planOf([vm('cp1', 'update', { memory: 8 })]), 'unreachable' as const],
    ['updates a list of all machines', planOf([balancer]), 'unreachable' as const],
    ['replaces a machine that was reset', planOf([vm('cp2', 'delete,create')]), without('cp2')],
    ['deletes such a machine with its disk', planOf([withDisk, DISK]), without('worker10')],
    ['deletes it with its attachment', planOf([vm('worker10', 'delete'), attachment]), without('worker10')],
    ['destroys everything after quorate down', planOf([...planes('delete'), DISK], []), []],
  ])('if it %s', async (_what, plan, has) => {
    expect(await judge(plan, has)).toMatchObject({ exitCode: 0, data: { mayApply: true } });
  });

  it('if the AWS module removes a machine that has left, and protects the others again', async () => {
    const plan = planOf(
      [
        instance('worker10', 'delete'),
        resource('module.cluster.aws_ebs_volume.etcd["worker10"]', 'delete', {}),
        resource('module.cluster.aws_lb_target_group_attachment.this["api-6443 worker10"]', 'delete', {}),
        ...['cp1', 'cp2', 'cp3'].map((name) => instance(name, 'update', { disable_api_termination: true })),
      ],
      without('worker10'),
    );
    const [source, file] = [save(plan), await clusterFile()];
    expect(await importOnce(source, file, NAMES, { dryRun: true })).toMatchObject({ exitCode: 3 });
    expect(await importOnce(source, file, NAMES)).toMatchObject({ exitCode: 0, data: { mayApply: false } });
    expect(await importOnce(source, file, NAMES)).toMatchObject({ exitCode: 3, code: 'MACHINE_IN_CLUSTER' });
    expect(await importOnce(source, file, without('worker10'))).toMatchObject({ data: { mayApply: true } });
  });
});

describe('--allow', () => {
  it('is offered for what belongs to no machine, and lets only that pass', async () => {
    const plan = planOf([DISK, resource('acme_disk.database', 'delete', {})]);
    expect((await judge(plan)).text).toContain("--allow 'acme_disk.data[4]' acme_disk.database");
    expect(await judge(plan, NAMES, ['acme_disk.data'])).toMatchObject({ exitCode: 3 });
    expect(await judge(plan, 'unreachable', ['acme_disk.data', 'acme_disk.database'])).toMatchObject({ exitCode: 0 });
  });

  it('does not let a machine of the cluster be destroyed', async () => {
    const verdict = await judge(planOf([instance('cp1', 'delete,create')]), NAMES, [
      'module.cluster.aws_instance.machine',
    ]);
    expect(verdict).toMatchObject({ exitCode: 3, text: expect.stringContaining('quorate reset cp1') });
  });
});

describe('a plan cannot be judged', () => {
  it('with the file of another cluster, or other names', async () => {
    const plan = save(planOf([vm('worker1', 'delete')], without('worker1')));
    for (const [from, to] of [
      ['10.0.0.', '10.9.0.'],
      ['worker1,', 'w1,'],
    ] as const) {
      const file = await clusterFile();
      writeFileSync(file, readFileSync(file, 'utf8').replaceAll(from, to));
      expect(await importOnce(plan, file, ['cp1', 'w1'])).toMatchObject({ exitCode: 3, code: 'PLAN_UNSAFE' });
    }
  });

  it.each([
    ['without the output', { output_changes: {} }],
    ['with an unknown output and no removal', UNKNOWN],
    ['with resources in another form', { resource_changes: [{ address: 'a.b' }] }],
    ['in another format', { format_version: '2.0' }],
  ])('%s', async (_what, more) => {
    expect(await judge(planOf([], NAMES, more))).toMatchObject({ exitCode: 2, code: 'TERRAFORM_UNREADABLE' });
  });
});

describe('the first cluster.yaml', () => {
  it('needs only the output quorate, and has the security settings', async () => {
    const { spec, warnings } = parseSpec(readFileSync(await clusterFile(), 'utf8'));
    expect(spec).toMatchObject({ name: 'kubernetes', loadBalancer: { type: 'external' }, ...LIMITS });
    expect(spec.machines.map(({ name }) => name)).toEqual(NAMES);
    expect(warnings.filter(({ message }) => message.includes('Pod Security'))).toEqual([]);
  });

  it("gets missing security settings, and keeps the module's own", async () => {
    const own = `${readFileSync(await clusterFile(), 'utf8')}  security: { podSecurity: { enforce: privileged } }\n`;
    const file = join(dir, 'own.yaml');
    await importOnce(save({ quorate: { value: output(NAMES) }, cluster_yaml: { value: own } }), file);
    const { security, kubelet } = parseSpec(readFileSync(file, 'utf8')).spec;
    expect([security?.podSecurity?.enforce, kubelet]).toEqual(['privileged', LIMITS.kubelet]);
  });
});
