// Ubuntu's procps sets rp_filter, and an upgrade of that package or of systemd reloads all sysctl files.
import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { CLUSTER_FILE, quorate } from '../../support/cli.ts';
import { expectAllowedFromPods, expectServedAt } from '../applications/web.ts';
import { atConsole } from '../host-settings.ts';
import { nodeNames } from '../machines.ts';
import { print, type Step } from '../step.ts';

const FILE = '/etc/sysctl.d/10-network-security.conf';
/** Only settings of the network belong to the host alone. */
const RELOAD = "/lib/systemd/systemd-sysctl --prefix=/net; sysctl -qe --system --pattern '^net[.]' || true";

export const sysctlReload: Step = {
  name: 'sysctl-reload',
  title: "a reload of Ubuntu's sysctl files fails no request, and diagnose names a value that is set by hand",
  run: async () => {
    const names = await nodeNames();
    const onAll = (script: string) => Promise.all(names.map((name) => atConsole(name, script)));
    const text = await readFile(new URL('../../support/hosts/ubuntu-sysctls.conf', import.meta.url), 'utf8');
    let [isReloading, rounds] = [true, 0];
    const request = async (): Promise<void> => {
      for (; isReloading || rounds < 20; rounds++) await expectServedAt('traefik', 'traefik');
    };
    const reload = onAll(`cat > ${FILE} <<'END'\n${text}END\n${RELOAD}`).finally(() => {
      isReloading = false;
    });
    await Promise.all([request(), reload]);
    await expectAllowedFromPods();
    print(`the gateway has served ${rounds} rounds of requests`);
    // The first shows that the file was loaded.
    const values = await onAll('sysctl -n net.ipv6.conf.all.use_tempaddr net.ipv4.conf.all.rp_filter | xargs');
    expect(values).toEqual(names.map(() => '2 0'));

    await atConsole('cp1', 'sysctl -qw net.ipv4.conf.all.rp_filter=2');
    const { stdout } = await quorate(['diagnose', '-f', CLUSTER_FILE]);
    await onAll(
      `rm ${FILE}; sysctl -qw net.ipv6.conf.all.use_tempaddr=0 net.ipv6.conf.default.use_tempaddr=0; ${RELOAD}`,
    );
    print(stdout);
    expect(stdout).toContain('rp_filter');
  },
};
