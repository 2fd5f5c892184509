import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import { runCommand } from '../../../../src/core/processes/command.ts';
import { installedScript, renderScript, runScript, scriptArgv } from '../../../../src/node/scripts/script.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { ROOT, scriptPaths } from '../../repo/sources.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const SHELL = scriptPaths().filter((path) => path.endsWith('.sh'));
const names = SHELL.filter((path) => !path.includes('/lib/'));
/** Some scripts choose among the library's files by the owner of a part. */
const library = Object.fromEntries(
  SHELL.filter((path) => path.includes('/lib/')).map((path) => [basename(path, '.sh'), read(path)]),
);

/** They are files, travel in a variable, or are the other end of ssh. */
const NO_COMMANDS = [
  ...['boot-machine', 'hold-pods', 'ipmitool'],
  ...['list-tables', 'next-boot', 'time-writes'],
  ...['supervise', 'terminal'],
];

describe('scripts for machines', () => {
  it.each(names)('%s is valid shell, and whole in one file', (name) => {
    const text = renderScript(read(name), {}, library);
    expect(text).not.toMatch(/^\. lib\//m);
    const shell = text.startsWith('#!/bin/bash') ? 'bash' : 'sh';
    expect(spawnSync(shell, ['-n'], { input: text, encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
  });

  it('get the constants that they use, whatever is in them', () => {
    const text = renderScript('#!/bin/sh\nset -u\necho "$NAME" "$CLUSTER_PATH"\n', {
      NAME: "it's $HOME",
      OTHERS: 1,
    });
    expect(text).not.toContain('OTHERS');
    expect(spawnSync('sh', ['-c', text], { encoding: 'utf8' }).stdout).toBe("it's $HOME /etc/quorate/cluster\n");
  });

  it('get the constants of their arithmetic', () => {
    const text = renderScript('echo $((2 * (1 + LIMIT)))\n', { LIMIT: 20 });
    expect(spawnSync('sh', ['-c', text], { encoding: 'utf8' }).stdout).toBe('42\n');
  });

  it('have the name of their file, unless they never run as a command', () => {
    const nameIn = (path: string) => /^(?:#!.*\n)?# name: (.*)/.exec(read(path))?.[1];
    const wrong = names.filter((path) => ![undefined, basename(path, '.sh')].includes(nameIn(path)));
    expect(wrong).toEqual([]);
    // src/node/ has the scripts that stay on machines.
    const unnamed = names.filter((path) => nameIn(path) === undefined && !path.startsWith('src/node/'));
    expect(unnamed.map((path) => basename(path, '.sh')).sort()).toEqual([...NO_COMMANDS].sort());
  });

  it('lose their name as files, so that naming a script restarts nothing', () => {
    const installed = (text: string) => installedScript(renderScript(text), (timeout) => timeout);
    expect(installed('#!/bin/sh\n# name: a\ntrue\n')).toBe(installed('#!/bin/sh\ntrue\n'));
  });
});

describe('runScript', () => {
  const host = { exec: runCommand };

  it('returns the records of each kind', async () => {
    const script = `# name: list\nprintf 'disk\\t%s\\t\\n' "$@"\necho end\n`;
    const { records } = await runScript(silentContext(), host, script, ['a b', 'c']);
    expect(records('disk')).toEqual([
      ['a b', ''],
      ['c', ''],
    ]);
    expect(records('end')).toEqual([[]]);
    expect(records('other')).toEqual([]);
  });

  it('stops at an unset variable, and names the script without printing it', async () => {
    const ctx = recordingContext();
    const error = await runScript(ctx, host, '# name: wipe\necho "removing $GONE/"\n', ['w1']).catch((cause) => cause);
    expect(error.message).toMatch(/^wipe w1 exited with code 2:\nwipe: .*GONE/);
    expect(error.data.argv).toEqual(['wipe', 'w1']);
    expect(ctx.events).toMatchObject([{ code: 'command.finished', data: { argv: ['wipe', 'w1'] } }]);
    expect(JSON.stringify([error.message, error.data, ctx.events])).not.toContain('removing');
  });

  it('names scripts behind wrappers', async () => {
    const argv = ['env', ...scriptArgv('# name: outer\n"$@"\n', scriptArgv('#!/bin/bash\n# name: inner\nexit 3\n'))];
    expect(argv).toContain('bash');
    await expect(runCommand(silentContext(), argv)).rejects.toThrow(/^env outer inner exited with code 3$/);
  });

  it('refuses a script without a name', () => {
    expect(() => scriptArgv('true\n')).toThrow('# name: NAME');
  });
});
