// The module's own checks, with OpenTofu, and with Terraform where it is installed.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../helpers/programs.ts';
import { type Emulator, PROGRAMS, startEmulator } from './emulator.ts';
import { schemaFile } from './schema.ts';
import { copyModule } from './workspace.ts';

describe.each(PROGRAMS)('%s', (program) => {
  describe.skipIf(program !== 'tofu' && !hasProgram(program))('and the AWS module', () => {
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

    it.runIf(program === 'tofu')('have the schema that make check uses', async () => {
      const files = readdirSync(module).filter((name) => name.endsWith('.tf'));
      const text = files.map((name) => readFileSync(join(module, name), 'utf8')).join('\n');
      const printed = await aws.must([program, 'providers', 'schema', '-json'], module);
      await expect(schemaFile(printed, text)).toMatchFileSnapshot('schema.json');
    });

    it('pass its own tests', async () => {
      expect(await aws.must([program, 'test'], module)).toMatch(/Success! \d+ passed, 0 failed/);
    });
  });
});
