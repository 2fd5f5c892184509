// What `plan` makes of a machine that differs from what `up` has set.

import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { diffFileGroup } from '../../../../src/change/files/managed-files.ts';
import { fileGroupInput, fileGroupOf } from '../../../../src/change/files/node-groups.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { overridingDropIns } from '../../../../src/cluster/health/machines/drop-ins.ts';
import type { FileState, MachineFacts } from '../../../../src/node/facts/facts.ts';
import { kubelet } from '../../../../src/node/kubelet/kubelet.ts';
import { CONFLIST_PATH, WRITTEN_DIR } from '../../../../src/node/paths.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { machineOf } from '../../node/helpers.ts';

const spec = makeSpec({ overrides: { loadBalancer: { type: 'haproxy', nodeLocal: true } } });
type Change = (facts: MachineFacts) => Partial<MachineFacts>;

async function observedWith(name: string, change: Change): Promise<Seen> {
  const healthy = await healthyCluster(spec);
  const { facts = expect.fail(name), ...seen } = healthy.machines[name] ?? expect.fail(name);
  return { ...healthy, machines: { ...healthy.machines, [name]: { ...seen, facts: { ...facts, ...change(facts) } } } };
}

async function planned(name: string, change: Change): Promise<readonly string[]> {
  const steps = makePlan(spec, await observedWith(name, change), PHASES).flatMap((phase) => phase.steps);
  return steps.map(({ title, why, details = [] }) => [title, why, ...details].join('; '));
}

const file =
  (path: string, fields: Partial<FileState>): Change =>
  ({ files }) => ({
    files: { ...files, [path]: { sha256: '00', mode: 0o600, mtimeMs: 0, ...files[path], ...fields } },
  });

const [CONTAINERD, KEY] = ['/etc/containerd/config.toml', '/etc/kubernetes/pki/apiserver.key'];
const FAR_MS = 4e12;

describe('modes and owners are set in one step, without a restart', () => {
  it.each<[string, Change]>([
    [`${CONTAINERD}: mode 0666 instead of 0644`, file(CONTAINERD, { mode: 0o666 })],
    [`${CONTAINERD}: owner 1000 instead of root`, file(CONTAINERD, { owner: 1000 })],
    [`${KEY}: mode 0644 instead of 0600`, file(KEY, { mode: 0o644 })],
    ['/etc/kubernetes/pki/ca.key: mode 0640 instead of 0600', file('/etc/kubernetes/pki/ca.key', { mode: 0o640 })],
    ['/etc/kubernetes/admin.conf: owner 7 instead of root', file('/etc/kubernetes/admin.conf', { owner: 7 })],
    ['/usr/local/bin/kubelet: mode 0777 instead of 0755', file('/usr/local/bin/kubelet', { mode: 0o777 })],
    ['/etc/kubernetes: mode 0777 instead of 0755', () => ({ openDirectories: { '/etc/kubernetes': { mode: 0o777 } } })],
  ])('%s', async (detail, change) => {
    expect(await planned('cp1', change)).toEqual([
      `set the mode and owner of 1 path; not as quorate sets them; ${detail}`,
    ]);
  });

  it.each<[string, Change]>([
    ['a certificate that only root reads', file('/etc/kubernetes/pki/ca.crt', { mode: 0o600 })],
    ["the user's file", file('/etc/kubernetes/mine.key', { mode: 0o666, owner: 1000 })],
    ["the user's directory", () => ({ openDirectories: { '/etc/kubernetes/mine': { mode: 0o777 } } })],
  ])('but not for %s', async (_what, change) => {
    expect(await planned('cp1', change)).toEqual([]);
  });
});

describe('the plan names', () => {
  const stopped = { active: false, enabled: false, activeSinceMs: 0, state: 'inactive' };
  it.each<[string, string, Change, RegExp]>([
    ['a replaced CNI plugin', 'w1', () => ({ alteredBinaries: ['/opt/cni/bin/ptp'] }), /^install 1 binary.*bin\/ptp/],
    ['a replaced kubelet', 'w1', () => ({ alteredBinaries: ['/usr/local/bin/kubelet'] }), /kubelet: altered to v/],
    ['a deleted key', 'cp1', ({ files: { [KEY]: _, ...files } }) => ({ files }), /^issue 1 .*apiserver.key is missing/],
    ['a replaced key', 'cp1', file(KEY, { mtimeMs: FAR_MS }), /^issue 1 .*key was changed after its certificate/],
    ["etcd's lost copy", 'cp1', () => ({ missingEtcdKeys: ['peer.key'] }), /^restart quorate-etcd-files.*peer.key/],
    [
      'a stopped watchdog',
      'w1',
      ({ units }) => ({ units: { ...units, 'quorate-node-balancer-watchdog.service': stopped } }),
      /^restart quorate-node-balancer-watchdog; /,
    ],
    [
      'an edited CNI configuration',
      'w1',
      (facts) => ({
        ...file(CONFLIST_PATH, { sha256: '01' })({ ...facts, ...file(WRITTEN_DIR + CONFLIST_PATH, {})(facts) }),
        startedMs: { flanneld: FAR_MS },
      }),
      /^restart flannel-cni; .*conflist was changed by hand/,
    ],
    [
      'a sysctl beside an edited file',
      'w1',
      (facts) => ({
        ...file('/etc/sysctl.d/90-quorate.conf', { sha256: '01' })(facts),
        sysctls: { 'net.ipv4.ip_forward': '0' },
      }),
      /differs: \/etc\/sysctl.d\/90-quorate.conf; .*ip_forward is 0/,
    ],
  ])('%s', async (_what, name, change, step) => {
    const steps = await planned(name, change);
    expect(steps.find((one) => !one.startsWith('stage its new binaries'))).toMatch(step);
  });
});

it('lets systemd read a unit that an interrupted run has written', async () => {
  const observed = await observedWith('w1', file('/etc/systemd/system/kubelet.service', { mtimeMs: FAR_MS }));
  const input = fileGroupInput(spec, observed, machineOf(spec, 'w1')) ?? expect.fail('w1');
  expect(diffFileGroup(input.facts, fileGroupOf(kubelet, input))).toMatchObject({
    restarts: ['kubelet.service'],
    hasUnreadUnits: true,
  });
});

it('notes a drop-in only if it overrides a setting of quorate', async () => {
  const directory = '/etc/systemd/system/kubelet.service.d';
  const dropIns = {
    [`${directory}/10-kubeadm.conf`]: ['ExecStart'],
    [`${directory}/proxy.conf`]: ['Environment', 'CPUWeight'],
    [`${directory}/override.conf`]: ['Restart', 'Nice'],
  };
  expect(
    overridingDropIns(spec, await observedWith('w1', () => ({ dropIns })))
      .map(noteOf)
      .map(({ text }) => text),
  ).toEqual([`w1: ${directory}/override.conf overrides Restart of kubelet.service`]);
});
