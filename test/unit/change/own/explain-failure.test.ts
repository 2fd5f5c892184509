// What an error says about a component that did not take its new settings.
import { expect, it } from 'vitest';
import { explainFailure } from '../../../../src/change/own/explain-failure.ts';
import type { MachineChange } from '../../../../src/change/own/machine-change.ts';
import { parseFailureReason } from '../../../../src/change/own/try-api-server.ts';
import { staticPods } from '../../../../src/node/control-plane/static-pods.ts';
import { rootFile } from '../../../../src/node/file.ts';
import { API_SERVER_MANIFEST } from '../../../../src/node/paths.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

it('takes the reason out of one quoted line, or several', () => {
  expect(parseFailureReason('E1220 run.go:72] "command failed" err="--event-ttl \\"x\\" is wrong"\n')).toBe(
    '--event-ttl "x" is wrong',
  );
  expect(parseFailureReason('E1220 kubelet.go:1850] "Failed to start ContainerManager" err="no cgroup"\n')).toBe(
    'no cgroup',
  );
  const long = 'E1220 run.go:72] "command failed" err=<\n\tinvalid expression:\n\t | claims.x +\n\t | .........^\n >\n';
  expect(parseFailureReason(long)).toBe('invalid expression:\n | claims.x +\n | .........^');
});

it('names the program, its words and the changed line, without secrets', async () => {
  const spec = makeSpec();
  const machine = spec.machines[0] ?? expect.fail('is there');
  const log = [
    '2026-12-20T19:59:26Z stderr F I1220 19:59:26.1 27798 server.go:150] Version: v1.36.3',
    '2026-12-20T19:59:26Z stderr F E1220 19:59:26.9 27798 run.go:72] "command failed" err="no such token"',
  ].join('\n');
  const { tools } = recordingTools(spec, (argv) => (argv[0] === 'tar' ? '- --event-ttl=1h\n' : log));
  const content = '- --event-ttl=2h\n- --client-secret=hunter2\n';
  const work = {
    changed: [rootFile(API_SERVER_MANIFEST, content)],
    idle: [],
    restarts: [],
    reloads: [],
    title: '',
    why: '',
  };
  const change: MachineChange = {
    binaries: [],
    parts: [{ component: staticPods, work }],
    isResumed: false,
    details: [],
  };
  const lines = await explainFailure(recordingContext(), tools.fleet.machine(machine.name), machine, change);
  expect(lines).toEqual([
    'kube-apiserver says: no such token',
    `changed in ${API_SERVER_MANIFEST}:`,
    '  - - --event-ttl=1h',
    '  + - --event-ttl=2h',
    '  + - --client-secret=(hidden)',
  ]);
});
