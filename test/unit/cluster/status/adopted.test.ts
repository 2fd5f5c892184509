// What quorate says about a cluster that kubeadm built.

import { beforeAll, describe, expect, it } from 'vitest';
import { findingsOfDiagnosis } from '../../../../src/adopt/diagnosis.ts';
import { failoverRefusal } from '../../../../src/change/engine/gate-failover.ts';
import { isDead } from '../../../../src/change/lifecycle/retire.ts';
import { mayDisrupt } from '../../../../src/cluster/etcd/quorum.ts';
import { hasBackends } from '../../../../src/cluster/failover/owners-endpoint.ts';
import { evaluate } from '../../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS, healthNotes } from '../../../../src/cluster/health/health.ts';
import { readOperatorKubeconfig } from '../../../../src/cluster/kube/connect.ts';
import { refuseForeignCluster, withOwnFacts } from '../../../../src/cluster/machines/foreign.ts';
import { leavingMachines } from '../../../../src/cluster/nodes/leaving.ts';
import { etcdReport } from '../../../../src/cluster/status/etcd-status.ts';
import { clusterView } from '../../../../src/cluster/view/view.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { situationsOf } from '../../../../src/diagnosis/situations.ts';
import { missingPrerequisite } from '../../../../src/drills/planning/select.ts';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { componentsOn } from '../../../../src/node/catalogue.ts';
import { parseEndpointFacts } from '../../../../src/node/facts/endpoint-facts.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { caHash } from '../../../../src/pki/inspect.ts';
import { generateSharedMaterial } from '../../../../src/pki/shared.ts';
import { CONTROLS } from '../../../../src/security/controls/index.ts';
import { fixFor } from '../../../../src/security/owners-fixes.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import {
  kubeadmControlPlane,
  kubeadmEtcdHost,
  kubeadmWorker,
  kubesprayControlPlane,
} from '../../../support/hosts/layouts.ts';
import { makeFacts } from '../../node/helpers.ts';

const CA = '/etc/kubernetes/pki/ca.crt';
const KUBEADM = [{ name: 'Kubernetes', place: '/etc/kubernetes/kubelet.conf' }];
const built = makeSpec({ driver: 'ssh' });
let [ca, otherCa] = ['', ''];
let spec: ClusterSpec;
let healthy: Seen;

function withFacts(observed: Seen, name: string, change: (facts: MachineFacts) => Partial<MachineFacts>): Seen {
  const facts = observed.machines[name]?.facts as MachineFacts;
  const machine = { name, state: 'running', facts: { ...facts, ...change(facts) } } as const;
  return { ...observed, machines: { ...observed.machines, [name]: machine } };
}

beforeAll(async () => {
  healthy = await healthyCluster(built);
  ca = healthy.machines.cp1?.facts?.certificates[CA] ?? '';
  otherCa = (await generateSharedMaterial(silentContext(), Date.now())).cas.ca.certificate;
  const adopted = { id: 'uid', ca: caHash(ca), level: 'operate' } as const;
  spec = { ...built, adopted, loadBalancer: { type: 'external' }, networking: { ...built.networking, cni: 'none' } };
  for (const { name, address, role } of spec.machines) {
    const layout =
      role === 'worker' ? kubeadmWorker({ name, server: spec.endpoint.url }) : kubeadmControlPlane({ name, address });
    healthy = withFacts(healthy, name, () => ({ layout, cluster: undefined, tables: [] }));
  }
  const { etcd, kube } = healthy as Required<Seen>;
  // As kubespray names them.
  const members = etcd.members.map((member, index) => ({ ...member, name: `etcd${index + 1}` }));
  const nodes = kube.nodes.map((node) => ({ ...node, labels: {}, taints: [] }));
  healthy = { ...healthy, etcd: { ...etcd, members }, kube: { ...kube, nodes, addons: {} } };
});

describe('which hosts belong to an adopted cluster', () => {
  const foreignOf = (...all: readonly Partial<MachineFacts>[]) => {
    const machines = all.map((facts, index) => ({
      name: `m${index}`,
      state: 'running' as const,
      facts: makeFacts(facts),
    }));
    return withOwnFacts({ spec, wipeForeign: [] }, machines).map(({ facts }) => facts?.foreign?.[0]?.name);
  };

  it('the CA decides, with or without the mark', () => {
    const adopted = { name: 'demo', id: 'uid', ca: caHash(ca) };
    expect(
      foreignOf(
        { foreign: KUBEADM, certificates: { [CA]: ca } },
        { foreign: KUBEADM, adopted },
        {},
        { foreign: KUBEADM, adopted, certificates: { [CA]: otherCa } },
        { adopted: { ...adopted, name: 'clone', id: 'other' }, certificates: { [CA]: ca } },
        { foreign: KUBEADM },
      ),
    ).toEqual([undefined, undefined, undefined, 'Kubernetes with another CA', 'cluster clone', 'Kubernetes']);
  });

  it('external etcd belongs to it if its API servers use it', () => {
    const plane = kubeadmControlPlane();
    const layout = { ...plane, apiServer: { port: 6443, etcdServers: ['https://10.0.0.31:2379'] } };
    const host = (address: string) => ({ foreign: KUBEADM, layout: kubeadmEtcdHost({ address }) });
    const found = foreignOf({ layout, certificates: { [CA]: ca } }, host('10.0.0.31'), host('10.0.0.32'));
    expect(found).toEqual([undefined, undefined, 'Kubernetes']);
  });

  it('a kubeadm cluster that is not adopted is pointed to quorate adopt', () => {
    const facts = makeFacts({ foreign: KUBEADM, hasEtcdData: true, layout: kubeadmControlPlane() });
    const [cp1] = withOwnFacts({ spec: built, wipeForeign: [] }, [{ name: 'cp1', state: 'running', facts }]);
    expect(() => refuseForeignCluster(built, { machines: cp1 ? { cp1 } : {} })).toThrow(
      expect.objectContaining({ code: 'FOREIGN_MACHINE', hint: expect.stringContaining('quorate adopt') }),
    );
  });

  it("takes admin.conf, and never another cluster's", async () => {
    const kubeconfig = (pem: string) => `certificate-authority-data: ${Buffer.from(pem).toString('base64')}`;
    const plane = (name: string, pem: string) => ({
      name,
      readFile: async (_ctx: unknown, path: string) => (path.endsWith('/admin.conf') ? kubeconfig(pem) : undefined),
    });
    const fleet = { spec, controlPlanes: [plane('cp1', otherCa), plane('cp2', ca)] } as unknown as Fleet;
    expect(await readOperatorKubeconfig(silentContext(), fleet)).toBe(kubeconfig(ca));
    await expect(readOperatorKubeconfig(silentContext(), { ...fleet, spec: built })).rejects.toThrow(
      'super-admin.conf',
    );
  });
});

describe('a healthy adopted cluster', () => {
  it('fails no condition, and needs no repair', () => {
    expect(evaluate(HEALTH_CONDITIONS, spec, healthy).filter(({ state }) => state === 'failed')).toEqual([]);
    expect(situationsOf(spec, healthy)).toEqual([]);
    expect(healthNotes(spec, healthy)).toEqual([]);
  });

  it("gets none of the owner's parts", () => {
    const parts = new Set(spec.machines.flatMap((machine) => componentsOn(spec, machine)).map(({ part }) => part));
    expect([...parts].filter((part) => !['backups', 'renewal', 'defragmentation', 'tools'].includes(part))).toEqual([]);
  });

  it('has a quorum gate that knows members by their machines', () => {
    const { members, alarms } = healthy.etcd as NonNullable<Seen['etcd']>;
    const etcd = {
      alarms,
      members: members.map((one) => (one.name === 'etcd3' ? { ...one, status: undefined } : one)),
    };
    expect(mayDisrupt(clusterView(spec, { etcd }).votes, { kind: 'restart', machine: 'cp1' }).allowed).toBe(false);
    expect(etcdReport(spec, etcd).members[0]).toMatchObject({ name: 'etcd1', machine: 'cp1', quotaBytes: 2 ** 31 });
  });

  it('reports what the file omits, and removes nothing', () => {
    const small = { ...spec, machines: spec.machines.filter(({ name }) => name !== 'cp3' && name !== 'w2') };
    expect(leavingMachines(small, healthy)).toEqual([]);
    expect(healthNotes(small, healthy).map(({ text }) => text)).toEqual([
      'not in cluster.yaml, and left alone: etcd member etcd3 (10.88.0.13)',
      'not in cluster.yaml, and left alone: nodes cp3, w2',
    ]);
  });

  it('says that there is one control plane', () => {
    const { etcd, kube } = healthy as Required<Seen>;
    const one = { ...spec, machines: spec.machines.filter(({ name }) => name === 'cp1') };
    const nodes = kube.nodes.filter(({ name }) => name === 'cp1');
    const seen = { ...healthy, etcd: { ...etcd, members: etcd.members.slice(0, 1) }, kube: { ...kube, nodes } };
    expect(healthNotes(one, seen)[0]?.text).toContain('cp1 is the only control plane');
  });

  it('says what is not highly available', () => {
    const { etcd, kube } = healthy as Required<Seen>;
    const two = {
      ...healthy,
      etcd: { ...etcd, members: etcd.members.slice(0, 2) },
      kube: { ...kube, dnsNodes: ['w1'] },
    };
    const direct = withFacts(two, 'w1', () => ({ layout: kubeadmWorker({ server: 'https://10.88.0.11:6443' }) }));
    expect(healthNotes(spec, direct).map(({ text }) => text)).toEqual([
      expect.stringContaining('etcd has two members'),
      'kubelets lose the API while cp1 is down: w1',
      'DNS stops while w1 is down: all CoreDNS pods are there',
    ]);
  });
});

describe('advice', () => {
  const commands = (observed: Seen, level: 'operate' | 'manage' = 'operate') =>
    situationsOf({ ...spec, adopted: spec.adopted && { ...spec.adopted, level } }, observed).map(
      ({ command }) => command,
    );

  it("starts the owner's kubelet with systemctl", () => {
    const stopped = { active: false, enabled: true, activeSinceMs: 0, state: 'inactive' };
    const seen = withFacts(healthy, 'w1', ({ units }) => ({ units: { ...units, 'kubelet.service': stopped } }));
    expect(commands(seen)).toEqual(['quorate machine exec w1 -- systemctl enable --now kubelet.service']);
  });

  it('starts an etcd that is a service', () => {
    const stopped = { active: false, enabled: true, activeSinceMs: 0, state: 'inactive' };
    const layout = kubesprayControlPlane({ name: 'cp1' });
    const seen = withFacts(healthy, 'cp1', ({ units }) => ({ layout, units: { ...units, 'etcd.service': stopped } }));
    expect(commands({ ...seen, etcd: undefined })).toContain(
      'quorate machine exec cp1 -- systemctl enable --now etcd.service',
    );
  });

  it("shows etcd's log instead of running up", () => {
    expect(commands({ ...healthy, etcd: undefined })).toEqual([
      expect.stringMatching(/^quorate machine exec cp1 .*etcd/),
    ]);
  });

  it('replaces a machine only at the level manage', () => {
    const seen = { ...healthy, machines: { ...healthy.machines, cp3: { name: 'cp3', state: 'absent' as const } } };
    expect(commands(seen)).toEqual(['quorate doctor']);
    expect(commands(seen, 'manage')).toEqual(['quorate machine replace cp3']);
  });

  it('replaces the machine of a member that has lost its data', () => {
    const seen = withFacts(healthy, 'cp3', () => ({ hasEtcdData: false }));
    expect(commands(seen, 'manage')).toEqual(['quorate machine replace cp3']);
  });

  it('restores a cluster whose hosts are empty, and builds no new one', () => {
    const empty = spec.machines.map(({ name }) => [name, { name, state: 'running', facts: makeFacts() }]);
    const seen = { ...healthy, etcd: undefined, kube: undefined, machines: Object.fromEntries(empty) };
    expect(commands(seen)).toEqual(['quorate restore latest']);
    expect(situationsOf(spec, seen)[0]?.does).toContain('old names and addresses');
  });

  it('of the security check needs neither up nor cluster.yaml', () => {
    const fixes = CONTROLS.map((control) => fixFor(spec, control));
    expect(fixes.filter((fix) => /quorate up|cluster\.yaml|certs rotate/.test(fix))).toEqual([]);
    expect(CONTROLS.filter((control) => fixFor(built, control) !== control.fix)).toEqual([]);
  });
});

it("drills spare the owner's data, certificates and load balancer", () => {
  const reasons = Object.fromEntries(SCENARIOS.map((one) => [one.name, missingPrerequisite(one, spec)]));
  expect(reasons).toMatchObject({
    'etcd-leader-kill': undefined,
    'etcd-data-lost': expect.stringContaining("destroys an etcd member's data"),
    'etcd-certificate-expired': expect.stringContaining('replaces certificates'),
    'haproxy-kill': "needs quorate's load balancer, the cluster has its own",
  });
});

describe("the owner's load balancer on the control planes", () => {
  const VIP = '10.88.0.10';
  const kubeVip = (state = 'running', mode = 'vip_arp') =>
    `kube-vip|pod|${state}|${mode}=true cp_enable=true address=${VIP}`;
  const pair = (proxy = 'running', servers = [10, 11, 12, 13]) =>
    `keepalived|unit|running|${VIP};haproxy|unit|${proxy}|${servers.map((last) => `10.88.0.${last}:6443`).join(' ')}`;
  /** The records of cp1 to cp3, and how many of them hold the address. */
  const having = (texts: readonly string[], holders = 1): Seen =>
    texts.reduce<Seen>(
      (seen, text, index) =>
        withFacts(seen, `cp${index + 1}`, () => ({
          endpoint: undefined,
          ...parseEndpointFacts(text.split(';').flatMap((one) => (one ? [['balancer', ...one.split('|')]] : []))),
          addresses: [`10.88.0.1${index + 1}`, ...(index < holders ? [VIP] : [])],
        })),
      { ...healthy, inspection: { paths: [] } },
    );
  const failing = (seen: Seen) =>
    evaluate(HEALTH_CONDITIONS, spec, seen).flatMap(({ id, state }) => (state === 'failed' ? id : []));
  const refused = (seen: Seen) =>
    ['cp1', 'cp2', 'cp3'].filter((machine) =>
      failoverRefusal(spec, seen, '', { machine, kind: 'restart', isOff: true }),
    );

  it.each([
    ['kube-vip everywhere', [kubeVip(), kubeVip(), kubeVip()], [], []],
    ['kube-vip on two', [kubeVip(), kubeVip(), ''], [], []],
    ['kube-vip on one', [kubeVip(), '', ''], ['failover'], ['cp1']],
    ['one that crashes', [kubeVip(), kubeVip(), kubeVip('down')], ['owners-balancer'], []],
    ['two that fail', [kubeVip(), kubeVip('rejected'), kubeVip('down')], ['owners-balancer', 'failover'], ['cp1']],
    ['keepalived and HAProxy', [pair(), pair(), pair()], [], []],
    ['two HAProxies down', [pair(), pair('down'), pair('down')], ['owners-balancer', 'failover'], ['cp1']],
    ['only cp2 as a backend', [1, 2, 3].map(() => pair('running', [10, 12])), ['failover'], ['cp2']],
  ])('%s', (_name, texts, conditions, machines) => {
    const seen = having(texts);
    expect([failing(seen), refused(seen)]).toEqual([conditions, machines]);
    expect(situationsOf(spec, seen).some(({ id }) => id === 'load-balancer-trouble')).toBe(conditions.length > 0);
    expect(hasBackends(spec, seen)).toBe(texts[0]?.includes('haproxy'));
  });

  it('may have several holders only with BGP', () => {
    const all = (mode: string) => having(new Array(3).fill(kubeVip('running', mode)), 3);
    expect([failing(all('bgp_enable')), failing(all('vip_arp'))]).toEqual([[], ['owners-balancer']]);
  });

  it('is not said to fail over if quorate does not know it', () => {
    const failover = evaluate(HEALTH_CONDITIONS, spec, having(['', '', ''])).find(({ id }) => id === 'failover');
    expect(failover).toMatchObject({ state: 'skipped', detail: expect.stringContaining('unknown') });
  });

  it('is no machine, also in a file that says so', () => {
    const machines = spec.machines.map((one) => (one.name === 'cp1' ? { ...one, address: VIP } : one));
    const found = situationsOf({ ...spec, machines }, having([kubeVip(), kubeVip(), kubeVip()]));
    expect(found.map(({ command }) => command)).toEqual(['quorate adopt --force']);
  });
});

it('names a pending serving request with its command', () => {
  const kubelets = [{ node: 'w1', error: 'remote error: tls: internal error', request: 'csr-a' }];
  const seen = { ...healthy, inspection: { kubelets } };
  expect(situationsOf(spec, seen)).toMatchObject([{ command: 'quorate kubectl certificate approve csr-a' }]);
  expect(evaluate(HEALTH_CONDITIONS, spec, seen).find(({ id }) => id === 'kubelets')?.state).toBe('failed');
});

describe('with a member that is down', () => {
  const withMember = (fields: object): Seen => {
    const etcd = healthy.etcd as NonNullable<Seen['etcd']>;
    const members = etcd.members.map((one) => (one.name === 'etcd3' ? { ...one, ...fields } : one));
    return { ...healthy, etcd: { ...etcd, members } };
  };
  const down = { status: undefined, error: 'no response' };

  it('an empty host is not drained, although its Node is still Ready', () => {
    const cp3 = spec.machines.find(({ name }) => name === 'cp3') as ClusterSpec['machines'][number];
    const empty = (seen: Seen) => withFacts(seen, 'cp3', () => ({ hasEtcdData: false, units: {} }));
    const cases = [empty(withMember(down)), withMember(down), empty(healthy)];
    expect(cases.map((seen) => isDead(spec, seen, cp3))).toEqual([true, false, false]);
  });

  it("the report of adopt has the diagnosis, under the report's ids", () => {
    const ids = (seen: Seen) => findingsOfDiagnosis(spec, seen).map(({ id }) => id);
    const stray = { ...down, name: 'gone', peerURLs: ['https://10.88.0.99:2380'], clientURLs: [] };
    expect(ids({ ...withMember(down), takenAtMs: healthy.takenAtMs + 600_000 })).toContain('member-down');
    expect(ids(withMember({ isLearner: true }))).toEqual(['member-learner']);
    expect(ids(withMember(stray))).toContain('member-without-node');
    expect(ids({ ...healthy, takenAtMs: healthy.takenAtMs + 400 * 86_400_000 })).toContain('certificates-expired');
    // Without etcdctl on the hosts.
    expect(ids({ ...healthy, etcd: undefined })).toEqual([]);
  });
});
