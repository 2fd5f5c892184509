// Each input of `security check` is taken away in turn: no control may pass that would fail with it.
import { afterEach, describe, expect, it } from 'vitest';
import { exitCodeOf } from '../../../src/cli/commands/security/check.ts';
import { firewallRules } from '../../../src/node/network/network.ts';
import { type CollectedFacts, evaluateControls, type SecurityReport } from '../../../src/security/check.ts';
import { RUNTIME_STATE_CONTROLS } from '../../../src/security/controls/in-force.ts';
import { CONTROLS } from '../../../src/security/controls/index.ts';
import {
  collectSecurityFacts,
  type ProgramName,
  parseSecurityFacts,
  type SecurityFacts,
} from '../../../src/security/machine.ts';
import { recordingContext } from '../../helpers/context.ts';
import { RootedMachine } from '../../helpers/machines/rooted-machine.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { changed, EMPTY, hardened } from './clusters.ts';

const spec = makeSpec({ controlPlanes: 1, workers: 1 });

function whole(name: 'cp1' | 'w1'): SecurityFacts {
  const machine = hardened(name);
  const manifests = Object.fromEntries(Object.entries(machine.programs).map(([name, { flags }]) => [name, flags]));
  return { ...machine, manifests, firewall: firewallRules(spec) };
}

const [cp1, w1] = [whole('cp1'), whole('w1')];
const reportOf = (seen: Partial<CollectedFacts>) =>
  evaluateControls(
    CONTROLS,
    { spec, machines: [cp1, w1], objects: EMPTY, silent: [], ...seen },
    ['cp1', 'w1'],
    RUNTIME_STATE_CONTROLS,
  );
const onPlane = (change: Partial<SecurityFacts>): Partial<CollectedFacts> => ({
  machines: [{ ...cp1, ...change }, w1],
});
const idsIn = ({ controls, inForce }: SecurityReport, wanted: string) =>
  [...controls, ...inForce].filter(({ state }) => state === wanted).map(({ id }) => id);

const programs = Object.keys(cp1.programs) as ProgramName[];
const withoutProgram = (name: ProgramName) => onPlane({ programs: { ...cp1.programs, [name]: undefined } });
const withoutFile = (name: ProgramName, flag: string) => {
  const { flags = {}, files = {} } = cp1.programs[name] ?? {};
  const { [flag]: _gone, ...rest } = files;
  return onPlane({ programs: { ...cp1.programs, [name]: { flags, files: rest } } });
};
const NEEDED = [
  '/etc/kubernetes/kubelet.conf',
  '/etc/kubernetes/scheduler.conf',
  '/var/lib/etcd',
  '/var/lib/kubelet/config.yaml',
];
const labelled = { ...EMPTY, namespaces: [{ metadata: { name: 'kube-system' } }] };

type Case = readonly [what: string, seen: Partial<CollectedFacts>];
const CASES: readonly Case[] = [
  ['a control plane', { machines: [w1] }],
  ['a worker', { machines: [cp1] }],
  ['the API', { objects: undefined }],
  ...(['namespaces', 'pods', 'roles', 'bindings'] as const).map(
    (kind): Case => [`any ${kind}`, { objects: { ...EMPTY, [kind]: [] } }],
  ),
  ...(['files', 'providers'] as const).map((field): Case => [`any ${field}`, onPlane({ [field]: [] })]),
  ['the CA certificates', onPlane({ caDigests: {} })],
  ['the manifests', onPlane({ manifests: {} })],
  ['nft', onPlane({ firewall: undefined })],
  ...NEEDED.map((path): Case => [path, onPlane({ files: cp1.files.filter((file) => file.path !== path) })]),
  ...programs.map((name): Case => [`the process ${name}`, withoutProgram(name)]),
  ...programs.flatMap((name) =>
    Object.keys(cp1.programs[name]?.files ?? {})
      .filter((flag) => cp1.programs[name]?.flags[flag] && flag !== 'admission-control-config-file')
      .map((flag): Case => [`--${flag} of ${name}`, withoutFile(name, flag)]),
  ),
];

describe('a cluster that passes', () => {
  it('has nothing unchecked', () => {
    expect([idsIn(reportOf({}), 'unknown'), exitCodeOf(reportOf({}))]).toEqual([[], 0]);
  });

  it.each(CASES)('is incomplete without %s', (_what, seen) => {
    const report = reportOf(seen);
    expect([idsIn(report, 'failed'), exitCodeOf(report)]).toEqual([[], 12]);
    expect(idsIn(reportOf({}), 'passed')).toEqual(expect.arrayContaining(idsIn(report, 'passed')));
    expect(idsIn(reportOf({}), 'not-applicable')).toEqual(expect.arrayContaining(idsIn(report, 'not-applicable')));
  });

  it('has no known Pod Security level while the configuration of an API server is unknown', () => {
    expect(idsIn(reportOf({ objects: labelled }), 'passed')).toContain('pod-policies');
    for (const seen of [
      withoutProgram('kube-apiserver'),
      withoutFile('kube-apiserver', 'admission-control-config-file'),
    ])
      expect(idsIn(reportOf({ ...seen, objects: labelled }), 'unknown')).toContain('pod-policies');
  });

  it.each<[string, Partial<SecurityFacts>, string]>([
    ['its table is gone', { firewall: '' }, 'firewall-loaded'],
    ['its table is flushed', { firewall: 'table inet quorate {\n\tchain input {\n\t}\n}\n' }, 'firewall-loaded'],
    ['its table is dormant', { firewall: `flags dormant\n${firewallRules(spec)}` }, 'firewall-loaded'],
    ['a process has another flag', changed(cp1, { 'kube-apiserver': { v: '9' } }), 'kube-apiserver-as-written'],
  ])('fails if %s', (_what, change, id) => {
    const report = reportOf(onPlane(change));
    expect([idsIn(report, 'failed'), exitCodeOf(report)]).toEqual([[id], 7]);
  });
});

describe('what the script prints', () => {
  let rooted: RootedMachine | undefined;
  afterEach(() => rooted?.remove());

  it.each(['', 'a: [', 'words'])('has no configuration in the text %j', (text) => {
    const records = `word\t7\tkube-proxy\nconfig\t7\tconfig\tfresh\t${Buffer.from(text).toString('base64')}\n`;
    expect(parseSecurityFacts('cp1', records).programs['kube-proxy']?.files).toEqual({});
  });

  it('has the flags of manifests', async () => {
    rooted = new RootedMachine();
    rooted.put('/proc/sys/kernel/hostname', 'cp1\n');
    rooted.put(
      '/etc/kubernetes/manifests/etcd.yaml',
      'spec: { containers: [{ name: etcd, command: [etcd, --a=1], args: [--b] }] }',
    );
    const { manifests } = await collectSecurityFacts(recordingContext(), rooted.machine);
    expect(manifests).toEqual({ etcd: { a: ['1'], b: ['true'] } });
  });
});
