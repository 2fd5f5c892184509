import { describe, expect, it } from 'vitest';
import { refuseEtcdJump } from '../../../../src/change/engine/guards/versions.ts';
import { JOIN_PHASES } from '../../../../src/change/kubeadm/join/join.ts';
import { pathsToCopy } from '../../../../src/change/kubeadm/join/join-files.ts';
import { joinConfiguration, missingImages } from '../../../../src/change/kubeadm/join/run-join.ts';
import { modelFor } from '../../../../src/change/kubeadm/machines.ts';
import { withMinor } from '../../../../src/change/kubeadm/node-software.ts';
import { etcdObstacles, pinnedEtcdObstacle } from '../../../../src/change/kubeadm/upgrade/etcd.ts';
import { UPGRADE_PHASES } from '../../../../src/change/kubeadm/upgrade/upgrade.ts';
import type { Phase } from '../../../../src/change/plan/step.ts';
import { retirePhase, withoutMachine } from '../../../../src/change/up/retire-machine.ts';
import { EMPTY_OBSERVATION, type Observation } from '../../../../src/cluster/observed.ts';
import { unread } from '../../../../src/core/reading.ts';
import { JOINING_PATH, UPGRADING_ETCD_PATH, UPGRADING_PATH } from '../../../../src/node/paths.ts';
import type { ClusterSpec, MachineSpec } from '../../../../src/spec/types.ts';
import type { Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { flagsOf, kubeadmControlPlane, kubeadmWorker } from '../../../support/hosts/layouts.ts';
import { makeFacts } from '../../node/helpers.ts';

const [OLD, NEW] = ['v1.36.3', 'v1.37.3'];
const adopted = { id: 'id', ca: 'ca', level: 'manage' } as const;
const overrides = { adopted, kubernetesVersion: OLD, loadBalancer: { type: 'external', detectionSeconds: 0 } } as const;
const SPEC = makeSpec({ prefix: '10.0.0', workers: 1, overrides });
const [, CP2, , W1] = SPEC.machines as [MachineSpec, MachineSpec, MachineSpec, MachineSpec];

/** What a machine has. Default: all of it. */
interface Host {
  readonly disk?: 'empty' | 'unreachable';
  readonly mark?: string;
  readonly member?: 'learner' | 'none';
  readonly hasNode?: false;
  readonly version?: string;
  readonly kubelet?: string;
  readonly etcd?: string;
}
const EMPTY: Host = { disk: 'empty', member: 'none', hasNode: false };

function factsOf({ name, address, role }: MachineSpec, { disk, mark, version = OLD }: Host) {
  if (disk !== undefined) return disk === 'empty' ? makeFacts() : undefined;
  const layout = role === 'worker' ? kubeadmWorker({ version }) : kubeadmControlPlane({ name, address, version });
  return makeFacts({ layout, files: mark === undefined ? {} : { [mark]: { sha256: '', mode: 0o600, mtimeMs: 0 } } });
}

function observe(hosts: Readonly<Record<string, Host>> = {}, record: object = {}, configured = OLD): Seen {
  const all = SPEC.machines.map((machine) => ({ ...machine, host: hosts[machine.name] ?? {} }));
  const machines = all.map((one) => [
    one.name,
    {
      name: one.name,
      state: one.host.disk === 'unreachable' ? 'unreachable' : 'running',
      facts: factsOf(one, one.host),
    },
  ]);
  const members = all
    .filter(({ role, host }) => role !== 'worker' && host.member !== 'none')
    .map(({ name, address, host }) => ({
      ...{
        id: name,
        name,
        isLearner: host.member === 'learner',
        clientURLs: [],
        peerURLs: [`https://${address}:2380`],
      },
      status: { version: host.etcd ?? '3.6.16', leaderId: 'cp1', isLeader: name === 'cp1', errors: [] },
    }));
  const nodes = all
    .filter(({ host }) => host.hasNode !== false)
    .map(({ name, address, role, host }) => ({
      ...{ name, address, ready: true, schedulable: true, labels: {}, taints: [], roles: [role] },
      version: host.kubelet ?? host.version ?? OLD,
    }));
  const stored = {
    record: { kubernetesVersion: OLD, machines: [], ...record },
    clusterConfiguration: `kubernetesVersion: ${configured}`,
  };
  return {
    ...EMPTY_OBSERVATION,
    machines: Object.fromEntries(machines),
    etcd: { members, alarms: [] },
    kube: { nodes, ...stored },
  } as unknown as Seen;
}

const stepsOf = (phases: readonly Phase[], observed: Observation, spec: ClusterSpec = SPEC) =>
  phases.flatMap((phase) => phase.plan(spec, observed as Seen));
const ids = (...args: Parameters<typeof stepsOf>) =>
  stepsOf(...args)
    .map(({ id }) => id)
    .filter((id) => id !== 'load-balancer-wait')
    .join(' ');

describe('joins', () => {
  it('prepare all hosts, then add both members through the gate before any API server starts', () => {
    const observed = observe({ cp2: EMPTY, cp3: EMPTY });
    expect(ids(JOIN_PHASES, observed)).toBe(
      'cp2/software cp3/software cp2/prepare cp3/prepare cp2/member cp3/member cp2/start cp3/start cp2, cp3/finish',
    );
    expect(stepsOf(JOIN_PHASES, observed).flatMap(({ disruption }) => disruption?.machine ?? [])).toEqual([
      'cp2',
      'cp3',
    ]);
  });

  it('resume at two members', () => {
    const half = { mark: JOINING_PATH, hasNode: false } as const;
    const planned = ids(JOIN_PHASES, observe({ cp2: half, cp3: { ...half, member: 'learner' } }));
    expect(planned).toContain('cp3/prepare cp3/member cp2/start cp3/start');
  });

  it.each<[string, Readonly<Record<string, Host>>]>([
    ['without cp3, etcd would have two members', { cp2: EMPTY, cp3: { ...EMPTY, disk: 'unreachable' } }],
    ['cp3 has an etcd member, but no Node', { cp3: { hasNode: false } }],
    ['cp3 is empty, but the cluster still has its etcd member', { cp3: { disk: 'empty' } }],
    ['w1 has joined before, but has no Node', { w1: { hasNode: false } }],
  ])('are refused: %s', (text, hosts) => {
    expect(() => ids(JOIN_PHASES, observe(hosts))).toThrow(text);
  });

  it('follow the removal of a replaced machine in the same plan', () => {
    const observed = observe({ cp2: { hasNode: false } });
    expect(ids([retirePhase(SPEC, observed, '', { machine: CP2, why: '' })], observed)).toMatch(
      /cp2\/stop-api cp2\/leave-etcd cp2\/wipe$/,
    );
    expect(ids(JOIN_PHASES, withoutMachine(SPEC, observed, 'cp2', false))).toContain('cp2/member');
  });

  it('are not planned for a complete cluster, or for an unreachable machine', () => {
    expect(ids(JOIN_PHASES, observe({ w1: { ...EMPTY, disk: 'unreachable' } }))).toBe('');
  });

  it("copy what flags name, and none of a machine's own keys", () => {
    const base = kubeadmControlPlane({ apiFlags: { 'authorization-config': '/etc/authz.yaml' } });
    const named = (path: string, namedBy: string) => ({ path, kind: 'file' as const, namedBy });
    const more = [
      named('/etc/webhook.conf', '/etc/authz.yaml'),
      named('/etc/ecr.yaml', 'kubelet --image-credential-provider-config'),
    ];
    const layout = {
      ...base,
      files: [...base.files, ...more, named('/var/lib/kubelet/pki/own.pem', '/etc/kubernetes/kubelet.conf')],
    };
    const keys = 'ca.crt ca.key sa.key sa.pub front-proxy-ca.crt front-proxy-ca.key etcd/ca.crt etcd/ca.key'.split(' ');
    expect(pathsToCopy(layout, true)).toEqual([
      ...keys.map((name) => `/etc/kubernetes/pki/${name}`),
      ...['/etc/authz.yaml', '/etc/webhook.conf', '/etc/ecr.yaml', '/etc/kubernetes/patches'],
    ]);
    expect(pathsToCopy(layout, false)).toEqual(['/etc/ecr.yaml', '/etc/kubernetes/patches']);
  });

  it('give the machine its own address, and the other kubelet flags of a node of its role', () => {
    expect(modelFor(SPEC, observe(), W1, OLD).machine.name).toBe('w1');
    const { machine, facts } = modelFor(SPEC, observe({ cp2: EMPTY }), CP2, OLD);
    const flags = flagsOf({ 'node-ip': '10.0.0.11', 'provider-id': 'i-1', address: '10.0.0.11', 'max-pods': '200' });
    const model = {
      machine,
      version: OLD,
      facts: { ...facts, layout: { ...facts.layout, components: { kubelet: { flags } } } },
    };
    const args = Object.entries({ address: '10.0.0.12', 'max-pods': '200', 'node-ip': '10.0.0.12' });
    expect(
      joinConfiguration({ machine: CP2, model, kubeadm: '', version: OLD, apiVersion: '', isUntainted: false }, false),
    ).toMatchObject({
      controlPlane: { localAPIEndpoint: { advertiseAddress: '10.0.0.12', bindPort: 6443 } },
      nodeRegistration: { name: 'cp2', kubeletExtraArgs: args.map(([name, value]) => ({ name, value })) },
    });
  });

  it('need only the images of the static pods', () => {
    const warning = (image: string) =>
      `\t[WARNING ImagePull]: failed to pull image ${image}: rpc error: code = Unknown\n`;
    const output = ['r:5000/etcd:3.7.0-0', 'r/coredns/coredns:v1', 'r/kube-scheduler:v1.37.3'].map(warning).join('');
    expect(missingImages(output)).toEqual(['r:5000/etcd:3.7.0-0', 'r/kube-scheduler:v1.37.3']);
  });
});

describe('upgrades', () => {
  const upgraded = { ...SPEC, kubernetesVersion: NEW };
  const begun = { upgradingTo: NEW };

  it('stage, back up, then change control planes with the leader last, add-ons and workers', () => {
    expect(ids(UPGRADE_PHASES, observe(), upgraded)).toBe(
      'cp2/stage cp3/stage cp1/stage snapshot cp2/upgrade cp3/upgrade cp1/upgrade addons w1/upgrade',
    );
  });

  it('resume with the interrupted machine, without a backup from the middle', () => {
    const observed = observe({ cp2: { version: NEW }, cp1: { version: NEW, mark: UPGRADING_PATH } }, begun);
    expect(ids(UPGRADE_PHASES, observed, upgraded)).toBe('cp3/stage cp1/upgrade cp3/upgrade addons w1/upgrade');
  });

  it('do not seem complete while no API server is ready', () => {
    const kube = unread('no API server is ready');
    const blind = (hosts = {}) => ids(UPGRADE_PHASES, { ...observe(hosts), kube }, upgraded);
    expect(() => blind()).toThrow('no API server is ready');
    expect(blind({ cp1: { mark: UPGRADING_PATH } })).toBe('cp1/resume');
  });

  it('roll back only the machines that have changed', () => {
    expect(ids(UPGRADE_PHASES, observe({ cp2: { version: NEW } }, begun))).toBe('cp2/stage cp2/upgrade');
  });

  it('leave a kubelet alone that is a patch release ahead', () => {
    expect(ids(UPGRADE_PHASES, observe({ w1: { kubelet: 'v1.36.9' } }))).toBe('');
  });

  it('are refused while a control plane is unreachable', () => {
    const observed = observe({ cp3: { disk: 'unreachable' } });
    expect(() => ids(UPGRADE_PHASES, observed, upgraded)).toThrow('the control plane cp3 is unreachable');
  });

  it.each([
    'deb [signed-by=/etc/apt/keyrings/k8s-v1.36.gpg] https://pkgs.k8s.io/core:/stable:/%/deb/ /',
    'URIs: https://mirror.example/kubernetes-new/core/stable/%/deb/',
  ])('move the apt source to the minor version: %s', (line) => {
    const file = { path: '/k.list', mode: 0o644, content: line.replace('%', 'v1.36') };
    expect(withMinor(file, NEW).content).toBe(line.replace('%', 'v1.37'));
  });
});

describe('an etcd that is too old for the next minor version', () => {
  const upgraded = { ...SPEC, kubernetesVersion: NEW };
  const old = { etcd: '3.6.8' };
  const all = { cp1: old, cp2: old, cp3: old };
  const obstacles = (to: string, etcd: string, flags = {}, extraArgs: { name: string; value: string }[] = []) => {
    const observed = observe({ cp1: { etcd } });
    Object.assign(observed.machines.cp1?.facts?.layout.components.etcd ?? {}, { flags: flagsOf(flags) });
    const cluster = { apiVersion: '', kubernetesVersion: OLD, etcd: { local: { extraArgs } } };
    return etcdObstacles({ ...SPEC, kubernetesVersion: to }, observed, cluster)
      .map(({ text }) => text)
      .join();
  };

  it('gets a patch release on every member, after the backup and before kubeadm', () => {
    expect(ids(UPGRADE_PHASES, observe(all), upgraded)).toContain('snapshot cp2/etcd cp3/etcd cp1/etcd cp2/upgrade');
    const steps = stepsOf(UPGRADE_PHASES, observe({ cp3: old }), upgraded).filter(({ id }) => id.endsWith('/etcd'));
    const disruption = { machine: 'cp3', kind: 'restart' };
    expect(steps).toMatchObject([{ title: 'change etcd from 3.6.8 to 3.6.16', disruption }]);
  });

  it('resumes with the interrupted member, also in a rollback', () => {
    const observed = observe({ ...all, cp3: { mark: UPGRADING_ETCD_PATH } }, { upgradingTo: NEW });
    expect(ids(UPGRADE_PHASES, observed, upgraded)).toContain('cp1/stage cp3/etcd cp2/etcd cp1/etcd cp2/upgrade');
    expect(ids(UPGRADE_PHASES, observed)).toBe('cp3/etcd');
  });

  it('stays if kubeadm does not change its minor version', () => {
    expect(ids(UPGRADE_PHASES, observe(all))).toBe('');
    expect(ids(UPGRADE_PHASES, observe(all), { ...SPEC, kubernetesVersion: 'v1.36.9' })).not.toContain('etcd');
    for (const etcd of ['{ local: { imageTag: 3.6.8-0 } }', '{ external: {} }'])
      expect(ids(UPGRADE_PHASES, observe(all, {}, `${OLD}\netcd: ${etcd}`), upgraded)).not.toContain('etcd');
  });

  it('is refused in a built cluster, two minor versions behind, or under flags of a newer etcd', () => {
    expect(() => refuseEtcdJump(upgraded, observe(all))).toThrow('cp1 runs etcd 3.6.8, and etcd 3.7 needs 3.6.11');
    expect(() => refuseEtcdJump(SPEC, observe(all))).not.toThrow();
    expect(obstacles(NEW, '3.5.37')).toContain('etcd 3.7 needs 3.6.11');
    const flags = flagsOf({ 'feature-gates': 'InitialCorruptCheck=true' });
    expect(pinnedEtcdObstacle('etcd:3.5.21-0', flags)?.hint).toContain('imageTag to 3.6.16-0');
    expect(pinnedEtcdObstacle('etcd:3.6.0-0', flags)).toBeUndefined();
  });

  it("is refused with the owner's flags, and not with kubeadm's", () => {
    const name = 'experimental-initial-corrupt-check';
    expect(obstacles('v1.34.4', '3.5.21', { [name]: 'true', 'v2-deprecation': 'write-only' })).toBe('');
    expect(obstacles('v1.34.4', '3.5.21', { [name]: 'true' }, [{ name, value: 'true' }])).toContain(name);
    expect(obstacles('v1.34.4', '3.5.21', { 'enable-v2': 'false' })).toContain('3.6 would not start with --enable-v2');
    expect(obstacles(NEW, '3.6.8', { 'experimental-memory-mlock': 'true' })).toContain('--experimental-memory-mlock');
  });
});
