// cluster.yaml's fence devices, and what status, alerts and assess make of a watcher.
import { describe, expect, it } from 'vitest';
import { evidenceOf } from '../../../../src/assess/collect/own-cluster.ts';
import { predictService } from '../../../../src/assess/model/index.ts';
import { sharedDevices } from '../../../../src/change/fencing/agent.ts';
import { deviceSwitches } from '../../../../src/change/fencing/devices.ts';
import { readRecords } from '../../../../src/change/fencing/records.ts';
import { trustedSwitches } from '../../../../src/change/fencing/trust.ts';
import { renderStatus } from '../../../../src/cli/screens/status.ts';
import { fenceWatcherIn } from '../../../../src/cluster/fencing/fence-watcher.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { maintenanceNotes } from '../../../../src/cluster/health/machines/maintenance.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import type { ObservedKube } from '../../../../src/cluster/observed-kube.ts';
import { statusReport } from '../../../../src/cluster/status/status.ts';
import { makeTheme } from '../../../../src/core/terminal/theme.ts';
import { ruleFile } from '../../../../src/node/addons/monitoring/rules.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { devicesOf, unhealthyLimits } from '../../../../src/spec/settings/fencing.ts';
import { DEFAULT_TOLERATIONS, HOSTNAME, inDomain, threeZones } from '../../../helpers/assess/recordings.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import stored from '../../repo/released/stored-6e363fd0.json' with { type: 'json' };
import { withDead } from '../up/scenario.ts';

function specWith(shared: object, ...own: readonly object[]) {
  const text = renderClusterYaml()
    .replace('\nspec:\n', `$&  fencing: ${JSON.stringify(shared)}\n`)
    .replace(/name: worker(\d),/g, (all, n) => (own[n - 1] ? `${all} fencing: ${JSON.stringify(own[n - 1])},` : all));
  return parseSpec(text).spec;
}
const IPMI = { agent: 'fence_ipmilan', passwordFile: 'bmc', options: { username: 'admin', lanplus: true } };

describe('a fence device', () => {
  it('inherits the shared settings, unless it has another agent', () => {
    const virsh = { agent: 'fence_virsh', options: { 'identity-file': '/key' } };
    expect(specWith(IPMI, { options: { ip: '192.0.2.1', username: 'ops' } }, virsh).fencing?.devices).toEqual({
      worker1: { ...IPMI, options: { ip: '192.0.2.1', username: 'ops', lanplus: 'true' } },
      worker2: { agent: 'fence_virsh', options: { identity_file: '/key' } },
    });
  });

  it('keeps the trust that a watcher of 6e363fd0 has recorded', async () => {
    const { fencing, configMap } = stored.trust;
    const get = async (_kind: string, place: object) => {
      expect(place).toEqual(configMap.metadata);
      return configMap;
    };
    const { at, seenOnMs } = (await readRecords({ get } as unknown as KubeClient)).get('trust', 'cp1') ?? expect.fail();
    const trusted = (device: object) =>
      trustedSwitches(deviceSwitches(specWith({}, device), 'worker1'), seenOnMs, Date.parse(at));
    expect(trusted(fencing)).toHaveLength(2);
    expect(trusted({ ...fencing, options: { ip: '192.0.2.9' } })).toHaveLength(1);
  });

  it('changes nothing on machines, and adds no alert', () => {
    const [plain, spec] = [specWith({}), specWith(IPMI, { options: { ip: '192.0.2.1' } })];
    expect([clusterFileText(spec), ruleFile(spec)]).toEqual([clusterFileText(plain), ruleFile(plain)]);
  });

  it.each([
    [{ passwd: 'x' }, 'would put a secret'],
    [{ 'ipmitool-path': '/tmp/x' }, 'would run a program'],
    [{ action: 'reboot' }, 'is chosen by quorate'],
    [{ missing_as_off: true }, 'would take a wrong name'],
    [{ pcmk_host_map: 'a:b' }, 'belongs to Pacemaker'],
    [{ ip: 'bmc\naction=off' }, 'is not one word'],
    [{ ip: '-v' }, 'is not one word'],
  ])('cannot have %o', (options, message) => {
    expect(() => specWith(IPMI, { options })).toThrow(message);
  });

  it('can have a fallback, with the same checks', async () => {
    const own = (ip: string, options: object) => ({ options: { ip }, fallback: { agent: 'fence_apc', options } });
    const spec = specWith(IPMI, own('192.0.2.1', { plug: 4 }), own('192.0.2.2', { plug: 4 }));
    expect(devicesOf(spec, 'worker1')[1]).toEqual({ agent: 'fence_apc', options: { plug: '4' } });
    expect(await sharedDevices(spec)).toEqual([['worker1', 'worker2']]);
    expect(() => specWith(IPMI, own('192.0.2.1', { telnet_path: '/x' }))).toThrow('would run a program');
  });

  it('needs an agent', () => {
    expect(() => specWith({}, { options: {} })).toThrow('worker1 has no agent');
  });

  it.each([
    [{ plug: 101 }, { plug: 102 }, 0],
    [{ plug: 101 }, { port: '101' }, 1],
    [{ plug: '1,2' }, { plug: '2,3' }, 1],
    [{}, { ipport: 623 }, 1],
    [{ ipport: 6230 }, { ipport: 6231 }, 0],
    [{ systems_uri: '/Systems/1' }, { systems_uri: '/Systems/2' }, 0],
  ])('with %o and one with %o are the same: %d', async (first, second, expected) => {
    const spec = specWith({ ...IPMI, options: { ip: '192.0.2.1' } }, { options: first }, { options: second });
    expect(await sharedDevices(spec)).toHaveLength(expected);
  });
});

it('init asks to restart machines that cannot work, and a limit is at least a minute', () => {
  expect(unhealthyLimits(parseSpec(renderClusterYaml()).spec)).toEqual({ diskStalledMs: 60_000, notReadyMs: 300_000 });
  expect(() => specWith({ unhealthy: { diskStalled: '20s' } })).toThrow('diskStalled is too short');
});

describe('a watcher', () => {
  const spec = makeSpec();
  async function observedWith(agoSeconds: number | undefined, more: object = {}) {
    const annotations = { 'quorate/fence-watcher': JSON.stringify({ afterSeconds: 30, nodes: ['w1'], ...more }) };
    const renewTime = new Date(Date.now() - (agoSeconds ?? 0) * 1000).toISOString() as never;
    const lease = {
      metadata: { name: 'quorate-fence-watcher', annotations },
      spec: { holderIdentity: 'ops', renewTime },
    };
    const observed = await healthyCluster(spec);
    const fenceWatcher = fenceWatcherIn(agoSeconds === undefined ? [] : [lease]);
    return { ...observed, kube: { ...(observed.kube as ObservedKube), fenceWatcher } };
  }

  it.each([
    [undefined, undefined, undefined],
    [undefined, true, 'no watcher is alive; run: quorate node fence --watch'],
    [5, undefined, 'a watcher is alive as ops: 1 node, fenced after 30 s'],
    [7_200, undefined, expect.stringMatching(/^no watcher is alive: ops was last seen 2 ?h/)],
    [-7_200, undefined, expect.stringMatching(/^no watcher is alive/)],
  ] as const)('seen %s s ago, expected: %s, is in status and counts for assess', async (ago, expectWatcher, line) => {
    const observed = await observedWith(ago);
    const report = statusReport({ ...spec, fencing: { expectWatcher } }, observed);
    expect(/^Fencing +(.*)/m.exec(renderStatus(report, makeTheme({ isTTY: false, env: {} })))?.[1]).toEqual(line);
    expect(evidenceOf(spec, observed).fenceWatcher !== undefined).toBe(ago === 5);
  });

  it('names a node that it cannot fence, with the reason and the command', async () => {
    const observed = await observedWith(5, { problems: [{ node: 'w2', message: 'timed out' }], unfenceable: ['w2'] });
    const text = renderStatus(statusReport(spec, observed), makeTheme({ isTTY: false, env: {} }));
    expect(text).toMatch(/not covered: w2\n.*does not cover w2: timed out/s);
    expect(maintenanceNotes(spec, withDead(observed, 'w2')).map(noteOf)[0]?.fix).toBe(
      'quorate node fence w2 --confirm w2',
    );
  });

  it('brings back the only writer of a volume, which waits without it', () => {
    const held = [
      { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' },
      ...DEFAULT_TOLERATIONS,
    ];
    const predict = (tolerations: typeof held, nodes?: string[], volume: object = {}) => {
      const { recording } = threeZones()
        .app('wiki', ['w1'], { claims: ['data'], tolerations })
        .volume('data', volume)
        .add('csiDrivers', { name: 'disk', attachRequired: false });
      const evidence = { ...recording.evidence, ...(nodes && { fenceWatcher: { afterSeconds: 30, nodes } }) };
      return predictService({ ...recording, evidence }, { nodes: ['w1'] }, 'shop/wiki');
    };
    expect(predict(held)).toMatchObject({ outcome: 'stays-down', cause: 'sole-writer' });
    expect(predict(held, ['w2']).why).toContain('the fence watcher does not cover w1');
    expect(predict(held, ['w1'])).toMatchObject({ outcome: 'returns', why: expect.stringContaining('fence watcher') });
    expect(predict(held, ['w1'], { source: 'local', nodeAffinity: inDomain(HOSTNAME, 'w1') }).cause).toBe(
      'local-volume',
    );
    expect(predict(held, undefined, { source: 'iscsi' }).cause).toBe('volume-attached');
    expect(predict([{ key: '', operator: 'Exists', effect: 'NoExecute' }], ['w1']).cause).toBe('tolerates-forever');
    expect(predict(DEFAULT_TOLERATIONS)).toMatchObject({
      outcome: 'returns',
      why: expect.stringContaining('second writer'),
    });
  });

  it('brings back a StatefulSet of one lost node that it covers, unless its volume is local', () => {
    const predict = (nodes: string[], lost: string[], volume: object = {}) => {
      const { recording } = threeZones()
        .app('db', ['w1'], { kind: 'StatefulSet', claims: ['data'] })
        .volume('data', volume);
      const evidence = { ...recording.evidence, fenceWatcher: { afterSeconds: 30, nodes } };
      return predictService({ ...recording, evidence }, { nodes: lost }, 'shop/db');
    };
    expect(predict(['w1'], ['w1'])).toMatchObject({
      outcome: 'returns',
      seconds: { min: 5 + 5 + 1, max: 60 + 30 + 60 + 60 + 15 },
      why: expect.stringContaining('fence watcher'),
    });
    expect(predict(['w2'], ['w1'])).toMatchObject({
      cause: 'statefulset',
      why: expect.stringContaining('the fence watcher does not cover w1'),
    });
    expect(predict(['w1', 'w2'], ['w1', 'w2']).cause).toBe('statefulset');
    expect(predict(['w1'], ['w1'], { source: 'local', nodeAffinity: inDomain(HOSTNAME, 'w1') }).cause).toBe(
      'local-volume',
    );
  });
});
