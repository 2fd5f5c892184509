// The module's own checks, with OpenTofu, and with Terraform where it is installed.
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../helpers/machines/programs.ts';
import { type Emulator, PROGRAMS, startEmulator } from './emulator.ts';
import { copyModule } from './workspace.ts';

describe.each(PROGRAMS)('%s', (program) => {
  describe.skipIf(program !== 'tofu' && !isInstalled(program))('and the AWS module', () => {
    let aws: Emulator;
    let module = '';
    beforeAll(async () => {
      aws = await startEmulator();
      module = await copyModule(aws);
      await aws.must([program, 'init'], module);
    });
    afterAll(() => aws?.stop());

    it('run where only loopback exists', async () => {
      expect(await aws.must(['ip', '-brief', 'link', 'show', 'up'])).toMatch(/^lo .*$/);
    });

    it('find it formatted', async () => {
      expect(await aws.run([program, 'fmt', '-check', '-recursive'], module)).toMatchObject({ exitCode: 0, all: '' });
    });

    it('find only arguments and references that the provider knows', async () => {
      expect(await aws.must([program, 'validate'], module)).toContain('The configuration is valid');
    });

    it('would find a wrong one, also in a resource that no test creates', async () => {
      const path = join(module, 'wrong.tf');
      await writeFile(path, 'resource "aws_eip" "wrong" {\n  count = 0\n  domian = "vpc"\n}\n');
      onTestFinished(() => rm(path));
      expect(await aws.run([program, 'validate'], module)).toMatchObject({
        exitCode: 1,
        all: expect.stringContaining('"domian" is not expected'),
      });
    });

    it('pass its own tests', async () => {
      expect(await aws.must([program, 'test'], module)).toMatch(/Success! \d+ passed, 0 failed/);
    });
  });
});
