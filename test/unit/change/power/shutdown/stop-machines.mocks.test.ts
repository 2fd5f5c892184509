// `quorate machine stop` and `start` on simulated hosts over SSH.
import { describe, expect, it, vi } from 'vitest';
import { runBackupUnit } from '../../../../../src/backup-archive/run-unit.ts';
import { copyBackup } from '../../../../../src/change/backups/copy-backup.ts';
import { switchOn } from '../../../../../src/change/fencing/devices.ts';
import { startHosts } from '../../../../../src/change/power/shutdown/start-hosts.ts';
import { applicationPods } from '../../../../../src/change/power/shutdown/stop-applications.ts';
import { type StopOptions, stopMachines } from '../../../../../src/change/power/shutdown/stop-machines.ts';
import { runStage } from '../../../../../src/change/power/shutdown/time-budget.ts';
import { connectKube } from '../../../../../src/cluster/kube/connect.ts';
import { observe } from '../../../../../src/cluster/observe/observe.ts';
import type { Context } from '../../../../../src/core/context.ts';
import { QuorateError } from '../../../../../src/core/errors.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import { OPERATOR, OPERATOR_LABELS } from '../../../../../src/node/addons/cilium/operator.ts';
import { type ApiAnswer, type ApiRequest, startApi } from '../../../../helpers/api/kube-server.ts';
import { podOn } from '../../../../helpers/api/pod-on.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { withDead, withFacts } from '../../up/scenario.ts';

vi.mock('../../../../../src/cluster/kube/connect.ts', () => ({ connectKube: vi.fn() }));
vi.mock('../../../../../src/cluster/observe/observe.ts', () => ({ observe: vi.fn() }));
vi.mock('../../../../../src/change/fencing/devices.ts', () => ({ switchOn: vi.fn() }));
vi.mock('../../../../../src/backup-archive/run-unit.ts', async (original) => ({
  ...(await original<object>()),
  runBackupUnit: vi.fn(),
}));
vi.mock('../../../../../src/change/backups/copy-backup.ts', () => ({ copyBackup: vi.fn() }));
// The renewals of the Lease must not use up the deadlines.
skipPauses(0);

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const ALL = spec.machines.map(({ name }) => name);
/** The machines of one role stop at once, in any order. */
const POWER_OFF = ['w', 'w', 'cp', 'cp', 'cp'].map((stem) => expect.stringContaining(`poweroff ${stem}`));

class Site {
  readonly log: string[] = [];
  readonly ctx = recordingContext();
  observed: Seen = healthy;
  isBroken = false;
  ownHost = '';
  refusing = '';
  hasCilium = false;
  #lists = 0;

  async stop(names: readonly string[] = ALL, confirm: StopOptions['confirm'] = async () => {}) {
    const api = await startApi(this.ctx, (request) => this.#answer(request));
    const unlessBroken = <T>(value: T): Promise<T> =>
      this.isBroken ? Promise.reject(new QuorateError('API_UNREACHABLE', 'it is down')) : Promise.resolve(value);
    vi.mocked(observe).mockResolvedValue(this.observed);
    vi.mocked(connectKube).mockImplementation(() => unlessBroken(api.kube));
    vi.mocked(runBackupUnit).mockImplementation(() => {
      this.log.push('backup');
      return unlessBroken({ archive: 'last.tar.age', outcome: 'ok', lastAttempt: '' });
    });
    vi.mocked(copyBackup).mockImplementation(async (_ctx, _fleet, _observed, { name, machine }) => {
      this.log.push(`copy ${name} of ${machine}`);
      return [];
    });
    const { fleet } = recordingTools(this.hasCilium ? { ...spec, networking: ciliumNetworking() } : spec).tools;
    const machine = (name: string): Machine => ({
      ...fleet.machine(name),
      exec: async (ctx, argv) => ({ ...(await fleet.machine(name).exec(ctx, argv)), ...this.#run(name, argv) }),
    });
    const chosen = spec.machines.filter(({ name }) => names.includes(name));
    return stopMachines(this.ctx, { ...fleet, machine, provider: undefined }, chosen, { confirm }).finally(api.close);
  }

  #run(name: string, [, , , label, verb]: readonly string[]): object {
    if (this.log.includes(`poweroff ${name}`)) throw new QuorateError('MACHINE_UNREACHABLE', 'no route');
    if (label === 'is-operator-host' && name === this.ownHost) return { stdout: 'yes' };
    if (label === 'read-boot') return { stdout: 'boot-1\n\n' };
    if (label === 'power-off' && name === this.refusing) return { exitCode: 1, stderr: 'Operation inhibited' };
    if (label === 'power-off') this.log.push(`poweroff ${name}`);
    if (label === 'operator-lock' && name === 'cp1' && verb !== 'beat') this.log.push(`${verb} lock`);
    return {};
  }

  /** A budget holds db-0, which ends two lists after its deletion. The kubelet of w2 is down. */
  #answer({ method, path }: ApiRequest): ApiAnswer {
    if (path.endsWith('/leases/kube-scheduler')) {
      if (method === 'PATCH' && !this.log.includes('pause')) this.log.push('pause');
      return { body: { spec: { leaseDurationSeconds: 15 } } };
    }
    const status = { conditions: [{ type: 'Ready', status: 'True' }] };
    if (path.endsWith('/nodes')) return { body: { items: [{ metadata: { name: 'w1' }, status }] } };
    if (path.endsWith('/eviction')) return { status: 429, body: { kind: 'Status', message: 'budget' } };
    if (method === 'DELETE') {
      this.log.push(`delete ${path.split('/').at(-1)}`);
      return { body: {} };
    }
    if (path.endsWith('webhookconfigurations')) return { body: { items: [] } };
    const operator = { metadata: { ...OPERATOR, labels: OPERATOR_LABELS }, spec: { nodeName: 'w1', containers: [] } };
    if (this.hasCilium) return { body: { items: path.endsWith('/pods') ? [operator] : [] } };
    const volumes = [{ name: 'cache', emptyDir: {} }];
    if (this.log.length === 0) return { body: { items: [podOn('w1', 'db-0', 'StatefulSet', { volumes })] } };
    const stuck = podOn('w2', 'db-1', 'StatefulSet');
    if (++this.#lists <= 3) return { body: { items: [podOn('w1', 'db-0', 'StatefulSet'), stuck] } };
    if (!this.log.includes('ended')) this.log.push('ended');
    return { body: { items: [stuck] } };
  }
}

describe('the whole cluster', () => {
  it('saves a backup, and stops applications, workers and control planes under the lock', async () => {
    const site = new Site();
    const report = await site.stop();
    expect(site.log).toEqual([
      'take lock',
      'backup',
      'copy last.tar.age of cp1',
      'pause',
      'delete db-0',
      'ended',
      ...POWER_OFF,
    ]);
    expect(report).toEqual({ machines: ALL, backup: 'last.tar.age', startBefore: expect.stringMatching(/^20/) });
  });

  it('shuts down without a backup and without the API, and says so', async () => {
    const site = Object.assign(new Site(), { isBroken: true });
    expect(await site.stop()).not.toHaveProperty('backup');
    expect(site.log.slice(2)).toEqual(POWER_OFF);
    expect(site.ctx.events.filter(({ code }) => code === 'warning')).toHaveLength(3);
  });

  it('names the data that it deletes before it asks', async () => {
    const site = new Site();
    await expect(site.stop(ALL, () => Promise.reject(new Error('declined')))).rejects.toThrow('declined');
    expect(JSON.stringify(site.ctx.events)).toContain('emptyDir volumes: shop/db-0 (cache)');
  });

  it('names hosts that refuse or are unreachable, and stops the others', async () => {
    const site = Object.assign(new Site(), { refusing: 'w1', observed: withDead(healthy, 'w2') });
    expect(await site.stop()).toMatchObject({
      machines: ['cp1', 'cp2', 'cp3'],
      skipped: [
        { name: 'w2', reason: 'no route' },
        { name: 'w1', reason: 'systemctl poweroff failed: Operation inhibited' },
      ],
    });
  });

  it('stops the host that quorate runs on last', async () => {
    const site = Object.assign(new Site(), { ownHost: 'w1' });
    await site.stop();
    expect(site.log.at(-1)).toBe('poweroff w1');
  });

  it('changes nothing if a host belongs to another cluster', async () => {
    const site = Object.assign(new Site(), { observed: withFacts(healthy, 'w2', () => ({ cluster: 'other' })) });
    await expect(site.stop()).rejects.toMatchObject({ code: 'FOREIGN_MACHINE' });
    expect(site.log).toEqual([]);
  });
});

it.each([
  [ALL, 'the first certificate expires on'],
  [['w1'], 'without a drain'],
  [['cp1', 'cp2'], /quorum|voters/],
])('asks before it stops %j', async (names, words) => {
  const site = new Site();
  await expect(site.stop(names, (risk) => Promise.reject(new Error(risk)))).rejects.toThrow(words);
  expect(site.log).toEqual([]);
});

it('leaves the scheduler and the applications alone for one worker', async () => {
  const site = new Site();
  await site.stop(['w1']);
  expect(site.log).toEqual(['take lock', 'poweroff w1', 'drop lock']);
});

it('keeps storage, network and pods without a controller for the kubelets', () => {
  const volumes = [{ name: 'registration', hostPath: { path: '/var/lib/kubelet/plugins_registry/' } }];
  const storage = [podOn('w1', 'csi', 'DaemonSet', { volumes }), podOn('w1', 'osd', 'ReplicaSet')];
  const web = podOn('w1', 'web', 'ReplicaSet');
  const pods = [
    ...storage.map((pod) => ({ ...pod, metadata: { ...pod.metadata, namespace: 'rook' } })),
    podOn('w1', 'gateway', 'ReplicaSet', { priority: 2_000_000_000 }),
    podOn('w1', 'logs', 'DaemonSet'),
    podOn('w1', 'bare'),
    web,
  ];
  expect(applicationPods(pods)).toEqual([web]);
});

describe('a stage', () => {
  const hang = ({ signal }: Context) => new Promise((_resolve, reject) => signal.addEventListener('abort', reject));

  it('ends with its share of --timeout', async () => {
    const outcome = await runStage(recordingContext(), { endMs: Date.now() + 3_600_000, share: 1e-6 }, hang);
    expect(outcome).toEqual({ failure: expect.stringContaining('--timeout left only') });
  });

  it('ends the run after Ctrl-C', async () => {
    const ctx = recordingContext();
    const running = runStage(ctx, { endMs: undefined, share: 1 }, hang);
    ctx.abort.abort();
    await expect(running).rejects.toMatchObject({ code: 'ABORTED' });
  });
});

describe('machine start', () => {
  it('refuses without any fence device', async () => {
    await expect(startHosts(recordingContext(), spec, ALL)).rejects.toMatchObject({ code: 'SPEC_UNSUPPORTED' });
  });

  it('switches on what it can, and names the other hosts', async () => {
    const device = { agent: 'fence_ipmilan', options: {} };
    const fencing = { devices: { w1: device, w2: device } };
    vi.mocked(switchOn).mockRejectedValueOnce(new Error('wrong password')).mockResolvedValue('its BMC');
    expect(await startHosts(recordingContext(), { ...spec, fencing }, ['cp1', 'w1', 'w2'])).toMatchObject({
      machines: ['w2'],
      skipped: [{ name: 'cp1' }, { name: 'w1', reason: 'wrong password' }],
    });
  });
});

describe("Cilium's operator", () => {
  it('stops before the hosts of a whole cluster, once the scheduler has paused', async () => {
    const site = Object.assign(new Site(), { hasCilium: true });
    await site.stop();
    expect(site.log.slice(3)).toEqual(['pause', 'delete cilium-operator', ...POWER_OFF]);
  });

  it('loses the pod that a single host has ended', async () => {
    const site = Object.assign(new Site(), { hasCilium: true });
    await site.stop(['w1']);
    expect(site.log.slice(1, 3)).toEqual(['poweroff w1', 'delete cilium-operator']);
  });
});
