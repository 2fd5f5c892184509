// If `ssh HOST` works, quorate works: a machine without ssh.user, on another port, behind a jump host.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import type { QuorateError } from '../../../src/core/errors.ts';
import type { MachineProvider } from '../../../src/machines/machine.ts';
import { createSshDriver } from '../../../src/machines/ssh/driver.ts';
import { installSteps } from '../../../src/rke2/steps.ts';
import type { ClusterSpec, MachineSpec } from '../../../src/spec/types.ts';
import { fromInside, installSudo, overSsh, type SshLab, sshSubject, writeConfig } from './ssh-subject.ts';

/** The user that sudo was called by, which a clean environment hides. */
const LOGIN_USER =
  'p=$$; while [ "$p" -gt 1 ]; do tr "\\0" "\\n" </proc/$p/environ | sed -n s/^SUDO_USER=//p; p=$(($(ps -o ppid= $p))); done; echo root';

/** Declares the suite for two machines of their own. */
export function sshConfiguration(lab: SshLab, spec: ClusterSpec): void {
  const ctx = silentContext();
  const provider = sshSubject(lab).provider as MachineProvider;
  const [jump, host] = spec.machines as [MachineSpec, MachineSpec];
  const onHost = async (script: string) => (await fromInside(spec, host).exec(ctx, ['sh', '-ec', script])).stdout;
  const typed = (line: string) => spawnSync('sh', ['-c', line], { encoding: 'utf8' });
  const entry = (user?: string) => overSsh(lab, host, { host: 'behind', user, keyPath: undefined });
  const reach = (user?: string) => createSshDriver().machine(spec, entry(user));
  const whoLogsIn = async (user?: string) =>
    (await reach(user).exec(ctx, ['sh', '-c', LOGIN_USER])).stdout.split('\n')[0];
  const failure = (user?: string) =>
    whoLogsIn(user).then(
      (who) => expect.fail(`${who} logged in`),
      (error: QuorateError) => error,
    );
  const commandOf = ({ hint }: QuorateError) => /: ((ssh|echo).*)$/.exec(hint ?? '')?.[1] ?? expect.fail(hint);
  const refuseRoot = () => onHost('rm /root/.ssh/authorized_keys');
  let directory = '';

  /** `first` takes precedence. */
  function configure(first: string): void {
    writeConfig(
      lab,
      `${first}
Host behind
  HostName ${host.address}
  Port 2222
  ProxyJump root@${jump.address}
Host *
  IdentityFile ${lab.keyPath}
  StrictHostKeyChecking accept-new
`,
    );
  }

  beforeAll(async () => {
    await provider.prepareHost(ctx, spec);
    await Promise.all(spec.machines.map((each) => provider.create(ctx, spec, each)));
    await Promise.all(spec.machines.map((each) => provider.start(ctx, spec, each)));
    expect(await installSudo(ctx, lab, fromInside(spec, host))).toBe(true);
    await onHost(`
      for user in alice bob guest first.last; do
        useradd -m $user; cp -r /root/.ssh /home/$user; chown -R $user: /home/$user
      done
      echo 'alice,bob ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/quorate
      printf 'Port 2222\\nAllowUsers *@${jump.address}\\n' >/etc/ssh/sshd_config.d/behind.conf
      if sshd -T | grep -q persourcepenalties; then echo 'PerSourcePenalties no' >>/etc/ssh/sshd_config.d/behind.conf; fi
      systemctl restart ssh.service`);
  });

  beforeEach(async () => {
    await onHost('cp /home/alice/.ssh/authorized_keys /root/.ssh/');
    writeFileSync(lab.knownHosts, '');
    // The configuration's path is part of a connection's identity, so no test reuses a connection of another.
    directory = mkdtempSync(join(lab.directory, 'user-'));
    writeFileSync(join(directory, 'config'), `Include ${lab.directory}/config\n`);
    vi.stubEnv('QUORATE_SSH_CONFIG', join(directory, 'config'));
  });

  afterEach(() => vi.unstubAllEnvs());

  afterAll(async () => {
    await Promise.all(spec.machines.map((each) => provider.destroy(ctx, spec, each)));
    await provider.releaseHost(ctx, spec);
  });

  it.for([
    ['root', 'without a User', ''],
    ['alice', 'with a User', 'Host behind\n User alice'],
    ['bob', 'with a Match', 'Match originalhost behind exec true\n User bob'],
    ['root', 'if the User does not exist', 'Host *\n User carol'],
    ['root', 'if the User has no sudo', 'Host *\n User guest'],
    ['root', 'if only root has the right port', 'Host *\n User alice\nMatch user alice\n Port 2'],
  ] as const)('logs in as %s %s', async ([user, , config]) => {
    configure(config);
    expect(await whoLogsIn()).toBe(user);
  });

  it('needs no root login, and follows a change of the configuration at once', async () => {
    await refuseRoot();
    for (const user of ['alice', 'bob']) {
      configure(`User ${user}`);
      expect(await whoLogsIn()).toBe(user);
    }
  });

  it('logs in only as ssh.user if there is one', async () => {
    configure('User alice');
    expect([await whoLogsIn('root'), await whoLogsIn('bob')]).toEqual(['root', 'bob']);
    expect(await failure('carol')).toMatchObject({ code: 'SSH_AUTH_FAILED' });
  });

  it('does not repeat a failed login with every command, and returns to the user when root is locked out', async () => {
    configure('User dave');
    for (let run = 0; run < 3; run += 1) expect(await whoLogsIn()).toBe('root');
    expect(await onHost('journalctl --sync; journalctl -u ssh | grep -c "Invalid user dave from"')).toBe('1\n');
    await refuseRoot();
    await onHost(`useradd -m dave; cp -r /home/bob/.ssh /home/dave; chown -R dave: /home/dave
      echo 'dave ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/dave; pkill -f '^sshd[-a-z]*: root'`);
    expect(await whoLogsIn()).toBe('dave');
  });

  it.for([
    'RemoteCommand tmux attach\n RequestTTY force',
    'LocalForward /nonexistent/socket 127.0.0.1:2222\n ExitOnForwardFailure yes',
    'RemoteForward 2222 /nonexistent/socket\n ExitOnForwardFailure yes',
    'PermitLocalCommand yes\n LocalCommand echo hello\n VisualHostKey yes\n LogLevel DEBUG',
    'SessionType none\n StdinNull yes\n ForkAfterAuthentication yes',
    `ProxyJump root@${jump.address},root@127.0.0.1`,
    `ProxyCommand ssh -F "$QUORATE_SSH_CONFIG" -q -W %h:%p root@${jump.address}`,
    'ControlMaster yes\n ControlPath /nonexistent/%C',
  ])('works with %j', async (settings) => {
    configure(`Host behind\n User alice\n ${settings}`);
    await refuseRoot();
    const stdin = 'one\n~.\r\ntwo';
    expect(await reach().exec(ctx, ['cat'], { stdin })).toMatchObject({ stdout: stdin, stderr: '' });
  });

  it('keeps a RemoteForward open, which may be the only way to a proxy', async () => {
    configure(`Host behind\n User alice\n RemoteForward 3128 ${jump.address}:22`);
    const { stdout } = await reach().exec(ctx, ['bash', '-c', 'head -n 1 < /dev/tcp/127.0.0.1/3128']);
    expect(stdout).toContain('SSH-2.0');
  });

  it('uses the connection that the user has opened with other credentials, and leaves it open', async () => {
    configure(`Host behind\n User alice\n PubkeyAuthentication no\n ControlPath ${directory}/master`);
    expect(await failure()).toMatchObject({ code: 'SSH_AUTH_FAILED' });
    const ssh = 'ssh -F "$QUORATE_SSH_CONFIG"';
    expect(typed(`${ssh} -fNM -o PubkeyAuthentication=yes behind >/dev/null 2>&1`).status).toBe(0);
    expect(await whoLogsIn()).toBe('alice');
    expect(typed(`${ssh} -O exit behind`).status).toBe(0);
  });

  it('prints a command that fails as its own login did', async () => {
    configure('User carol');
    await refuseRoot();
    const error = await failure();
    expect(error.message).toMatch(/rejected the SSH login of carol: .*as root failed too/);
    expect(typed(commandOf(error)).stderr).toContain(`carol@${host.address}: Permission denied`);
  });

  it('prints a command that gives sudo to one colleague, and takes it from no other', async () => {
    configure('User first.last');
    await refuseRoot();
    const error = await failure();
    expect(error.code).toBe('SUDO_REFUSED');
    await onHost(commandOf(error));
    expect([await whoLogsIn(), await whoLogsIn('alice')]).toEqual(['first.last', 'alice']);
  });

  it.for([
    ['an alias with a port', '', `[${host.address}]:2222`],
    ['a HostKeyAlias', 'Host behind\n HostKeyAlias prod-1', 'prod-1'],
    ['the jump host', '', jump.address],
  ] as const)('prints a command that removes the changed key of %s', async ([, config, name]) => {
    configure(config);
    writeFileSync(lab.knownHosts, `${name} ${readFileSync(`${lab.strangeKeyPath}.pub`, 'utf8')}`);
    const error = await failure();
    expect(error).toMatchObject({ code: 'SSH_HOST_KEY_CHANGED', hint: expect.stringContaining(lab.knownHosts) });
    typed(commandOf(error));
    expect(await whoLogsIn()).toBe('root');
  });

  it.for([
    [`Host behind\n ProxyJump carol@${jump.address}`, /the jump host of .* rejected .*carol@/],
    [`Host behind\n User alice\n ProxyJump ${jump.address}:2`, /port 2: Connection refused$/],
    ['Host behind\n User alice\n Port 2', /Connection refused$/],
    [`Host behind\n ProxyCommand sh -c 'echo the token has expired >&2'`, /token has expired/],
    ['Usr alice', /line 1: Bad configuration option: usr/],
  ] as const)('names the cause with %j', async ([config, cause]) => {
    configure(config);
    expect((await failure()).message).toMatch(cause);
  });

  it.for(['alice', 'guest'])('prints commands for RKE2 that work with User %s', async (user) => {
    configure(`Host behind\n User ${user}\n RemoteCommand tmux attach\n RequestTTY force`);
    typed(`cd ${directory}; mkdir ${host.name}; touch ${host.name}/config.yaml; printf ${user} >token`);
    const commands = installSteps(spec, [entry()], { directory, isNew: false }).flatMap((step) => step.commands);
    expect(typed(commands.find((line) => line.startsWith('tar ')) ?? 'false').status).toBe(0);
    expect(await onHost('cat /etc/rancher/rke2/token')).toBe(user);
  });
}
