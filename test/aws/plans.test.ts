// `import terraform` with plans of the real programs. terraform_data stands in for VMs with fixed addresses.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isInstalled } from '../helpers/machines/programs.ts';
import { importOnce } from '../helpers/spec/import-terraform.ts';
import { PATH_WITH_TOOLS, PROGRAMS } from './emulator.ts';

const CONFIGURATION = `
variable "cloud_init" { default = "first" }
variable "memory" { default = 4 }
variable "disk" { default = "first" }
variable "workers" {
  type    = list(number)
  default = [1, 2]
}
locals { planes = { cp1 = "10.0.0.11", cp2 = "10.0.0.12", cp3 = "10.0.0.13" } }
resource "terraform_data" "vm" {
  for_each         = local.planes
  input            = { name = each.key, address = each.value, memory = var.memory }
  triggers_replace = var.cloud_init
  lifecycle {
    precondition {
      condition     = var.memory > 0
      error_message = "No memory."
    }
  }
}
resource "terraform_data" "worker" {
  count            = length(var.workers)
  input            = { name = "worker\${var.workers[count.index]}", address = "10.0.0.2\${var.workers[count.index]}" }
  triggers_replace = var.workers[count.index]
}
resource "terraform_data" "disk" { triggers_replace = var.disk }
output "quorate" {
  sensitive = true
  value = {
    endpoint = "api.example.com:6443"
    machines = concat(
      [for vm in terraform_data.vm : { name = vm.input.name, role = "control-plane", address = vm.input.address }],
      [for vm in terraform_data.worker : { name = vm.input.name, role = "worker", address = vm.input.address }],
    )
  }
}
`;
const ALL = ['cp1', 'cp2', 'cp3', 'worker1', 'worker2'];

describe.each(PROGRAMS)('a plan of %s', (program) => {
  describe.skipIf(program !== 'tofu' && !isInstalled(program))('with', () => {
    let cwd = '';
    const env = { CHECKPOINT_DISABLE: '1', PATH: PATH_WITH_TOOLS };
    const run = (...args: readonly string[]) => execa(program, args, { cwd, env, reject: false, stdin: 'ignore' });
    const take = async (args: readonly string[], has: readonly string[], flags?: object) => {
      await writeFile(join(cwd, 'read.json'), (await run(...args)).stdout);
      return importOnce(join(cwd, 'read.json'), join(cwd, 'cluster.yaml'), has, flags);
    };

    beforeAll(async () => {
      cwd = await mkdtemp(join(tmpdir(), 'quorate-plans-'));
      await writeFile(join(cwd, 'main.tf'), CONFIGURATION);
      await run('init');
      await run('apply', '-auto-approve');
      expect(await take(['output', '-json'], [])).toMatchObject({ data: { written: true } });
    });
    afterAll(() => rm(cwd, { recursive: true, force: true }));

    it.each([
      ['', ALL, 0, 'the plan destroys no machine'],
      ['-var=cloud_init=second', ALL, 3, 'replace terraform_data.vm["cp3"], of cp3'],
      ['-var=cloud_init=second -target=terraform_data.vm["cp1"]', ALL, 3, 'quorate reset cp1'],
      ['-var=cloud_init=second -target=terraform_data.vm["cp1"]', ALL.slice(1), 0, 'the plan may be applied'],
      ['-var=disk=second -target=terraform_data.disk', ALL, 3, '--allow terraform_data.disk'],
      ['-var=memory=8', ALL, 3, 'updates several etcd members'],
      ['-var=memory=0', ALL, 3, 'planning failed'],
      ['-var=workers=[2]', ALL, 3, 'delete terraform_data.worker[1], of worker2'],
      ['-var=workers=[1,2,3]', ALL, 0, 'the plan may be applied'],
      ['-destroy', ALL, 3, 'quorate down'],
      ['-destroy', [], 0, 'the plan may be applied'],
    ])('"%s" for a cluster of %j exits with %i', async (options, has, exitCode, text) => {
      await rm(join(cwd, 'next.tfplan'), { force: true });
      await run('plan', '-out=next.tfplan', ...options.split(' ').filter(Boolean));
      const verdict = await take(['show', '-json', 'next.tfplan'], has, { dryRun: true });
      expect(verdict).toMatchObject({ exitCode, text: expect.stringContaining(text) });
    });
  });
});
