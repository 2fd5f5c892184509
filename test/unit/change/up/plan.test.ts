import { beforeAll, describe, expect, it } from 'vitest';
import { explainPlan, makePlan, planReport, skippedMachines } from '../../../../src/change/engine/plan.ts';
import { writtenCopyPath } from '../../../../src/change/files/written.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { renderPlan } from '../../../../src/cli/screens/plan-screen.ts';
import type { ObservedMachine } from '../../../../src/cluster/observed.ts';
import { type Context, silentContext } from '../../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { FORMED_PATH, PREPARE_ETCD_PATH } from '../../../../src/node/paths.ts';
import { SHARED_PATHS } from '../../../../src/pki/names.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

useDirectory('QUORATE_STATE_DIR');

const spec = makeSpec();
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

/** The healthy cluster with one machine's facts changed. */
function withFacts(name: string, change: (facts: MachineFacts) => Partial<MachineFacts>): Seen {
  const machine = healthy.machines[name];
  if (!machine?.facts) throw new Error(`no machine ${name}`);
  const facts = { ...machine.facts, ...change(machine.facts) };
  return { ...healthy, machines: { ...healthy.machines, [name]: { ...machine, facts } } };
}

const without = <T>(record: Readonly<Record<string, T>>, key: string): Record<string, T> =>
  Object.fromEntries(Object.entries(record).filter(([name]) => name !== key));

/** etcd with one member that does not answer. */
function withoutStatus(name: string) {
  const members = (healthy.etcd?.members ?? []).map((member) => {
    const { status: _gone, ...rest } = member;
    return member.name === name ? rest : member;
  });
  return { alarms: [], members };
}

const steps = (observed: Seen) => makePlan(spec, observed, PHASES).flatMap((phase) => phase.steps);

describe('the plan', () => {
  it('is readable for a new cluster', async () => {
    const observed = absentCluster(spec);
    const text = renderPlan(planReport(spec, observed, makePlan(spec, observed, PHASES)), PLAIN_THEME);
    await expect(`${text}\n`).toMatchFileSnapshot('../../../golden/plan/new-cluster.txt');
  });

  it('asks no machine that does not exist yet, for a new cluster', async () => {
    const fleet = { spec, controlPlanes: spec.machines.map(({ name }) => ({ name })) };
    const explained = steps(absentCluster(spec)).map(({ explain }) => explain?.(silentContext(), { fleet } as never));
    expect((await Promise.all(explained)).flatMap((details) => details ?? [])).toEqual([]);
  });

  it('is empty for a cluster that matches cluster.yaml', () => {
    expect(steps(healthy).map(({ id, why }) => `${id}: ${why}`)).toEqual([]);
  });

  it('mends a file that somebody changed, and restarts what reads it', () => {
    const path = '/var/lib/kubelet/config.yaml';
    const observed = withFacts('w1', ({ files }) => ({
      files: { ...files, [path]: { sha256: 'edited', mode: 0o600, mtimeMs: 0 } },
    }));
    expect(steps(observed)).toMatchObject([{ id: 'w1/roll', why: 'differs from cluster.yaml' }]);
    expect(steps(observed)[0]?.details).toEqual([
      `write kubelet configuration (1 file), restart kubelet: differs: ${path}`,
    ]);
  });

  it('says what was changed by hand, and how to keep it', async () => {
    const path = '/etc/kubernetes/manifests/kube-apiserver.yaml';
    const edited = { sha256: 'edited', mode: 0o600, mtimeMs: 0 };
    const observed = withFacts('cp2', ({ files }) => ({ files: { ...files, [path]: edited } }));
    const text: Readonly<Record<string, string>> = { [path]: '--v=4\n', [writtenCopyPath(path)]: '--v=2\n' };
    const machine = () => ({ readFile: async (_ctx: Context, file: string) => Buffer.from(text[file] ?? '') });
    const fleet = { spec, machine, leaving: [] } as unknown as Fleet;
    const planned = await explainPlan(silentContext(), fleet, makePlan(spec, observed, PHASES));
    const report = planReport(spec, observed, planned);
    expect(report.phases.flatMap((phase) => phase.steps)).toMatchObject([{ id: 'cp2/roll', reverts: [path] }]);
    expect(renderPlan(report, PLAIN_THEME)).toContain(
      `changed by hand, and reverted by this plan: ${path} on cp2. quorate import settings keeps`,
    );
  });

  it('makes the copies that earlier versions did not keep, and restarts nothing', () => {
    const observed = withFacts('w1', ({ files }) => ({
      files: Object.fromEntries(Object.entries(files).filter(([path]) => !path.startsWith(writtenCopyPath('')))),
    }));
    expect(steps(observed).map(({ id }) => id)).toEqual(['w1/copies']);
  });

  it('restarts a unit that is older than its configuration: the run ended between the two', () => {
    const observed = withFacts('w1', ({ files, units }) => {
      const path = '/var/lib/kubelet/config.yaml';
      const file = files[path] ?? expect.fail('is managed');
      const since = units['kubelet.service']?.activeSinceMs ?? 0;
      return { files: { ...files, [path]: { ...file, mtimeMs: since + 1 } } };
    });
    expect(steps(observed)).toMatchObject([
      { id: 'w1/roll', details: ['restart kubelet: kubelet older than its configuration'] },
    ]);
  });

  it('starts a unit that is down', () => {
    const observed = withFacts('cp2', ({ units }) => ({
      units: { ...units, 'haproxy.service': { active: false, enabled: true, activeSinceMs: 0, state: 'failed' } },
    }));
    expect(steps(observed)).toMatchObject([{ id: 'cp2/haproxy', why: 'haproxy not running' }]);
  });

  it('passes a changed static pod through the quorum gate, one of a member that is down not', () => {
    const path = '/etc/kubernetes/manifests/kube-apiserver.yaml';
    const changed = withFacts('cp3', ({ files }) => ({
      files: { ...files, [path]: { sha256: 'edited', mode: 0o600, mtimeMs: 0 } },
    }));
    expect(steps(changed)).toMatchObject([{ id: 'cp3/roll', disruption: { machine: 'cp3', kind: 'restart' } }]);
    const missing = withFacts('cp3', ({ files }) => ({ files: without(files, path), running: [] }));
    const down = steps({ ...missing, etcd: withoutStatus('cp3') });
    expect(down).toMatchObject([{ id: 'cp3/static-pods' }]);
    expect(down[0]?.disruption).toBeUndefined();
  });

  it('makes etcd’s user at once where it is missing, and then changes the member through the gate', () => {
    const manifest = '/etc/kubernetes/manifests/etcd.yaml';
    const former = withFacts('cp2', ({ files }) => ({
      files: { ...without(files, PREPARE_ETCD_PATH), [manifest]: { sha256: 'former', mode: 0o600, mtimeMs: 0 } },
    }));
    const [first, second, ...others] = steps(former);
    expect(first).toMatchObject({ id: 'cp2/etcd-files', title: expect.stringContaining('restart quorate-etcd-files') });
    expect(first?.disruption).toBeUndefined();
    expect(second).toMatchObject({ id: 'cp2/roll', disruption: { machine: 'cp2', kind: 'restart' } });
    expect(others).toEqual([]);
  });

  it('changes a member whose user has another number than its manifest says', () => {
    const observed = withFacts('cp2', () => ({ etcdUser: { uid: 998, gid: 998 } }));
    expect(steps(observed)).toMatchObject([{ id: 'cp2/roll', details: [expect.stringContaining('etcd.yaml')] }]);
  });

  it('issues only the certificates that are wanting', () => {
    const path = '/etc/kubernetes/pki/apiserver.crt';
    const observed = withFacts('cp1', ({ certificates }) => ({ certificates: without(certificates, path) }));
    expect(steps(observed)).toMatchObject([{ id: 'cp1/certificates', title: 'issue 1 certificate (apiserver)' }]);
  });

  it('refuses to choose between CAs without a majority', () => {
    const path = '/etc/kubernetes/pki/ca.crt';
    const odd = (name: string) =>
      withFacts(name, ({ files }) => ({ files: { ...files, [path]: { sha256: name, mode: 0o644, mtimeMs: 0 } } }));
    const { cp1: _same, ...others } = odd('cp2').machines;
    const observed = { ...odd('cp1'), machines: { ...odd('cp1').machines, ...others } };
    expect(() => steps(observed)).toThrowError(expect.objectContaining({ code: 'PKI_CONFLICT' }));
  });

  it('refuses to start a member anew that has lost its data, and starts one that never ran', () => {
    const emptied = withFacts('cp2', () => ({ hasEtcdData: false }));
    const unreachable = withoutStatus('cp2');
    expect(() => steps({ ...emptied, etcd: unreachable })).toThrowError(
      expect.objectContaining({
        code: 'ETCD_MEMBER_LOST',
        hint: expect.stringContaining('quorate etcd member replace cp2'),
      }),
    );
    const members = unreachable.members.map((member) =>
      member.name === 'cp2' ? { ...member, clientURLs: [] } : member,
    );
    expect(() => steps({ ...emptied, etcd: { alarms: [], members } })).not.toThrow();
  });

  it('takes a member that answers for one that has its data, whenever its machine was looked at', () => {
    expect(() => steps(withFacts('cp2', () => ({ hasEtcdData: false })))).not.toThrow();
  });

  it('writes all of the authorities anew where a killed run left a part of them and nothing uses them yet', () => {
    const facts = (name: string, keep: readonly string[]): [string, ObservedMachine] => {
      const machine = healthy.machines[name] ?? expect.fail('is there');
      const files = Object.fromEntries(
        Object.entries(machine.facts?.files ?? {}).filter(
          ([path]) => path !== FORMED_PATH && (!SHARED_PATHS.includes(path) || keep.includes(path)),
        ),
      );
      return [
        name,
        { ...machine, ...(machine.facts ? { facts: { ...machine.facts, files, hasEtcdData: false } } : {}) },
      ];
    };
    const ca = ['/etc/kubernetes/pki/ca.crt', '/etc/kubernetes/pki/ca.key'];
    const machines = {
      ...healthy.machines,
      ...Object.fromEntries([facts('cp1', ca), facts('cp2', []), facts('cp3', [])]),
      w1: { name: 'w1', state: 'absent' as const },
      w2: { name: 'w2', state: 'absent' as const },
    };
    const { etcd: _etcd, kube: _kube, ...rest } = healthy;
    const found = steps({ ...rest, machines }).filter(({ id }) => id.endsWith('/authorities'));
    expect(found.map(({ title }) => title)).toEqual(Array(3).fill("write the cluster's CAs and keys (9 files)"));
  });

  it('gives a machine with remains of an older attempt what the complete one holds', () => {
    const observed = withFacts('cp2', ({ files }) => ({
      files: {
        ...without(files, '/etc/kubernetes/pki/sa.key'),
        '/etc/kubernetes/pki/ca.key': { sha256: 'older', mode: 0o600, mtimeMs: 0 },
      },
    }));
    // Its static pods are rendered from what lies there now; once the keys are back they are as they should be.
    expect(steps(observed).filter(({ id }) => id !== 'cp2/roll')).toMatchObject([
      { id: 'cp2/authorities', title: "write the cluster's CAs and keys (2 files)" },
    ]);
  });

  it('leaves out a machine that does not answer, and says so', () => {
    const observed: Seen = {
      ...healthy,
      machines: {
        ...healthy.machines,
        w2: {
          name: 'w2',
          state: 'unreachable',
          error: { code: 'MACHINE_UNREACHABLE', message: 'no route', hint: '', family: 'connect' },
        },
      },
    };
    expect(steps(observed)).toEqual([]);
    expect(skippedMachines(spec, observed)).toEqual([{ name: 'w2', reason: 'no route' }]);
  });

  it('boots a machine that is powered off and plans nothing else for it', () => {
    const observed: Seen = { ...healthy, machines: { ...healthy.machines, w2: { name: 'w2', state: 'stopped' } } };
    expect(steps(observed)).toMatchObject([{ id: 'w2/start', why: 'is powered off' }]);
  });

  it('applies an add-on object that is missing or was changed', () => {
    const kube = healthy.kube ?? expect.fail('answers');
    const key = 'Deployment/kube-system/coredns';
    const observed = { ...healthy, kube: { ...kube, addons: without(kube.addons, key) } };
    expect(steps(observed)).toMatchObject([{ id: 'cluster-objects', title: 'apply 1 object (with coredns)' }]);
  });

  it('restores a role label that was removed', () => {
    const kube = healthy.kube ?? expect.fail('answers');
    const nodes = kube.nodes.map((node) => (node.name === 'w1' ? { ...node, labels: {} } : node));
    const found = steps({ ...healthy, kube: { ...kube, nodes } });
    expect(found).toMatchObject([{ id: 'w1/labels' }]);
    expect(found[0]?.why).toContain('node-role.kubernetes.io/worker');
  });
});
