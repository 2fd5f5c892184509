// Settings of the kubelet that need a drain, or the removal of its state files.
import { describe, expect, it } from 'vitest';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { kubeletReset, unreadableCheckpoints } from '../../../../src/change/own/kubelet-state.ts';
import { machineChange } from '../../../../src/change/own/machine-change.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { mergePatch } from '../../../helpers/api/merge-patch.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { rollStep } from '../../../helpers/roll-step.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const CPU = '/var/lib/kubelet/cpu_manager_state';
const MEMORY = '/var/lib/kubelet/memory_manager_state';
const state = (policyName: string) => JSON.stringify({ policyName, checksum: 1 });
const NONE = { [CPU]: state('none'), [MEMORY]: state('None') };
const PINNED = { ...NONE, [CPU]: JSON.stringify({ data: state('static') }) };
const STATIC = { cpuManagerPolicy: 'static', reservedSystemCPUs: '0' };

it.each([
  ['to static', {}, NONE, STATIC, ['cpuManagerPolicy'], [CPU]],
  ['from static', STATIC, PINNED, {}, ['cpuManagerPolicy'], [CPU]],
  ['of the reserved CPUs', STATIC, PINNED, { ...STATIC, reservedSystemCPUs: '1' }, ['reservedSystemCPUs'], [CPU]],
  ['of the memory policy', {}, NONE, { memoryManagerPolicy: 'Static' }, ['memoryManagerPolicy'], [MEMORY]],
  ['of the topology policy', {}, NONE, { topologyManagerPolicy: 'restricted' }, ['topologyManagerPolicy'], []],
  ['of reserved CPU without a policy', {}, NONE, { kubeReserved: { cpu: '1' } }, [], []],
  ['of another field with static', STATIC, PINNED, { ...STATIC, maxPods: 9 }, [], []],
  ['that writes out defaults', {}, NONE, { cpuManagerPolicy: 'none', cgroupsPerQOS: true }, [], []],
  ['that reverts a policy which never started', STATIC, NONE, {}, [], []],
  ['that adopts a policy which never started', STATIC, NONE, STATIC, ['cpuManagerPolicy'], [CPU]],
])('a change %s', (_what, config, states, wanted, fields, files) => {
  expect(kubeletReset({ config, states }, wanted, false)).toEqual({ fields, files });
});

it('after a killed run, a state with assignments is not trusted', () => {
  expect(kubeletReset({ config: STATIC, states: PINNED }, STATIC, true).files).toEqual([CPU]);
});

it.each([
  ['v1.36.3', 'v1.37.3', '', []],
  ['v1.37.3', 'v1.37.2', '', []],
  ['v1.37.3', 'v1.34.4', JSON.stringify({ data: state('static') }), []],
  ['v1.37.3', 'v1.36.3', JSON.stringify({ data: '{"podEntries":{"uid":{}}}' }), [CPU]],
  ['v1.36.3', 'v1.35.4', '', [CPU, MEMORY]],
  ['v1.35.4', 'v1.34.4', '', []],
  ['v1.34.4', 'v1.33.13', '', expect.arrayContaining([CPU, '/var/lib/kubelet/dra_manager_state'])],
  ['v1.99.0', 'v1.37.3', '', expect.arrayContaining([CPU, '/var/lib/kubelet/dra_manager_state'])],
])('from %s to %s, only the checkpoints that the kubelet cannot read go %s', async (from, to, cpu, files) => {
  const readFile = async (_ctx: unknown, path: string) => (path === CPU ? Buffer.from(cpu) : undefined);
  const machine = { ...recordingTools(makeSpec()).tools.fleet.machine('w1'), readFile };
  expect(await unreadableCheckpoints(recordingContext(), machine, from, to)).toEqual(files);
});

describe('cpuManagerPolicy: static for a running node', () => {
  /** Its kubelet crashes until the rollback. */
  async function prepared(counts: { controlPlanes: number; workers: number }) {
    const before = makeSpec(counts);
    const spec = { ...before, kubelet: STATIC };
    const machine = spec.machines.at(-1) ?? expect.fail('no machine');
    const ctx = recordingContext();
    const status = {
      nodeInfo: { kubeletVersion: spec.kubernetesVersion },
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    const node = { metadata: { name: machine.name }, spec: {}, status };
    let isBack = false;
    const { tools, log } = recordingTools(spec, (argv) => {
      isBack ||= argv[3] === 'restore-last-good';
      if (argv[3] === 'keep-last-good') return argv[4] ?? '';
      return isBack ? 'ActiveState=active\nNRestarts=0\n' : 'ActiveState=activating\nNRestarts=10\n';
    });
    const api = await startApi(ctx, ({ method, path, body }) => {
      if (path.includes('/configmaps/')) return undefined;
      if (method === 'PATCH') mergePatch(node, body as Record<string, unknown>);
      if (method === 'PATCH' && log.at(-1) !== 'cordon or uncordon') log.push('cordon or uncordon');
      if (path === '/version') return { body: { gitVersion: spec.kubernetesVersion } };
      if (path.includes('/leases/')) return { body: { metadata: {}, spec: { renewTime: '2026-12-20T12:00:00Z' } } };
      if (path.startsWith('/api/v1/nodes/')) return { body: node };
      return { body: { kind: 'List', items: path === '/api/v1/nodes' ? [node] : [] } };
    });
    const readFile = async (_ctx: unknown, path: string) => (path === CPU ? Buffer.from(NONE[CPU]) : undefined);
    const fleet = { ...tools.fleet, machine: (name: string) => ({ ...tools.fleet.machine(name), readFile }) };
    const input = fileGroupInput(spec, await healthyCluster(before), machine) ?? expect.fail('answers');
    const step = rollStep(input, machineChange(input) ?? expect.fail('differs'), 'lane');
    return { ctx, api, log, step, tools: { ...tools, fleet, kube: async () => api.kube } };
  }

  it('drains it, and removes the state before the change and again before the rollback', async () => {
    const { ctx, api, log, step, tools } = await prepared({ controlPlanes: 3, workers: 1 });
    expect(await step.explain?.(ctx, tools)).toEqual([
      'drains the node first, because of cpuManagerPolicy',
      `removes ${CPU} while the kubelet is stopped`,
    ]);
    const hint = expect.stringMatching(/^correct the setting in cluster.yaml.*: quorate up$/);
    await expect(step.run(ctx, tools)).rejects.toMatchObject({ code: 'ROLLED_BACK', hint });
    await api.close();
    const marks =
      /^cordon|^w1: systemctl stop|^w1: rm -f .*_state$|^w1: write|(?<= )(?:change-units|restore-last-good)(?= (?:no|yes) | 0$)/;
    const removal = ['w1: systemctl stop', `w1: rm -f -- ${CPU}`];
    expect(log.flatMap((line) => marks.exec(line)?.[0] ?? [])).toEqual([
      ...['cordon', ...removal, 'w1: write', 'change-units'],
      ...[...removal, 'restore-last-good', 'cordon'],
    ]);
  });

  it('keeps the other lines of the plan when the API is down', async () => {
    const { ctx, api, step, tools } = await prepared({ controlPlanes: 3, workers: 1 });
    await api.close();
    expect(await step.explain?.(ctx, { ...tools, kube: () => Promise.reject(new Error('no API server')) })).toEqual([
      'drains the node first, because of cpuManagerPolicy',
      `removes ${CPU} while the kubelet is stopped`,
      { warning: 'the plan may omit effects of its steps: no API server' },
    ]);
  });

  it('warns that the pods of the only node stay', async () => {
    const { ctx, api, step, tools } = await prepared({ controlPlanes: 1, workers: 0 });
    expect(await step.explain?.(ctx, tools)).toContainEqual({
      warning: 'cp1 cannot be drained: the new cpuManagerPolicy applies to its pods once you restart them',
    });
    await api.close();
  });
});
