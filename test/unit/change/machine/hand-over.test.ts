// What happens before and while the static pods of a control plane are replaced.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { handOverRoles, modeFor } from '../../../../src/change/lifecycle/out-of-service.ts';
import { handOverLeases } from '../../../../src/change/machine/hand-over.ts';
import { applyChange, stoppedComponents } from '../../../../src/change/own/apply-change.ts';
import { machineChange } from '../../../../src/change/own/machine-change.ts';
import { API_SERVER_MANIFEST } from '../../../../src/node/paths.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { PREVIOUS_MINOR, VERSION } from '../../../support/versions.ts';
import { machineOf } from '../../node/helpers.ts';

const ctx = recordingContext();

describe('the lease of a controller-manager', () => {
  async function handOver({ before = 'cp1_a', after = 'cp1_a', printed = 'stopped\n', controlPlanes = 3 }) {
    const { tools, log } = recordingTools(makeSpec({ controlPlanes }), () => printed);
    const api = await startApi(ctx, ({ path }) => {
      const holderIdentity = path.endsWith('scheduler') ? 'cp3_s' : log.length === 0 ? before : after;
      return { body: { spec: { holderIdentity } } };
    });
    onTestFinished(api.close);
    await handOverLeases(ctx, { ...tools, kube: async () => api.kube }, 'cp1');
    return { stops: log.length, patches: api.requests.flatMap(({ body }) => body ?? []) };
  }

  it('is released once its holder has exited, unless another has taken it by then', async () => {
    expect((await handOver({})).patches).toEqual([
      { op: 'test', path: '/spec/holderIdentity', value: 'cp1_a' },
      { op: 'replace', path: '/spec/holderIdentity', value: '' },
    ]);
  });

  it.each([
    ['is released on a host with a name of its own', ['server-1', 'server-2', 'server-3'], 2],
    ['stays if two hosts have that name', ['server-1', 'server-1', 'server-3'], 0],
    ['stays if a host that may have that name does not respond', ['server-1', 'server-2'], 0],
    ['stays if its name only begins alike', ['server-10', 'server-2', 'server-1'], 0],
  ])('%s', async (_what, hostNames, patches) => {
    const left = [...hostNames];
    const answer = ([program]: readonly string[]) =>
      program === 'cat' ? (left.shift() ?? expect.fail('no response')) : 'stopped\n';
    const { tools } = recordingTools(makeSpec(), answer);
    const api = await startApi(ctx, () => ({ body: { spec: { holderIdentity: 'server-1_a' } } }));
    onTestFinished(api.close);
    await handOverLeases(ctx, { ...tools, kube: async () => api.kube }, 'cp1', ['kube-controller-manager']);
    expect(api.requests.flatMap(({ body }) => body ?? [])).toHaveLength(patches);
  });

  it.each([
    ['the holder was not seen to exit', { printed: '' }, 1],
    ['its successor on the same machine has it', { after: 'cp1_b' }, 1],
    ['another machine has it', { before: 'cp2_a' }, 0],
    ['there is no standby', { controlPlanes: 1 }, 0],
  ])('stays if %s', async (_what, situation, stops) => {
    expect(await handOver(situation)).toEqual({ stops, patches: [] });
  });
});

describe('a kubelet that restarts', () => {
  async function order(before: ClusterSpec, spec: ClusterSpec): Promise<readonly string[]> {
    const input = fileGroupInput(spec, await healthyCluster(before), machineOf(spec, 'cp1')) ?? expect.fail('cp1');
    const { tools, log } = recordingTools(spec, (argv): string =>
      argv[3] === 'own_pids' && !log.includes(`cp1: rm -f ${API_SERVER_MANIFEST}`) ? '7' : '',
    );
    await applyChange(ctx, tools, input, { ...(machineChange(input) ?? expect.fail('a change')), binaries: [] });
    const marks = /stop kubelet|stop_program etcd(?= 0$)|(?<=write .*)(etcd|kube-apiserver)\.yaml$|units \w+ kubelet/;
    return log.flatMap((line) => marks.exec(line)?.[0] ?? []);
  }

  it('with a new minor version is the only one to start the new etcd', async () => {
    const at = (kubernetesVersion: string) => makeSpec({ overrides: { kubernetesVersion } });
    expect(await order(at(PREVIOUS_MINOR), at(VERSION))).toEqual([
      'stop kubelet',
      'stop_program etcd',
      'etcd.yaml',
      'kube-apiserver.yaml',
      'units no kubelet',
    ]);
  });

  it('leaves an unchanged etcd running', async () => {
    const spec = makeSpec({ overrides: { apiServer: { extraArgs: { v: '3' } }, kubelet: { maxPods: 99 } } });
    expect(await order(makeSpec(), spec)).toEqual(['stop kubelet', 'kube-apiserver.yaml', 'units no kubelet']);
  });
});

it('a change does not wait for an API that is down to hand over leases', async () => {
  const spec = makeSpec({ overrides: { apiServer: { extraArgs: { v: '3' } } } });
  const healthy = await healthyCluster(makeSpec());
  const connections = async (observed: typeof healthy) => {
    const input = fileGroupInput(spec, observed, machineOf(spec, 'cp1')) ?? expect.fail('cp1');
    const { tools } = recordingTools(spec);
    const kube = vi.fn(tools.kube);
    const { machine } = input;
    const change = machineChange(input) ?? expect.fail('a change');
    const components = await stoppedComponents(ctx, tools.fleet.machine('cp1'), input, change);
    const mode = modeFor(spec, observed, machine);
    await handOverRoles(ctx, { ...tools, kube }, { machine, what: 'change', components, mode });
    return kube.mock.calls.length;
  };
  expect([await connections(healthy), await connections({ ...healthy, kube: undefined })]).toEqual([2, 0]);
});
