// Runs the commands in a shell, with stand-ins for the programs that would change this host.
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeEach, describe, expect, it } from 'vitest';
import { rke2Machines } from '../../../src/rke2/config.ts';
import { installSteps, type StepOptions } from '../../../src/rke2/steps.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { makeMachine, makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const spec = makeSpec();
const stepsFor = (of: ClusterSpec, names: readonly string[] = [], options: Partial<StepOptions> = {}) =>
  installSteps(of, rke2Machines(of, names), { directory: 'rke2', isNew: names.length === 0, ...options });
const stepNamed = (steps: ReturnType<typeof stepsFor>, title: string) =>
  steps.find((step) => step.title.includes(title)) ?? expect.fail(`has a step ${title}`);

const dir = useDirectory();
beforeEach(() => {
  mkdirSync(join(dir, 'bin'));
});

function standIn(name: string, script: string): void {
  const path = join(dir, 'bin', name);
  writeFileSync(path, `#!/bin/sh\n${script}\n`);
  chmodSync(path, 0o755);
}

/** With a directory of this test instead of /etc/rancher. */
async function type(commands: readonly string[]): Promise<void> {
  const script = commands.join('\n').replaceAll('/etc/rancher', join(dir, 'etc'));
  await execa('sh', ['-c', script], {
    cwd: dir,
    reject: false,
    env: { PATH: `${join(dir, 'bin')}:${process.env.PATH}` },
  });
}

describe('the steps to install RKE2', () => {
  it('start a cluster on the first server, and join all others', async () => {
    const text = stepsFor(spec, [], { profile: 'cis' }).map(({ title, commands }) => [title, ...commands].join('\n  '));
    await expect(`${text.join('\n\n')}\n`).toMatchFileSnapshot('../../golden/rke2/steps.txt');
  });

  it('only join when machines are named, even the first server', () => {
    const text = JSON.stringify(stepsFor(spec, ['cp1']));
    expect(text).toContain('On cp1, as root: join the cluster');
    expect(text).not.toContain('new-cluster');
  });

  it.each([
    ['starts a cluster where none answers', 7, 'server: ""\n'],
    ['joins if a server answers already', 0, 'absent'],
  ])('the first start %s, and leaves no file that could start another', async (_what, ping, during) => {
    const file = join(dir, 'etc/rke2/config.yaml.d/new-cluster.yaml');
    standIn('curl', `case "$*" in *ping*) exit ${ping} ;; esac`);
    // The first start fails: the file has to go all the same.
    standIn('systemctl', `cat ${file} > ${dir}/during 2>/dev/null || printf absent > ${dir}/during; exit 1`);
    await type(stepNamed(stepsFor(spec), 'start the new cluster').commands);
    expect(readFileSync(join(dir, 'during'), 'utf8')).toBe(during);
    expect(existsSync(file)).toBe(false);
  });

  it('create the token once, and copy it with the configuration, readable only by the owner', async () => {
    const ssh = { host: 'rack-7', user: 'ops', port: 2222, keyPath: '~/.ssh/my key' };
    const machines = [makeMachine({ name: 'cp1', driver: 'ssh', ssh })];
    const steps = stepsFor({ ...spec, machines });
    mkdirSync(join(dir, 'rke2/cp1'), { recursive: true });
    writeFileSync(join(dir, 'rke2/cp1/config.yaml'), 'a: b\n', { mode: 0o600 });
    standIn('ssh', `echo "$@" > ${dir}/ssh; for last; do :; done; exec sh -c "$last"`);
    standIn('sudo', 'exec "$@"');
    standIn('openssl', 'echo secret');
    await type(stepNamed(steps, 'Create the cluster token').commands);
    standIn('openssl', 'echo another');
    await type(stepNamed(steps, 'Create the cluster token').commands);
    const { commands } = stepNamed(steps, 'Copy the token');
    await type(commands);
    expect(commands.join()).toContain(
      "ssh -T -o RemoteCommand=none -p 2222 -i ~/'.ssh/my key' -o IdentitiesOnly=yes ops@rack-7 ",
    );
    expect(readFileSync(join(dir, 'etc/rke2/token'), 'utf8')).toBe('secret\n');
    expect(readFileSync(join(dir, 'etc/rke2/config.yaml'), 'utf8')).toBe('a: b\n');
    for (const name of ['token', 'config.yaml']) expect(statSync(join(dir, 'etc/rke2', name)).mode & 0o777).toBe(0o600);
  });
});
