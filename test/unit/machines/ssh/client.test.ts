import { chmod, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { abbreviateHome, expandHome } from '../../../../src/core/files/paths.ts';
import { configArgv, controlArgv, sshArgv, sshCommand } from '../../../../src/machines/ssh/client.ts';
import { makeSocketDirectory, type SshTarget, socketPath, sshTarget } from '../../../../src/machines/ssh/target.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const TARGET: SshTarget = { machine: 'cp1', host: 'cp1.example.com', user: 'ops', port: 22 };
const LOGIN = { target: TARGET, settings: {}, user: 'ops', socket: '/socket' };
const line = (argv: readonly string[]) => argv.join(' ').replace(/ControlPath=\S+/, 'ControlPath=SOCKET');
/** The command that the last argument carries. */
const carried = (argv: readonly string[]) => Buffer.from(argv.at(-1)?.split(' ').at(-1) ?? '', 'base64').toString();

afterEach(() => vi.unstubAllEnvs());

describe('a command line of ssh', () => {
  it('says what cluster.yaml says and what running unattended needs, nothing else', () => {
    const argv = sshArgv(LOGIN, { sharing: 'auto' }, ['echo', "it's", '$HOME']);
    expect(carried(argv)).toBe(`echo 'it'\\''s' '$HOME'`);
    expect(line(argv.slice(0, -1))).toBe(
      'ssh -T -o ControlPath=SOCKET -o ControlMaster=auto -o ControlPersist=60 -o BatchMode=yes -o ConnectTimeout=10 ' +
        '-o ServerAliveInterval=5 -o ServerAliveCountMax=3 -o StrictHostKeyChecking=accept-new -o LogLevel=ERROR ' +
        '-o RemoteCommand=none -o ClearAllForwardings=yes -o PermitLocalCommand=no -o ForwardX11=no ops@cp1.example.com',
    );
  });

  it('is read alike by every login shell: no quote, backslash or line break of the command is left in it', () => {
    const [, quoted = '', command] = /^exec bash --norc -p -c '([^']*)' (\S+)$/.exec(
      sshArgv(LOGIN, { sharing: 'no' }, ['sh', '-c', "printf '\\\\n'\nexit !"]).at(-1) ?? '',
    ) as RegExpExecArray;
    expect(quoted).not.toMatch(/[\\!\n]/);
    expect(command).toMatch(/^[A-Za-z0-9+/=]+$/);
  });

  it('has the port when it is not the default, and the key alone when there is one', () => {
    const argv = line(
      sshArgv({ ...LOGIN, target: { ...TARGET, port: 2222, keyPath: '/k' } }, { sharing: 'no' }, ['true']),
    );
    expect(argv).toContain('-p 2222 -i /k -o IdentitiesOnly=yes ops@');
    expect(argv).toContain('ControlMaster=no');
    expect(argv).not.toContain('ControlPersist');
  });

  it("keeps the user's stricter host key setting, and never disables the check", () => {
    const withChecking = (word: string) =>
      line(sshArgv({ ...LOGIN, settings: { stricthostkeychecking: word } }, { sharing: 'no' }, ['true']));
    expect(withChecking('true')).not.toContain('StrictHost');
    for (const word of ['ask', 'accept-new', 'false', 'off'])
      expect(withChecking(word)).toContain('StrictHostKeyChecking=accept-new');
  });

  it('is printed with nothing that would override the configuration', () => {
    expect(sshCommand({ host: 'cp1', port: 22 })).toBe('ssh cp1');
    expect(sshCommand({ host: 'old@cp1', user: 'ops', port: 22 })).toBe('ssh -l ops -- old@cp1');
    expect(sshCommand({ host: '-v', port: 22 })).toBe('ssh -- -v');
    expect(sshCommand({ host: 'cp1', user: '-v', port: 22 })).toBe('ssh -l -v -- cp1');
    vi.stubEnv('QUORATE_SSH_CONFIG', '/my config');
    expect(sshCommand({ host: 'cp1', port: 22 })).toBe("ssh -F '/my config' cp1");
  });

  it('asks for a terminal only where one is wanted', () => {
    expect(sshArgv(LOGIN, { sharing: 'no', terminal: true }, ['bash'])[1]).toBe('-t');
  });

  it('takes another configuration file from the environment, for questions too', () => {
    vi.stubEnv('QUORATE_SSH_CONFIG', '/etc/other');
    for (const argv of [sshArgv(LOGIN, { sharing: 'no' }, ['true']), controlArgv(LOGIN, 'check'), configArgv(TARGET)])
      expect(argv.join(' ')).toContain('-F /etc/other ops@');
  });
});

describe('an SSH target', () => {
  const [machine] = makeSpec({ driver: 'ssh' }).machines;

  it('has its key in the home directory', () => {
    const ssh = { host: 'h', user: 'root', port: 22, keyPath: '~/.ssh/id' };
    expect(sshTarget({ ...(machine as NonNullable<typeof machine>), ssh }).keyPath).toMatch(/^\/.*\/\.ssh\/id$/);
    expect(expandHome('~/a', '/home/x')).toBe('/home/x/a');
    expect(expandHome('~other/a', '/home/x')).toBe('~other/a');
    expect(expandHome('/a/~', '/home/x')).toBe('/a/~');
    expect(abbreviateHome('/home/x/.ssh/id', '/home/x')).toBe('~/.ssh/id');
    for (const home of ['/home/x', '/']) expect(abbreviateHome('/home/xy/id', home)).toBe('/home/xy/id');
  });

  it('has a socket of its own, whose path is short whatever the runtime directory', () => {
    expect(socketPath(TARGET, {}, '/run/quorate')).toMatch(/^\/run\/quorate\/ssh\/[0-9a-f]{16}$/);
    for (const name of ['user', 'hostname', 'port', 'proxyjump'])
      expect(socketPath(TARGET, { [name]: 'other' }, '/run')).not.toBe(socketPath(TARGET, {}, '/run'));
    expect(socketPath({ ...TARGET, machine: 'other' }, {}, '/run')).toBe(socketPath(TARGET, {}, '/run'));
    expect(Buffer.byteLength(socketPath(TARGET, {}, `/${'long/'.repeat(30)}`)) + 17).toBeLessThan(104);
  });

  it('refuses a directory for sockets that others can enter', async () => {
    const root = await mkdtemp(join(tmpdir(), 'quorate-sockets-'));
    await makeSocketDirectory(join(root, 'ssh', 'socket'));
    await makeSocketDirectory(join(root, 'ssh', 'socket'));
    await chmod(join(root, 'ssh'), 0o755);
    await symlink(join(root, 'ssh'), join(root, 'link'));
    for (const name of ['ssh', 'link'])
      await expect(makeSocketDirectory(join(root, name, 'socket'))).rejects.toMatchObject({ code: 'HOST_UNFIT' });
    await rm(root, { recursive: true });
  });
});
