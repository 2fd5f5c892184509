// A setting of the host that explains a symptom comes first with its own fix, and the node is not repaired.

import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { renderDiagnosis } from '../../../src/cli/screens/diagnosis.ts';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import { memoizeByObject, memoizeByText } from '../../../src/core/per-object.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { withAdvice } from '../../../src/diagnosis/advice/node-faults.ts';
import { machinesToCompare } from '../../../src/diagnosis/advice/suspects.ts';
import { hostsOf } from '../../../src/diagnosis/causes/host-settings.ts';
import { profileOf } from '../../../src/diagnosis/peers/compare.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import type { MachineSpec } from '../../../src/spec/types.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withFacts, withNode } from '../change/up/scenario.ts';
import { healthy as recorded } from './peers/recorded.ts';

const spec = makeSpec({ prefix: '10.87.63' });
const NAMES = spec.machines.map(({ name }) => name);
const healthy = longAfterBoot(await healthyCluster(spec));
const allFacts = Object.values(recorded).map(({ facts }) => facts);

type Edit = readonly [from: RegExp, to: string];
const add = (section: string, lines: string): Edit => [new RegExp(`(?<=@${section}\n)`), `${lines}\n`];

/** Most machines of a case have their recorded settings, which are parsed once. */
const profileFor = memoizeByObject((machine: MachineSpec) => {
  const { facts } = recorded[machine.name] ?? expect.fail();
  return memoizeByText((output) => profileOf(spec, { machine, facts }, allFacts, output));
});

/** `edits`: to the recorded settings of the machines `on`. `error`: the last one of each finding. */
function advice(seen: Seen, edits: readonly Edit[], on = ['w1'], error?: string): readonly Situation[] {
  const profiles = spec.machines.map((machine) => {
    const { output } = recorded[machine.name] ?? expect.fail();
    const edited = (on.includes(machine.name) ? edits : []).reduce((text, [from, to]) => {
      expect(text).toMatch(from);
      return text.replace(from, to);
    }, output);
    return [machine.name, profileFor(machine)(edited)] as const;
  });
  const lastError = error === undefined ? {} : { lastError: { component: 'kubelet', text: error } };
  const situations = situationsOf(spec, seen).map((one) => ({ ...one, ...lastError }));
  const unexplained = unexplainedProblems(spec, seen, situations);
  const peers = machinesToCompare(spec, seen, situations, unexplained).healthy;
  return withAdvice(spec, seen, { situations, unexplained }, hostsOf(spec, new Map(profiles), peers)).situations;
}

const commands = (situations: readonly Situation[]) => situations.map(({ command }) => command);

function withoutSandbox(error: string): Seen {
  const seen = withFacts(healthy, 'w1', () => ({ images: ['registry.k8s.io/pause:3.10'] }));
  return {
    ...seen,
    inspection: { sandboxes: [{ node: 'w1', pod: 'shop/web', attempts: 3, error, isNetwork: false }] },
  };
}

function cutOff(...names: readonly string[]): Seen {
  const network = NAMES.flatMap((from) =>
    NAMES.filter((to) => to !== from).map((to) => {
      const answer = names.includes(from) || names.includes(to) ? 'silent' : 'reached';
      return { from, to, what: 'pod', answer } as const;
    }),
  );
  return { ...healthy, inspection: { network } };
}

const notReady = withNode(healthy, 'w1', { ready: false, reason: 'unknown' });
const DANGLING: readonly Edit[] = [
  [/^\/etc\/resolv.conf\tf\t644/m, '/etc/resolv.conf\tl\t777'],
  [/^\/etc\/resolv.conf:.*\n/m, ''],
];

it.each([
  ['a pod waits', withoutSandbox('open /etc/resolv.conf: no such file or directory')],
  ['no pod waits yet', healthy],
])('a dangling /etc/resolv.conf is the finding when %s', (_when, seen) => {
  expect(advice(seen, DANGLING)).toMatchObject([
    {
      title: 'w1 cannot start pods: /etc/resolv.conf is a broken link',
      kind: 'repair',
      command: expect.stringMatching(/^quorate machine exec w1 -- sh -c 'mv .* 192\.0\.2\.53 >\/etc\/resolv.conf'$/),
    },
  ]);
});

const DROP: Edit = [/(?<=\*filter\n:INPUT.*\n:FORWARD )ACCEPT/, 'DROP'];

it.each([[['w1']], [['w1', 'w2']], [NAMES]])('FORWARD policy DROP on %j gets one fix that lasts', (names) => {
  const [finding, ...others] = advice(cutOff(...names), [DROP], names);
  expect(others).toEqual([]);
  expect(finding?.title).toContain('the policy of the FORWARD chain of iptables-nft is DROP');
  expect(finding?.command.split(' ')[3]).toBe(names.join(','));
  expect(finding?.command).toMatch(/-A FORWARD -s 10\.42\.0\.0\/16 -j ACCEPT.*systemctl enable --now forward-pods/);
});

const table = (...rules: readonly string[]) =>
  add('nftables', `table inet site {\n\tchain in {\n\t\t${rules.join('\n\t\t')}\n\t}\n}`);
const ACCEPTED: Edit = [
  /^(?=-A INPUT)/m,
  '-A FORWARD -s 10.42.0.0/16 -j ACCEPT\n-A FORWARD -d 10.42.0.0/16 -j ACCEPT\n',
];

it.each<[string, readonly Edit[], string]>([
  [
    'one rule',
    [table('tcp dport 25 drop # handle 3', 'udp dport 8472 drop # handle 4')],
    'nft delete rule inet site in handle 4',
  ],
  [
    'a firewall',
    [table('type filter hook input priority filter; policy drop;')],
    'nft insert rule inet site in ip saddr',
  ],
  [
    'a rule with a comment',
    [[/^(?=-A INPUT)/m, '-A INPUT -m comment --comment "a b" -j DROP\n']],
    "-D INPUT -m comment --comment 'a b' -j DROP",
  ],
  ['a blackhole', [add('routes', 'blackhole 10.42.0.0/24')], 'ip route del blackhole 10.42.0.0/24'],
  ['no default route', [[/^default via .*\n/m, '']], 'ip route add default via 10.87.63.1'],
  ['strict rp_filter', [[/(?<=conf\.all\.rp_filter = )\d/, '1']], 'sysctl -w net.ipv4.conf.all.rp_filter=2'],
  ['a policy rule', [add('rules', '100:\tfrom all to 10.42.0.0/16 lookup 7')], 'ip rule del priority 100'],
  ["another network's policy rule", [add('rules', '100:\tfrom 192.0.2.0/24 lookup 7')], 'nft list ruleset'],
  [
    'no forwarding on one device',
    [[/(?<=conf\.host0\.forwarding = )1/, '0']],
    'sysctl -w net.ipv4.conf.host0.forwarding=1',
  ],
  ["another port's rule", [table('tcp dport 25 drop # handle 3')], 'nft list ruleset'],
  ["another network's blackhole", [add('routes', 'blackhole 192.0.2.0/24')], 'nft list ruleset'],
  [
    'a firewall that admits the cluster',
    [
      table(
        'type filter hook input priority filter; policy drop;',
        'ip saddr { 10.42.0.0/15 } accept comment "cluster-traffic" # handle 4',
      ),
    ],
    'nft list ruleset',
  ],
  ['a FORWARD chain that accepts pods', [DROP, ACCEPTED], 'nft list ruleset'],
])('a node that is cut off, with %s', (_what, edits, command) => {
  expect(commands(advice(cutOff('w1'), edits))).toEqual([expect.stringContaining(command)]);
});

it('a rule that drops nothing is still evidence against a node that is cut off', () => {
  const rule = '-A INPUT -s 10.42.0.0/16 -j MARK --set-xmark 0x8000/0x8000';
  expect(advice(cutOff('w1'), [[/^(?=-A INPUT)/m, `${rule}\n`]])).toMatchObject([
    {
      found: expect.arrayContaining([
        expect.stringMatching(/^w1 differs from its healthy peers in its firewall: .*MARK/),
      ]),
      kind: 'inspect',
      command: 'quorate machine exec w1 -- iptables-nft-save',
      does: expect.stringContaining('-D INPUT -s 10.42.0.0/16 -j MARK'),
    },
  ]);
});

const DROP_IN = '/etc/systemd/system/kubelet.service.d/site.conf';
const dropIn = (line: string) => add('files', `${DROP_IN}\t\n${DROP_IN}\t${line}`);
const HOLDER: readonly Edit[] = [
  [/(?<=:10250 .*)"kubelet",pid=\d+/, '"nc",pid=4242'],
  [/^(?=@ports)/m, '@process-units\n4242 agent.service\n@exit 0\n'],
];
const RECENT: Edit = [/^(?=@ports)/m, `@recent-files\n${DROP_IN}\n@exit 0\n`];

it.each<[string, readonly Edit[], string]>([
  ['listen tcp 0.0.0.0:10250: bind: address already in use', HOLDER, 'systemctl disable --now agent.service'],
  [
    'unknown flag: --network-plugin',
    [dropIn('Environment=ARGS=a --network-plugin=cni')],
    `mv ${DROP_IN} ${DROP_IN}.disabled`,
  ],
  [
    'proxyconnect tcp: dial tcp 192.0.2.1:3128',
    [dropIn('Environment=HTTPS_PROXY=http://a')],
    'systemctl restart kubelet',
  ],
  ['unheard of', [dropIn('TasksMax=5'), RECENT], `mv ${DROP_IN}`],
  [
    'mkdir /var/log/pods: not a directory',
    [[/^\/var\/log\/pods\td/m, '/var/log/pods\tf']],
    'mkdir -m 750 /var/log/pods',
  ],
  ['fork/exec /opt/cni/bin/ptp: permission denied', [[/(?<=bin\/ptp\t)755/, '644']], 'chmod +x /opt/cni/bin/ptp'],
  [
    'lookup localhost on 192.0.2.53:53: no such host',
    [[/^.*127.0.0.1 localhost\n/m, '']],
    '127.0.0.1 localhost >>/etc/hosts',
  ],
  ['unheard of', [add('processes', 'T 812 containerd')], 'kill -CONT 812'],
  ['context deadline exceeded', [table('tcp dport 7445 drop # handle 2')], 'nft delete rule inet site in handle 2'],
  // An old difference in the failing layer comes before the guess, and is not undone unseen.
  ['unheard of', [dropIn('TasksMax=5000')], `w1 -- cat ${DROP_IN}`],
  // These differences are no evidence.
  ['unheard of', [[/192\.0\.2\.53/, '192.0.2.54'], DROP], 'reboot w1 --repair'],
  ['content digest sha256:1a: not found', [dropIn('TasksMax=5'), RECENT], 'reboot w1 --repair'],
])('a node that says "%s" (%#)', (error, edits, command) => {
  expect(commands(advice(notReady, edits, ['w1'], error))).toEqual([expect.stringContaining(command)]);
});

it('a deleted runc is a finding, not a note about the next boot', () => {
  const seen = withFacts(healthy, 'w1', () => ({ deletedBinaries: ['/usr/local/sbin/runc'] }));
  expect(advice(seen, [])).toMatchObject([{ title: 'w1 cannot start pods', command: 'quorate up' }]);
});

it('an empty or unexecutable runc is a finding, and a replaced one is not', () => {
  const path = '/usr/local/sbin/runc';
  const withRunc = (mode: number, content: string) =>
    withFacts(healthy, 'w1', ({ files, binaries }) => ({
      binaries: { ...binaries, [path]: { version: 'v1', sha256: '' } },
      files: { ...files, [path]: { mode, sha256: createHash('sha256').update(content).digest('hex'), mtimeMs: 0 } },
    }));
  const found = [withRunc(0o644, 'a'), withRunc(0o755, ''), withRunc(0o755, 'a')].map((seen) =>
    commands(advice(seen, [])),
  );
  expect(found).toEqual([['quorate up'], ['quorate up'], []]);
});

it('no note about the next boot stands below "needs no recovery"', () => {
  const notes = [{ id: 'next-boot', severity: 'risk', text: 'w1: a file was changed', more: '' }] as const;
  const diagnosis = { cluster: 'a', situations: [], checks: [], problems: [], unexplained: [] };
  expect(advice(healthy, [])).toEqual([]);
  expect(renderDiagnosis(diagnosis, PLAIN_THEME)).toContain('needs no recovery');
  expect(renderDiagnosis({ ...diagnosis, notes }, PLAIN_THEME)).not.toContain('needs no recovery');
});

it('a noexec mount is remounted, and the advice names /etc/fstab', () => {
  const seen = withoutSandbox('fork/exec /opt/cni/bin/ptp: permission denied');
  expect(advice(seen, [add('mounts', '1 1 7:0 / /opt rw,noexec - ext4 /dev/loop0 rw')])).toMatchObject([
    {
      command: 'quorate machine exec w1 -- mount -o remount,rw,exec /opt',
      does: expect.stringContaining('/etc/fstab'),
    },
  ]);
});

it.each([
  ['kube-scheduler', 10259],
  ['kube-controller-manager', 10257],
])('a program on the port of %s is the finding as soon as the pod is unready', (component, port) => {
  const kube = healthy.kube ?? expect.fail();
  const name = `${component}-cp2`;
  const pod = { ...(kube.staticPods[name] ?? expect.fail()), ready: false, unreadySinceMs: healthy.takenAtMs };
  const seen = { ...healthy, kube: { ...kube, staticPods: { ...kube.staticPods, [name]: pod } } };
  const holder: Edit = [new RegExp(`(?<=:${port} .*)"kube-[^"]+",pid=\\d+`), '"nc",pid=4242'];
  const ownSocket: Edit = [
    new RegExp(`(?<=:${port} .*\\n)`),
    `LISTEN 0 4096 10.87.63.12:${port} 0.0.0.0:* users:(("systemd",pid=1,fd=40))\n`,
  ];
  expect(advice(seen, [ownSocket], ['cp2'])).toEqual([]);
  expect(commands(advice(seen, [holder, ownSocket], ['cp2']))).toEqual(['quorate machine exec cp2 -- kill 4242']);
});

it("a foreign VXLAN device on flannel's port is named by flannel's error", () => {
  const device = { ifname: 'cilium_vxlan', flags: ['UP'], linkinfo: { info_kind: 'vxlan', info_data: { port: 8472 } } };
  const edit: Edit = [/(?<=@links\n\[)/, `${JSON.stringify(device)},`];
  const error = 'failed to set interface flannel.1 to UP state: address already in use';
  expect(advice(cutOff('w1'), [edit], ['w1'], error)[0]).toMatchObject({
    title: expect.stringContaining('the foreign VXLAN device cilium_vxlan holds UDP port 8472'),
    command: 'quorate machine exec w1 -- ip link set cilium_vxlan down',
  });
});

it.each([
  ['10-containerd-net.conflist', 'bridge', 1],
  ['87-podman.conflist', 'bridge', 0],
  ['00-multus.conf', 'multus', 0],
])('the CNI configuration %s with %s gives %i faults while every check passes', (name, type, faults) => {
  const path = `/etc/cni/net.d/${name}`;
  const edit = add('files', `${path}\t\n${path}\t{ "type": "${type}", "ipam": { "type": "host-local" } }`);
  expect(commands(advice(healthy, [edit]))).toEqual(
    Array(faults).fill(`quorate machine exec w1 -- mv ${path} ${path}.disabled`),
  );
});
