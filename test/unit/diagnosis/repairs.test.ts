// A repair rests on cluster.yaml or on the majority, and believes no process by its name.

import { describe, expect, it } from 'vitest';
import { outvotedKeys } from '../../../src/change/certificates/outvoted-keys.ts';
import { refuseQuorumRisk } from '../../../src/change/engine/gate.ts';
import { restartPhase } from '../../../src/change/lifecycle/restart-component.ts';
import { parsePortHolders, withConflicts } from '../../../src/cluster/machines/port-holders.ts';
import { memberList } from '../../../src/cluster/status/etcd-status.ts';
import { wrongPeerUrls } from '../../../src/cluster/view/peer-urls.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import type { Layout, LayoutComponentName } from '../../../src/node/facts/layout.ts';
import { CA_NAMES, certificatePath, SA_KEY_PATH } from '../../../src/pki/names.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { flagsOf } from '../../support/hosts/layouts.ts';
import { outline, planned, withFacts, withMembers } from '../change/up/scenario.ts';
import { machineOf } from '../node/helpers.ts';

const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const { address } = machineOf(spec, 'cp3');
const NOW = 100_000;
const LOOPBACK = 'http://127.0.0.1:2380';

const COMPONENTS: Layout['components'] = {
  etcd: {
    flags: flagsOf({
      'listen-client-urls': `https://127.0.0.1:2379,https://${address}:2379`,
      'listen-peer-urls': `https://${address}:2380`,
    }),
  },
  'kube-apiserver': { flags: flagsOf({ 'bind-address': address }) },
  'kube-scheduler': { flags: flagsOf({ 'bind-address': '127.0.0.1' }) },
  kubelet: { flags: flagsOf({}), unit: 'kubelet.service', pid: 40 },
};

/** `record`: of port-holders.sh, with spaces, and with the age in ticks. */
function listening(seen: Seen, record: string, running: Partial<Record<LayoutComponentName, number>> = {}): Seen {
  const fields = record.split(' ');
  return withFacts(seen, 'cp3', (facts) => {
    const components = Object.entries(COMPONENTS).map(([name, one]) => [
      name,
      { pid: running[name as LayoutComponentName], ...one },
    ]);
    const layout = { ...facts.layout, components: Object.fromEntries(components) };
    return { layout, ...parsePortHolders([[...fields.slice(0, 4), `${NOW - Number(fields[4])}`]], layout, NOW) };
  });
}

const memberDown = withMembers(healthy, (one) => (one.name === 'cp3' ? { ...one, status: undefined } : one));
const HOSTS_ETCD = '127.0.0.1:2379 77 etcd /system.slice/etcd.service 9000';
const situationsIn = (observed: Seen) => judgeCluster(spec, { observed }).situations;

describe("the host's own etcd on the member's port", () => {
  const taken = listening(memberDown, HOSTS_ETCD);
  const NAMED = 'a foreign etcd (etcd.service) holds port 2379';
  const etcd = withConflicts(taken.etcd ?? expect.fail(), taken.machines);

  it('is the cause, and its unit is stopped', () => {
    expect(situationsIn(taken)).toMatchObject([
      {
        title: `${NAMED} on cp3`,
        command:
          'quorate machine exec cp3 -- systemctl disable --now etcd.service && quorate machine restart cp3 --component etcd',
      },
    ]);
  });

  it('is named by up, the member list and the quorum gate', () => {
    expect(() => planned(spec, taken)).toThrow(NAMED);
    expect(memberList(spec, etcd)[2]).toMatchObject({ machine: 'cp3', conflict: NAMED });
    const steps = restartPhase(machineOf(spec, 'cp3'), 'etcd').plan(spec, taken);
    expect(() => refuseQuorumRisk(spec, { ...taken, etcd }, steps)).not.toThrow();
    const other = steps.map((step) => ({ ...step, disruption: { machine: 'cp1', kind: 'restart' as const } }));
    expect(() => refuseQuorumRisk(spec, { ...taken, etcd }, other)).toThrow(`cp3: ${NAMED}`);
  });

  it('is no consequence of a fault in a lower layer', () => {
    const seen = withFacts(taken, 'cp3', ({ units }) => ({
      units: { ...units, 'kubelet.service': { active: false, enabled: true, activeSinceMs: 0, state: 'inactive' } },
    }));
    expect(situationsIn(seen)[0]?.title).toBe(`${NAMED} on cp3`);
  });

  it("is left alone if it responds with the member's ID", () => {
    expect(situationsIn(listening(healthy, HOSTS_ETCD))).toEqual([]);
  });
});

it.each([
  ['a proxy', `*:6443 77 socat /system.slice/lb.service 10`, /disable --now lb.service && .* kube-apiserver$/],
  ['a program of a login', '[::]:10250 77 nc /system.slice/ssh.service 9000', /-- kill 77$/],
  ['another kubelet', '*:10248 77 kubelet /system.slice/snap.k8s.service 9000', /--now snap.k8s.service$/],
  ['a socket unit', '*:10259 1 systemd /init.scope 9000', /list-sockets$/],
  ['a pod', '*:2379 77 etcd /kubepods/pod1/2 9000', /kubectl get pods/],
  ['a container of Docker', '*:6443 77 docker-proxy /system.slice/docker.service 9000', /systemctl status 77/],
])('%s on the port of a component is named', (_what, record, command) => {
  expect(situationsIn(listening(memberDown, record))[0]).toMatchObject({
    title: expect.stringMatching(/^a foreign .* holds port \d+ on cp3$/),
    command: expect.stringMatching(command),
  });
});

it.each([
  ['the component', '127.0.0.1:2379 77 etcd /kubepods/pod1/2 9000', { etcd: 77 }],
  ['its predecessor', '127.0.0.1:2379 76 etcd /kubepods/pod1/2 9000', { etcd: 77 }],
  ['a component that has just started', '127.0.0.1:2379 77 etcd /kubepods/pod1/2 30', {}],
  ['a first start', '127.0.0.1:2379 77 etcd /system.slice/quorate-etcd-files.service 9000', {}],
  ['the next kubelet', '*:10250 41 kubelet /system.slice/kubelet.service 9000', {}],
  ['HAProxy at the virtual IP', '192.0.2.10:6443 77 haproxy /system.slice/haproxy.service 9000', {}],
  ['the socket for metrics', `${address}:10259 1 systemd /init.scope 9000`, {}],
])('%s is not foreign', (_what, record, running) => {
  expect(listening(memberDown, record, running).machines.cp3?.facts?.portHolders).toBeUndefined();
});

it.each([
  [undefined, []],
  ['CrashLoopBackOff', ['the etcd member of cp3 is down']],
])('a member whose pod is %s right after a boot has the findings %j', (waiting, titles) => {
  const kube = memberDown.kube ?? expect.fail();
  const pod = { ...(kube.staticPods['etcd-cp3'] ?? expect.fail()), ready: false, waiting };
  const kubelet = { active: true, enabled: true, activeSinceMs: healthy.takenAtMs, state: 'active' };
  const booted = withFacts(memberDown, 'cp3', ({ units }) => ({ units: { ...units, 'kubelet.service': kubelet } }));
  const seen = { ...booted, kube: { ...kube, staticPods: { ...kube.staticPods, 'etcd-cp3': pod } } };
  expect(situationsIn(seen).map(({ title }) => title)).toEqual(titles);
});

it("a member that is down is no consequence of its node's load balancer", async () => {
  const balanced = makeSpec({ overrides: { loadBalancer: { type: 'haproxy', nodeLocal: true } } });
  const down = withMembers(longAfterBoot(await healthyCluster(balanced)), (one) =>
    one.name === 'cp3' ? { ...one, status: undefined } : one,
  );
  const observed = withFacts(down, 'cp3', ({ endpoint }) => ({
    endpoint: endpoint && { ...endpoint, nodeBackends: { cp1: 'DOWN', cp2: 'DOWN', cp3: 'DOWN' } },
  }));
  expect(judgeCluster(balanced, { observed }).situations.map(({ id }) => id)).toEqual([
    'etcd-member-lost',
    'load-balancer-trouble',
  ]);
});

describe('a peer URL', () => {
  const advertising = (seen: Seen, name = 'cp3', url = LOOPBACK) =>
    withFacts(seen, name, ({ layout }) => ({
      layout: {
        ...layout,
        member: { name: 'default', localUrl: '', clientUrls: [], metricsUrls: [], peerUrls: [url] },
      },
    }));

  it('is never taken from the broken machine', () => {
    const seen = advertising(memberDown);
    expect(JSON.stringify([situationsIn(seen), planned(spec, seen)])).not.toContain('127.0.0.1');
  });

  it.each([LOOPBACK, `https://${machineOf(spec, 'cp1').address}:2381`])('%s is corrected from cluster.yaml', (url) => {
    const seen = advertising(withMembers(memberDown, (one) => (one.status ? one : { ...one, peerURLs: [url] })));
    expect(situationsIn(seen)).toMatchObject([
      { title: expect.stringContaining('has a wrong peer URL'), command: 'quorate up' },
    ]);
    expect(memberList(spec, seen.etcd ?? expect.fail()).map(({ machine }) => machine)).toEqual(['cp1', 'cp2', 'cp3']);
    expect(planned(spec, seen)).toMatchObject([
      { title: `set the peer URL of its etcd member to https://${address}:2380` },
    ]);
  });

  it("of an adopted cluster's only member is corrected once its manifest has the address of cluster.yaml", async () => {
    const built = makeSpec({ controlPlanes: 1 });
    const adopted = { ...built, adopted: { id: 'a', ca: 'b', level: 'manage' } } as const;
    const listed = withMembers(await healthyCluster(built), (one) => ({ ...one, peerURLs: [LOOPBACK] }));
    const wanted = (url: string) =>
      wrongPeerUrls(adopted, advertising(listed, 'cp1', url)).map((wrong) => wrong.wanted);
    const own = `http://${machineOf(built, 'cp1').address}:2380`;
    expect([LOOPBACK, own, 'http://192.0.2.1:2380'].map(wanted)).toEqual([[], [own], []]);
  });
});

describe('shared keys', () => {
  const withOther = (seen: Seen, name: string, paths: readonly string[]) =>
    withFacts(seen, name, ({ files }) => ({
      files: {
        ...files,
        ...Object.fromEntries(paths.map((path) => [path, { ...files[path], sha256: name }])),
      } as never,
    }));

  it('are copied from the majority, also to the first control plane', () => {
    expect(outline(spec, withOther(healthy, 'cp1', [SA_KEY_PATH]))).toEqual(['repair-control-plane: cp1/keys']);
    expect(planned(spec, withOther(healthy, 'cp1', [SA_KEY_PATH]))[0]?.title).toContain('from cp2');
  });

  it('are not replaced on a host that has none of the CAs', () => {
    const seen = withOther(healthy, 'cp1', CA_NAMES.map(certificatePath));
    expect(outvotedKeys(spec, seen)).toEqual([]);
    expect(() => planned(spec, seen)).toThrow('is not the same on all machines');
  });

  it('are not copied from a majority that does not serve', () => {
    const apiServers = healthy.apiServers.map((one) => ({ ...one, ready: one.machine === 'cp1' }));
    expect(() => planned(spec, { ...withOther(healthy, 'cp1', [SA_KEY_PATH]), apiServers })).toThrow('not the same');
  });
});
