// The README's quick start with one machine, in a VM that is the user's computer. Each step needs the one before it.
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { imageReference } from '../../../../src/artifacts/catalog.ts';
import tryRuntime from '../../../../src/change/software/try-runtime.sh';
import { shellQuote } from '../../../../src/core/text.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { page, section, shellLines } from '../../../helpers/manual/pages.ts';
import { VERSION } from '../../../support/cli.ts';
import { makeLab } from '../../drivers/ssh-subject.ts';
import { hostState } from './host-state.ts';
import { addCloneAndCache, CLONE } from './preload.ts';
import { startVm, type Vm } from './vm.ts';
import { busyboxArchive, expectWeb, type Kubectl, startWeb } from './web.ts';

const README = shellLines(section(page('README.md'), 'Quick start')).map((line) => line.replace(/\s+#.*/, ''));
/** The dashboard does not end, and one machine has nothing to fail over to. The first and last have own tests. */
export const TYPED = README.filter((line) => !/dashboard|still-up|hello|worker1|curl|make (up|down)/.test(line));
const HEALTHY = 'cluster demo is healthy';

interface Laptop {
  readonly name: string;
  readonly tree: () => Promise<string>;
  readonly prefix: string;
  /** Whether br_netfilter is loaded, and the policy of iptables' FORWARD chain. quorate must change neither. */
  readonly firewall: string;
  readonly lines: readonly string[];
}

export function testQuickStart({ name, tree, prefix, firewall, lines }: Laptop): void {
  let vm: Vm;
  let before: unknown;
  const inClone = (line: string) => `cd ${CLONE} && ${line}`;
  const type = (line: string, input?: string) => vm.must(inClone(line), input);
  const kubectl: Kubectl = (args, input) => type(`./quorate kubectl ${args.map(shellQuote).join(' ')}`, input);
  const readFirewall = () => vm.must('lsmod | grep -o "^br_netfilter"; iptables -S FORWARD | grep -e -P; true');

  beforeAll(async () => {
    const { keyPath, directory } = makeLab();
    const add = async (root: string) => {
      await addCloneAndCache(root);
      await copyFile(await busyboxArchive(), join(root, 'root/web.tar'));
    };
    vm = await startVm({ name, tree: await tree(), prefix, keyPath, add, clock: 'slow' });
    return async () => {
      await vm.remove();
      await rm(directory, { recursive: true });
    };
  });

  it('has systemd, cgroup v2, AppArmor and swap', async () => {
    const facts =
      'cat /proc/1/comm /sys/module/apparmor/parameters/enabled; stat -fc %T /sys/fs/cgroup; swapon --noheadings';
    expect(await vm.must(facts)).toMatch(/^systemd\nY\ncgroup2fs\n\/swapfile/);
    expect(await readFirewall()).toBe(firewall);
    before = await hostState(vm);
  });

  it('becomes healthy with make setup and up --single', async () => {
    const { exitCode, all } = await vm.run(inClone('make setup && ./quorate up --single --yes'));
    expect(exitCode, all).toBe(0);
    expect(all).toContain('cluster demo is up and healthy');
    expect(all).not.toMatch(/Warning|building/);
    expect(await readFirewall()).toBe(firewall);
  });

  it('runs a pod with DNS and a Service', async () => {
    await type('./quorate machine exec cp1 -- ctr -n k8s.io images import --local - < /root/web.tar');
    await startWeb(kubectl, 'cp1');
    await expectWeb(kubectl, vm.gateway);
  });

  it.each(lines)('%s', async (line) => {
    const { exitCode, all } = await vm.run(inClone(line));
    expect(exitCode, all).toBe(0);
    if (line.includes('health')) expect(all).toContain(HEALTHY);
  });

  it('is healthy again after a reboot and make up', async () => {
    await vm.reboot();
    await type('make up');
    expect(await type('./quorate health --wait')).toContain(HEALTHY);
    await expectWeb(kubectl, vm.gateway);
  });

  it('starts the container that checks a new runtime', async () => {
    const argv = ['sh', '-c', renderScript(tryRuntime), 'try-runtime', imageReference('pause', VERSION)];
    expect(await type(`./quorate machine exec cp1 -- ${argv.map(shellQuote).join(' ')}`)).toContain('pause.c');
  });

  it('is as it was after make down', async () => {
    await type('make down');
    expect(await hostState(vm)).toEqual(before);
  });
}
