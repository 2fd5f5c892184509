// Follows a guide in a directory: writes its files, edits cluster.yaml, and runs its blocks of commands.
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { type Document, parse, parseDocument } from 'yaml';
import type { Page } from '../helpers/manual/pages.ts';
import { artifactPath } from './artifacts.ts';
import { LAUNCHER } from './cli.ts';
import { typeLine } from './clients/terminal.ts';
import { DEADLINE_MS } from './wait.ts';

/** A person repeats a request until the route exists. */
const CURLRC = `fail
silent
show-error
noproxy = "*"
max-time = 5
retry-all-errors
retry-delay = 1
retry = ${DEADLINE_MS / 1000}
retry-max-time = ${DEADLINE_MS / 1000}
`;

export interface Reader {
  /** Runs commands and returns their output. Variables last from one call to the next. */
  run(script: string): Promise<string>;
  edit(change: (document: Document) => void): Promise<void>;
  /** Does what each block of a page says, in order. Returns the output of its commands. */
  follow(page: Page): Promise<string>;
}

/** `replacements`: for the page's example addresses. */
export async function readerIn(directory: string, replacements: Readonly<Record<string, string>>): Promise<Reader> {
  const bin = join(directory, 'bin');
  await mkdir(bin, { recursive: true });
  await symlink(LAUNCHER, join(bin, 'quorate'));
  await symlink(await artifactPath('kubectl'), join(bin, 'kubectl'));
  await writeFile(join(directory, '.curlrc'), CURLRC);
  await writeFile(join(directory, 'variables'), '');
  const env = { PATH: `${bin}:${process.env.PATH}`, KUBECONFIG: join(directory, 'kubeconfig'), CURL_HOME: directory };
  const run: Reader['run'] = async (script) => {
    const whole = `set -aeuo pipefail; source ./variables\n${script}\nexport -p > variables`;
    return (await execa('bash', ['-c', whole], { cwd: directory, env: { ...env, NO_COLOR: '1' }, stdin: 'ignore' }))
      .stdout;
  };
  const edit: Reader['edit'] = async (change) => {
    const path = join(directory, 'cluster.yaml');
    const document = parseDocument(await readFile(path, 'utf8'));
    change(document);
    await writeFile(path, String(document));
  };
  const follow: Reader['follow'] = async ({ text }) => {
    const own = Object.entries(replacements).reduce((all, [from, to]) => all.replaceAll(from, to), text);
    const outputs: string[] = [];
    for (const [, language, code = ''] of own.matchAll(/^```(\w+)\n(.*?)^```$/gms)) {
      const file = /^# (\S+)\n/.exec(code)?.[1] ?? '';
      if (code === 'quorate up\n') await typeLine(code.trim(), { cwd: directory, env });
      else if (language === 'sh') outputs.push(await run(code));
      else if (file !== 'cluster.yaml') await writeFile(join(directory, file), code);
      else
        await edit((document) => {
          for (const [key, value] of Object.entries(parse(code).spec)) document.setIn(['spec', key], value);
        });
    }
    return outputs.join('\n');
  };
  return { run, edit, follow };
}
