// spec.hostFiles, hostSysctls and hostModules with the real scripts, from the facts to the next plan.
import { createHash } from 'node:crypto';
import { chmodSync, readFileSync, readlinkSync, rmSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { hostFileChanges } from '../../../../../src/change/files/host/file-changes.ts';
import { affectedPaths, withHostFileSteps } from '../../../../../src/change/files/host/files.ts';
import { withHostKernelSteps } from '../../../../../src/change/files/host/kernel.ts';
import { refuseUnreadableHostFiles } from '../../../../../src/change/files/host/permissions.ts';
import { type FileGroupInput, fileGroupInput } from '../../../../../src/change/files/node-groups.ts';
import { writeManagedFiles, writtenCopyPath } from '../../../../../src/change/files/written.ts';
import { restoreRollbackState, saveRollbackState } from '../../../../../src/change/own/rollback-state.ts';
import { wipeMachine } from '../../../../../src/change/own/wipe-machine.ts';
import type { Step } from '../../../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../../../src/change/plan/toolbox.ts';
import { alteredFiles } from '../../../../../src/cluster/findings/machine.ts';
import { inspectMachine } from '../../../../../src/cluster/machines/machine-facts.ts';
import { readHostFiles } from '../../../../../src/cluster/named-files/host-files.ts';
import type { FileContent } from '../../../../../src/core/files/file.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import { driftOn } from '../../../../../src/node/catalogue.ts';
import { containerdConfig } from '../../../../../src/node/containerd/containerd.ts';
import { hostFactsRequest, NO_HOST_FACTS } from '../../../../../src/node/facts/host-facts.ts';
import { textFile } from '../../../../../src/node/file.ts';
import { CLUSTER_PATH, CONTAINERD_CONFIG_PATH as CONFIG, STAGED_HOST_FILE } from '../../../../../src/node/paths.ts';
import { parseSpec } from '../../../../../src/spec/load.ts';
import type { HostFile, HostSettings } from '../../../../../src/spec/settings/host-settings.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { ChrootMachine, canChroot } from '../../../../helpers/machines/chroot-machine.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { machineOf } from '../../../node/helpers.ts';
import stored from '../../../repo/released/stored-dc66ef3c.json' with { type: 'json' };
import { withFacts } from '../../up/scenario.ts';

const PATH = '/etc/app/a.conf';
const SECRET = 'hunter2';
const BOOT_FILE = '/etc/sysctl.d/99-zz-quorate-host.conf';
const RMEM = '/kernel/net/ipv4/tcp_rmem';
const plain = makeSpec();
const worker = machineOf(plain, 'w1');
const healthy = await healthyCluster(plain);
const ctx = recordingContext();
let host: ChrootMachine;
const at = (path: string): string => join(host.root, path);
const modeOf = (path: string): number => statSync(at(path)).mode & 0o777;

const remote = {
  name: 'w1',
  exec: async (_ctx: unknown, argv: readonly string[], { env = {}, allowFailure = false } = {}) => {
    expect(argv.join()).not.toContain(SECRET);
    const result = host.run(['env', ...Object.entries(env).map((pair) => pair.join('=')), ...argv]);
    if (!allowFailure) expect(result.exitCode, result.stderr).toBe(0);
    return { ...result, argv };
  },
  readFile: async (_ctx: unknown, path: string) => readFileSync(at(path)),
  writeFiles: async (_ctx: unknown, files: readonly FileContent[]) => {
    for (const { path, content, mode } of files) {
      host.put(path, content);
      chmodSync(at(path), mode);
    }
  },
} as unknown as Machine;
const tools = { fleet: { spec: plain, wipeForeign: [], machine: () => remote } } as unknown as Toolbox;

async function observe(settings: HostSettings): Promise<FileGroupInput> {
  const spec = { ...plain, ...settings };
  const { facts } = await inspectMachine(ctx, remote, { host: hostFactsRequest(spec, worker) });
  const observed = withFacts(healthy, 'w1', () => ({ files: facts.files, host: facts.host }));
  return fileGroupInput(spec, { ...observed, hostFiles: await readHostFiles(spec) }, worker) ?? expect.fail();
}

async function plan(settings: HostSettings): Promise<readonly Step[]> {
  const input = await observe(settings);
  const steps = withHostKernelSteps(input, withHostFileSteps(input, []));
  // No systemd runs here, so the service never looks started.
  return steps.filter(({ title }) => title !== 'restart quorate-host-sysctls');
}

/** Returns the plan as text. */
async function up(settings: HostSettings): Promise<string> {
  const steps = await plan(settings);
  // No plan shows the targets, and a saved plan has only their keyed digests.
  const shown = steps.map(({ targets: _targets, ...step }) => step);
  const text = JSON.stringify([shown, await Promise.all(steps.map((step) => step.explain?.(ctx, tools)))]);
  for (const step of steps) await step.run(ctx, tools);
  expect(await plan(settings)).toEqual([]);
  return text;
}

const file = (fields: Partial<HostFile> = {}): HostSettings => ({
  hostFiles: [{ path: PATH, content: SECRET, mode: '0640', owner: 'root:0', ...fields }],
});
const sysctl = (key: string, value: string): HostSettings => ({ hostSysctls: [{ values: { [key]: value } }] });

describe.runIf(canChroot())('on a machine', () => {
  beforeEach(() => {
    host = new ChrootMachine();
    host.put('/etc/passwd', 'root:x:0:0::/root:/bin/sh\n');
    host.put('/etc/group', 'root:x:0:\n');
    host.put(PATH, 'original');
    host.put(RMEM, '1\t2\t3\n');
    host.fake('modprobe', 'exit 1');
    // Plain files stand in for the kernel, which is this host's.
    host.boot = 'mount --bind /kernel /proc/sys';
  });
  afterEach(() => host.remove());

  it('a file is written, reverted and changed in secret, and its original returns', async () => {
    const first = await up(file());
    expect(first).toContain('the original is kept');
    expect([host.get(PATH), modeOf(PATH), modeOf(writtenCopyPath(PATH))]).toEqual([SECRET, 0o640, 0o600]);
    host.put(PATH, `${SECRET} edited`);
    const second = await up(file({ content: undefined, contentOmitted: true }));
    expect(second).toContain(`"reverts":"${PATH}"`);
    expect(host.get(PATH)).toBe(SECRET);
    expect(await up(file({ mode: '0400' }))).toContain('mode changes from 0640 to 0400');
    expect(await up(file({ content: '' }))).toContain('has new content');
    const digest = createHash('sha256').update(SECRET).digest('hex').slice(0, 8);
    expect(first + second + JSON.stringify(ctx.events)).not.toMatch(new RegExp(`${SECRET}|${digest}`));
    await up({});
    expect([host.get(PATH), modeOf(PATH)]).toEqual(['original', 0o755]);
    expect(host.run(['find', '/var/lib/quorate', '-type', 'f']).stdout).toBe('');
  });

  it('a binary file gets its directories, and is deleted with its entry', async () => {
    const [path, bytes] = ['/opt/new/r:5000/blob', Buffer.from([0, 255, 13, 10])];
    host.put('/source', bytes);
    await up(file({ path, content: undefined, source: at('/source') }));
    expect([readFileSync(at(path)), modeOf('/opt/new')]).toEqual([bytes, 0o755]);
    await up({});
    expect(host.existing([path])).toEqual([]);
  });

  it('a link is replaced, not followed, and returns', async () => {
    symlinkSync('app/a.conf', at('/etc/link'));
    await up(file({ path: '/etc/link' }));
    expect([host.get('/etc/link'), host.get(PATH)]).toEqual([SECRET, 'original']);
    await up({});
    expect(readlinkSync(at('/etc/link'))).toBe('app/a.conf');
  });

  it('a directory, a path through a link and an unknown owner change nothing', async () => {
    symlinkSync('app', at('/etc/link'));
    await expect(plan(file({ path: '/etc/app' }))).rejects.toThrow('not a regular file');
    await expect(plan(file({ path: '/etc/link/a.conf' }))).rejects.toThrow('leads from /etc/link to /etc/app');
    await expect(up(file({ owner: 'alice:root' }))).rejects.toThrow(/cannot write .* on w1: .*alice/);
    expect(host.get(PATH)).toBe('original');
    expect(host.existing([STAGED_HOST_FILE, '/etc/app/.quorate-host-file'])).toEqual([]);
  });

  it.each([1, 2, 3, 4])('the original survives a run that dies at rename %i, and a dying restore', async (number) => {
    const dieAt = (call: number): void => {
      host.put('/calls', '');
      host.fake('mv', `echo >> /calls; [ $(wc -l < /calls) != ${call} ] || exec sh -c "kill -9 $PPID"; /bin/mv "$@"`);
    };
    // The first process of a namespace ignores the signal.
    host.boot += '\ntrap : EXIT';
    dieAt(number);
    await expect(up(file())).rejects.toThrow('cannot write');
    expect(host.get(PATH)).toBe(number < 4 ? 'original' : SECRET);
    await up(file());
    dieAt(1);
    await expect(up({})).rejects.toThrow('cannot restore');
    await up({});
    expect(host.get(PATH)).toBe('original');
  });

  it('the original is on the disk before the file is replaced', async () => {
    for (const name of ['sync', 'mv']) host.fake(name, `echo ${name} "$@" >> /calls; /bin/${name} "$@"`);
    await up(file());
    const [before] = host.get('/calls').split(`host-file ${PATH}`);
    expect(before).toMatch(/sync -d -- \S+new\nmv .*kept\/etc\/app\/a\.conf\n.*\nsync .*kept\/etc\/app .*originals /);
  });

  it('a rollback undoes a file', async () => {
    const paths = hostFileChanges(await observe(file())).flatMap(affectedPaths);
    await saveRollbackState(ctx, remote, { machine: 'w1' }, [], paths);
    await up(file());
    await restoreRollbackState(ctx, remote);
    expect([host.get(PATH), await plan({})]).toEqual(['original', []]);
  });

  it('a rollback also undoes a file that the interrupted run did not know', async () => {
    await saveRollbackState(ctx, remote, { machine: 'w1' }, []);
    const paths = hostFileChanges(await observe(file())).flatMap(affectedPaths);
    await saveRollbackState(ctx, remote, { machine: 'w1' }, [], paths);
    await up(file());
    await restoreRollbackState(ctx, remote);
    expect([host.get(PATH), await plan({})]).toEqual(['original', []]);
  });

  it("the plan shows a replaced file's mode and owner, and warns if it becomes private", async () => {
    chmodSync(at(PATH), 0o644);
    const [step] = await plan(file({ mode: '0600', owner: 'root:4' }));
    const changes = 'mode changes from 0644 to 0600; owner changes from root:root to root:4';
    expect(step?.details).toEqual([`${PATH}: replaces a file; the original is kept; ${changes}`]);
    expect(await step?.explain?.(ctx, tools)).toEqual([{ warning: expect.stringContaining('mode: "0644"') }]);
    expect(await up(file({ mode: '0644' }))).not.toMatch(/changes from|warning/);
  });

  describe('without mode and owner,', () => {
    const bare = (fields: Partial<HostFile> = {}) => file({ mode: undefined, owner: undefined, ...fields });
    const asReleased = async (path: string) => {
      await up(file({ path, mode: '0600' }));
      rmSync(at('/var/lib/quorate/originals/permissions'), { recursive: true });
    };
    beforeEach(() => chmodSync(at(PATH), 0o644));

    it('a replaced file keeps its mode, also after a change by hand, and a new file is private', async () => {
      expect(await up(bare())).not.toMatch(/changes from|warning/);
      expect([host.get(PATH), modeOf(PATH), modeOf(writtenCopyPath(PATH))]).toEqual([SECRET, 0o644, 0o600]);
      chmodSync(at(PATH), 0o666);
      expect(await up(bare())).toContain('mode changes from 0666 to 0644');
      rmSync(at(PATH));
      await up(bare());
      expect(modeOf(PATH)).toBe(0o644);
      await up(bare({ path: '/etc/new' }));
      expect(modeOf('/etc/new')).toBe(0o600);
    });

    it('a file keeps the mode of an original that a package brings after the plan', async () => {
      const steps = await plan(bare({ path: '/etc/late' }));
      host.put('/etc/late', 'original');
      chmodSync(at('/etc/late'), 0o640);
      for (const step of steps) await step.run(ctx, tools);
      expect([modeOf('/etc/late'), await plan(bare({ path: '/etc/late' }))]).toEqual([0o640, []]);
    });

    it.each([
      ['app/a.conf', '644'],
      ['nothing', '600'],
      ['app', '600'],
    ])('a link to %s gives the mode %s', async (target, mode) => {
      symlinkSync(target, at('/etc/link'));
      await up(bare({ path: '/etc/link' }));
      expect(modeOf('/etc/link').toString(8)).toBe(mode);
    });

    it.each([
      ['its entry', () => up(file({ mode: '0600' }))],
      ['an earlier version', () => asReleased(PATH)],
    ])('a file that %s has made private stays so, also if its original is put back by hand', async (_who, close) => {
      await close();
      expect(await plan(bare())).toEqual([]);
      host.put(PATH, 'original');
      chmodSync(at(PATH), 0o644);
      await up(bare());
      expect([host.get(PATH), modeOf(PATH)]).toEqual([SECRET, 0o600]);
    });

    it('a file that is private on another machine is private on a new one', async () => {
      const input = await observe(bare());
      const other = { ...NO_HOST_FACTS, originals: { [PATH]: 'kept' as const } };
      const observed = withFacts(input.observed as Seen, 'w2', () => ({ host: other }));
      for (const step of withHostFileSteps({ ...input, observed }, [])) await step.run(ctx, tools);
      expect([modeOf(PATH), await plan(bare())]).toEqual([0o600, []]);
    });

    it('up refuses an /etc/hosts that an earlier version has made private, until the entry has a mode', async () => {
      const check = async (mode?: string) => {
        const { spec, observed } = await observe(bare({ path: '/etc/hosts', mode }));
        refuseUnreadableHostFiles(spec, observed);
      };
      host.put('/etc/hosts', 'original');
      await check();
      await asReleased('/etc/hosts');
      await expect(check()).rejects.toThrow('/etc/hosts on w1: with mode 0600, other users cannot read it');
      for (const mode of ['0644', '0600']) await check(mode);
    });
  });

  it('after a boot, a sysctl is set again, and one that appears later too', async () => {
    const late = '/kernel/net/ipv4/conf/eth0.7/arp_announce';
    host.put(late, '0\n');
    await up({ hostSysctls: [{ values: { 'net.ipv4.tcp_rmem': '4 5 6', 'net.ipv4.conf.eth0/7.arp_announce': 2 } }] });
    host.put(RMEM, '7\t8\t9\n');
    rmSync(at(late));
    host.fake('sleep', `[ -e ${late} ] && kill $PPID; echo 0 > ${late}`);
    host.boot += '\ntrap : EXIT';
    expect(host.run(['/usr/local/lib/quorate/host-sysctls']).exitCode).toBe(0);
    expect([host.get(RMEM), host.get(late)]).toEqual(['4 5 6\n', '2\n']);
  });

  it('a sysctl follows its running value, and gets the first one back', async () => {
    const settings = sysctl('net.ipv4.tcp_rmem', '4  5 6');
    await up(settings);
    expect(host.get(BOOT_FILE)).toContain('\nnet.ipv4.tcp_rmem = 4 5 6\n');
    host.put(RMEM, '7\t8\t9\n');
    const { spec, facts } = await observe(settings);
    expect(driftOn(spec, worker, facts)).toContain('net.ipv4.tcp_rmem is 7 8 9 instead of 4 5 6');
    await up(settings);
    await up({});
    expect([host.get(RMEM), host.existing([BOOT_FILE])]).toEqual(['1\t2\t3\n', []]);
  });

  it.each([
    ['net.core.somaxconn', 'many', 'the kernel refuses the value'],
    ['net.ipv4.ip_local_reserved_ports', '1,2,3', 'the kernel turns the value into 1-3'],
    ['net.ipv4.conf.eth0/100.rp_filter', '2', 'no such setting'],
  ])('%s = %s does not reach the next boot', async (key, value, why) => {
    // The real kernel: each command has a network namespace of its own.
    host.boot = '';
    await expect(up(sysctl(key, value))).rejects.toThrow(why);
    expect(host.existing([BOOT_FILE])).toEqual([]);
  });

  it('a module is loaded, unless it is blacklisted', async () => {
    host.fake('modprobe', 'case $1$2 in --dry*) echo insmod x.ko ;; *dm_crypt) mkdir -p "/sys/module/$2" ;; esac');
    expect(await up({ hostModules: [{ names: ['dm-crypt'] }] })).toContain('load 1 kernel module');
    await expect(up({ hostModules: [{ names: ['sctp'] }] })).rejects.toThrow('blocks the module');
    expect(host.get('/etc/modules-load.d/quorate-host.conf')).toMatch(/\ndm_crypt\n$/);
  });

  it.each([true, false])('a wipe restores the originals (the machine was marked: %s)', async (isMarked) => {
    await up({ ...file(), ...sysctl('net.ipv4.tcp_rmem', '4 5 6') });
    if (isMarked) host.put(CLUSTER_PATH, `${plain.name}\n`);
    await wipeMachine(ctx, tools.fleet, worker);
    expect([host.get(PATH), host.get(RMEM)]).toEqual(['original', '1\t2\t3\n']);
    expect(host.run(['grep', '-rl', SECRET, '/var', '/etc/app']).stdout).toBe('');
  });

  describe('with the files and sysctls of dc66ef3c,', () => {
    beforeEach(() => {
      for (const { path, content, mode, link } of stored.hostSettings) {
        host.put(path, content);
        if (link === undefined) chmodSync(at(path), mode);
        else expect(host.run(['ln', '-sf', link, path]).exitCode).toBe(0);
      }
      host.put(CLUSTER_PATH, `${plain.name}\n`);
      host.fake('modprobe', '');
    });

    it('its copy of cluster.yaml changes none of them', async () => {
      const { hostFiles, hostSysctls, hostModules } = parseSpec(stored.clusterFile).spec;
      const steps = await plan({ hostFiles, hostSysctls, hostModules });
      expect(steps.map(({ id }) => id)).toEqual(['w1/late-sysctls']);
    });

    it.each([
      ['removing the entries', () => up({})],
      ['a wipe', () => wipeMachine(ctx, tools.fleet, worker)],
    ])('%s restores the originals', async (_what, undo) => {
      await undo();
      expect([host.get(PATH), modeOf(PATH), host.get(RMEM)]).toEqual(['original', 0o644, '1\t2\t3\n']);
      expect(readlinkSync(at('/etc/link'))).toBe('app/a.conf');
      expect(host.existing(['/opt/new/b.conf', BOOT_FILE])).toEqual([]);
    });
  });

  it("containerd's configuration may be saved in another format", async () => {
    const text = containerdConfig(plain, (await observe({})).facts, worker);
    await writeManagedFiles(ctx, remote, [textFile(CONFIG, text)]);
    utimesSync(at(writtenCopyPath(CONFIG)), 1, 1);
    host.put(CONFIG, text.replace(/#.*/g, '').replaceAll("'", '"'));
    const { facts } = await observe({});
    expect([alteredFiles(facts, [CONFIG]), facts.files[CONFIG]?.mtimeMs]).toEqual([[], 1000]);
    host.put(CONFIG, text.replace('sync_fs = true', 'sync_fs = false'));
    expect(alteredFiles((await observe({})).facts, [CONFIG])).toEqual([CONFIG]);
  });
});
