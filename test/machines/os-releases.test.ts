// Every file that quorate writes on a machine, read by the programs of each release that has to understand it. Ubuntu
// 22.04 and 24.04 have versions between those of Debian 11 and 13.
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { INSTALL_SCRIPT } from '../../src/machines/apt/install.ts';
import { exporter } from '../../src/node/addons/monitoring/node-exporter.ts';
import { APPROVE_PATH } from '../../src/node/control-plane/approval.ts';
import { etcdService } from '../../src/node/control-plane/etcd-service.ts';
import type { RenderedFile } from '../../src/node/file.ts';
import { SYSCTL_PATH } from '../../src/node/host/kernel-settings.ts';
import { backup } from '../../src/node/jobs/backup.ts';
import { masqueradeRules } from '../../src/node/masquerade.ts';
import { firewallRules } from '../../src/node/network/network.ts';
import { serviceRetry } from '../../src/node/network/service-retry.ts';
import { certificatePath } from '../../src/pki/names.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { describeBalancerConfigs } from '../support/checks/balancer-configs.ts';
import { ROOT } from '../support/cli.ts';
import { Userland } from '../support/hosts/userland.ts';
import { everyFile, filesOn, machineOf, makeFacts } from '../unit/node/helpers.ts';
import { describeKeepalived } from './os-releases/keepalived.ts';

const RELEASES = ['bullseye', 'bookworm', 'trixie', 'sid'];
/** Debian 11 has HAProxy 2.2, which lacks keepalive settings that 2.4 of Ubuntu 22.04 knows. */
const hasOldHaproxy = (release: string) => release === 'bullseye';
const monitoring = { enabled: true };
const CLUSTERS: Readonly<Record<string, ClusterSpec>> = {
  haproxy: makeSpec({ driver: 'ssh', overrides: { monitoring, applicationFailover: 'fast' } }),
  nginx: makeSpec({
    driver: 'ssh',
    overrides: { monitoring, applicationFailover: 'fast', loadBalancer: { type: 'nginx' } },
  }),
};

function filesOf(spec: ClusterSpec): readonly RenderedFile[] {
  const [machine, facts] = [machineOf(spec, 'cp1'), makeFacts()];
  return [
    ...everyFile(spec, machine, facts),
    ...filesOn(spec, machine, backup, exporter, serviceRetry),
    ...filesOn(spec, { ...machine, role: 'etcd' }, etcdService),
  ];
}

/** Tests that run what quorate runs on machines. */
const SCRIPT_TESTS = [
  'backup-archive/store.test.ts',
  'change/own/stop-member.test.ts',
  'cluster/machines/machine-facts.slow.test.ts',
  'drills/faults',
  'machines/remote-files.test.ts',
  'machines/ssh/remote-command.slow.test.ts',
  'node/jobs/backup-script.slow.test.ts',
  'node/addons/monitoring/machine-metrics.slow.test.ts',
  'node/jobs/renew-script.slow.test.ts',
  'node/scripts/scripts.slow.test.ts',
];

const UNIT = /^\/etc\/systemd\/system\/([^/]+\.(?:service|timer|path))(?:\.d\/.*)?$/;
/** Programs that quorate installs itself: the same on every release. */
const OWN_PROGRAMS = ['containerd', 'etcd', 'kubelet', 'node_exporter'].map((name) => `/usr/local/bin/${name}`);

describe.each(RELEASES)('the programs of %s', (release) => {
  let userland: Userland;
  const run = (script: string, ...args: string[]) => userland.run(['sh', '-eu', '-c', script, 'sh', ...args]);

  beforeAll(async () => {
    userland = await Userland.of(release);
    await userland.write(OWN_PROGRAMS.map((path) => ({ path, content: '#!/bin/sh\n', mode: 0o755 })));
    const names = ['haproxy', 'nginx', 'keepalived', 'openssl', 'nftables', 'systemd'];
    const { said } = await userland.run(['dpkg-query', '-W', ...names]);
    process.stdout.write(`${release}:\n${said}\n`);
    const ca = `mkdir -p "$(dirname "$1")"; openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -out "$1" -subj /CN=kubernetes`;
    expect(await run(ca, certificatePath('ca'))).toMatchObject({ exitCode: 0 });
  });
  afterAll(() => userland?.remove());

  if (!hasOldHaproxy(release)) describeBalancerConfigs(() => userland);
  describeKeepalived(() => userland);

  describe.each(Object.entries(CLUSTERS))('with %s', (_type, spec) => {
    const files = filesOf(spec);
    beforeAll(() => userland.write(files));

    const tested = files.filter(
      ({ check }) => check !== undefined && !(check[0] === 'haproxy' && hasOldHaproxy(release)),
    );
    it.each(tested)('accept $path, without a warning', async (file) => {
      const argv = (file.check ?? []).map((word) => word.replace('{}', file.path));
      const { exitCode, said } = await run(`/lib/systemd/systemd-sysctl ${SYSCTL_PATH}; "$@"`, ...argv);
      expect({ exitCode, warnings: said.match(/^.*(warn|deprecat|insecure).*$/gim) }, said).toEqual({
        exitCode: 0,
        warnings: null,
      });
    });

    it('know every word of the systemd units', async () => {
      const units = [...new Set(files.flatMap(({ path }) => UNIT.exec(path)?.[1] ?? []))];
      expect(units.length).toBeGreaterThan(10);
      const wrong = {
        path: '/etc/systemd/system/wrong.service',
        content: '[Service]\nExecStart=/bin/true\nWrong=yes\n',
      };
      await userland.write([{ ...wrong, mode: 0o644 }]);
      const { said } = await userland.run(['systemd-analyze', 'verify', '--man=no', 'wrong.service', ...units]);
      // node_exporter owns no files, so sharing the user does no harm.
      const words = said.replace(/^.*Special user nobody.*$/gm, '');
      const about = ['wrong.service', ...units].filter((unit) => words.includes(unit));
      expect(about, said).toEqual(['wrong.service']);
    });

    it('load the nftables rules, again and again', async () => {
      const rules = files.filter(({ path }) => path.endsWith('.nft')).map(({ path }) => path);
      expect(rules).toHaveLength(3);
      const { exitCode, said } = await run(
        'for file in "$@" "$@"; do nft -f "$file"; done; nft list ruleset',
        ...rules,
      );
      expect({ exitCode, tables: said.match(/^table.*$/gm) }, said).toEqual({
        exitCode: 0,
        tables: ['table inet quorate {', 'table ip quorate_masquerade {', 'table inet quorate_retry {'],
      });
    });

    it('read the scripts', async () => {
      const scripts = files.filter(({ path, mode }) => mode === 0o755 || path.endsWith('.sh')).map(({ path }) => path);
      expect(await run('for file in "$@"; do sh -n "$file"; done', ...scripts)).toEqual({ exitCode: 0, said: '' });
    });
  });

  it('load the nftables rules of a dual-stack cluster', async () => {
    const single = makeSpec();
    const spec: ClusterSpec = {
      ...single,
      machines: single.machines.map((machine, index) => ({ ...machine, address6: `fd00::${index + 1}` })),
      networking: { ...single.networking, podSubnetV6: 'fd01::/56', serviceSubnetV6: 'fd02::/112' },
    };
    const rules = firewallRules(spec) + masqueradeRules(spec);
    const { said } = await userland.run(['sh', '-ec', 'nft -f -; nft list ruleset'], rules);
    expect(said).toMatch(/^table inet quorate .*ip6 saddr.*table ip6 quorate_masquerade/s);
  });

  it('do what the unit tests of scripts expect', async () => {
    const vitest =
      'cd "$1"; shift; export NO_COLOR=1; exec node node_modules/vitest/vitest.mjs run --project "unit*" --reporter=dot "$@"';
    // vitest ignores a filter that matches nothing.
    expect(SCRIPT_TESTS.filter((name) => !existsSync(`${ROOT}/test/unit/${name}`))).toEqual([]);
    const { exitCode, said } = await run(vitest, ROOT, ...SCRIPT_TESTS.map((name) => `test/unit/${name}`));
    expect(exitCode, said).toBe(0);
    expect(said).toMatch(/Tests .*passed/);
  });

  it('tell whose serving certificate a kubelet asks for', async () => {
    const ask = `set +e
eval "$(sed -n '/^acceptable()/,/^}/p' ${APPROVE_PATH})"
MACHINES_PATH=/etc/quorate/machines
for name in cp1 cp2; do
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /dev/null -out /request \\
    -subj /O=system:nodes/CN=system:node:cp1 -addext "subjectAltName=DNS:$name,IP:10.88.0.11" 2>/dev/null
  if reason=$(acceptable cp1 "$(cat /request)"); then echo "$name accepted"; else echo "$name refused: $reason"; fi
done`;
    const { said } = await run(ask);
    expect(said).toBe('cp1 accepted\ncp2 refused: names that are not its own: DNS:cp2');
  });

  it('keep the virtual IP away from a machine whose HAProxy is dead', async () => {
    await userland.write(filesOf(CLUSTERS.haproxy as ClusterSpec));
    const { said } = await run(`keepalived -n -l -f /etc/keepalived/keepalived.conf > /log 2>&1 & pid=$!
for _ in $(seq 100); do grep -q 'Entering FAULT STATE' /log && break; sleep 0.1; done
sleep 2
ip -o -4 address show dev eth0 | awk '{ print $4 }'
kill $pid; wait $pid || true`);
    expect(said).toBe('10.88.0.11/24');
  });

  it('wait for another apt that updates its lists', async () => {
    // An address that never answers keeps the other one busy for some seconds.
    const script = `rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] http://10.88.0.12/debian stable main' > /slow.list
(apt-get -o Dir::Etc::SourceList=/slow.list update; echo ended > /other) > /dev/null 2>&1 &
until apt-get update 2>&1 | grep -q 'Could not get lock'; do [ ! -e /other ] || exit 9; done
SYSTEMD_LOG_LEVEL=err sh -c "$1" install-packages fetch jq
cat /other`;
    expect(await run(script, INSTALL_SCRIPT)).toEqual({ exitCode: 0, said: 'ended' });
  });

  it('print times in the form that quorate reads', async () => {
    // etcd does not run here, but options are read first.
    const ask = async (option: string) => (await userland.run(['systemctl', 'show', option, 'kubelet.service'])).said;
    expect(await ask('--timestamp=other')).toMatch(/invalid/i);
    expect(await ask('--timestamp=us+utc')).not.toMatch(/invalid/i);
  });
});
