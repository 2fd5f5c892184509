import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { buildProgram } from '../../../src/cli/program.ts';
import { calledCommands } from '../../../src/cli/usage.ts';
import { cli, fakeIo } from './harness.ts';

/** What the action of a command would be called with. */
async function argumentsOf(path: readonly string[], argv: readonly string[]): Promise<unknown[]> {
  const program = await buildProgram({ io: fakeIo().io, exitCode: 0 }, 'all');
  let command: Command | undefined = program;
  for (const name of path) command = command?.commands.find((child) => child.name() === name);
  let seen: unknown[] = [];
  command?.action((...parameters: unknown[]) => {
    seen = [...parameters.slice(0, -2), program.opts().file];
  });
  await program.parseAsync([...argv], { from: 'user' });
  return seen;
}

describe('quorate kubectl', () => {
  it.each([
    [['get', 'pods', '-o', 'yaml']],
    [['apply', '-f', 'app.yaml', '--dry-run=server']],
    [['exec', 'web', '-c', 'app', '--', 'ls', '-f', '/']],
    [['-n', 'kube-system', 'get', 'pods']],
    [['get', '--help']],
  ])('hands %j to kubectl as it is', async (words) => {
    expect(await argumentsOf(['kubectl'], ['kubectl', ...words])).toEqual([words, undefined]);
  });

  it('may be set apart by two dashes', async () => {
    expect(await argumentsOf(['kubectl'], ['kubectl', '--', 'get', 'nodes'])).toEqual([['get', 'nodes'], undefined]);
  });

  it('takes options of quorate before its name only', async () => {
    expect(await argumentsOf(['kubectl'], ['-f', 'prod.yaml', 'kubectl', 'apply', '-f', 'app.yaml'])).toEqual([
      ['apply', '-f', 'app.yaml'],
      'prod.yaml',
    ]);
  });
});

describe('quorate machine exec', () => {
  it.each([
    ['cp1 --cluster demo -- ls -l', 'ls -l', { cluster: 'demo' }],
    ['-o json cp1 --cluster=demo -- ls --cluster x', 'ls --cluster x', { cluster: 'demo', output: 'json' }],
    ['cp1 -f a.yaml ls -f b', 'ls -f b', { file: 'a.yaml' }],
    ['cp1 ls -l --cluster demo', 'ls -l --cluster demo', {}],
    ['cp1 kubectl exec -f a -- ls', 'kubectl exec -f a -- ls', {}],
  ])('%s runs %s', async (line, words, options) => {
    const program = await buildProgram({ io: fakeIo().io, exitCode: 0 }, ['machine', 'exec']);
    const exec = calledCommands(program, ['machine', 'exec']).at(-1);
    let seen: unknown[] = [];
    exec?.action((...parameters: unknown[]) => {
      seen = parameters.slice(0, 3);
    });
    await program.parseAsync(['machine', 'exec', ...line.split(' ')], { from: 'user' });
    expect(seen).toEqual(['cp1', words.split(' '), { color: true, ...options }]);
  });

  it.each([
    ['cp1 --clutser demo -- ls', "unknown option '--clutser'"],
    ['cp1 --cluster demo --', "missing required argument 'command'"],
    ['cp1 --nope -- etcdctl -o json', "unknown option '--nope'"],
  ])('%s is refused', async (line, text) => {
    const result = await cli(['machine', 'exec', ...line.split(' ')]);
    expect(result).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(text) });
  });

  it('passes everything after the name of the machine to the command', async () => {
    const argv = ['machine', 'exec', '--cluster', 'demo', 'cp1', '--', 'etcdctl', '-o', 'json', 'member', 'list'];
    const [name, words] = await argumentsOf(['machine', 'exec'], argv);
    expect(name).toBe('cp1');
    expect((words as string[]).filter((word, index) => !(index === 0 && word === '--'))).toEqual([
      'etcdctl',
      '-o',
      'json',
      'member',
      'list',
    ]);
  });
});
