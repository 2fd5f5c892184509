// Machines of others that remember what was written and run on them, and succeed.

import type { Toolbox } from '../../src/change/plan/toolbox.ts';
import type { Machine } from '../../src/machines/machine.ts';
import { WRITTEN_DIR } from '../../src/node/paths.ts';
import { type ClusterSpec, controlPlanes } from '../../src/spec/types.ts';
import { makeToolbox } from './toolbox.ts';

/**
 * Tools whose machines do nothing; `answer` says what a command prints, or throws. `log`: what was done, in order;
 * `files`: what was written last.
 */
export function recordingTools(spec: ClusterSpec, answer: (argv: readonly string[]) => string = () => '') {
  const log: string[] = [];
  const files = new Map<string, string>();
  const machine = (name: string): Machine =>
    ({
      name,
      address: '10.88.0.11',
      exec: async (_ctx, argv) => {
        log.push(`${name}: ${argv.join(' ')}`);
        return {
          machine: name,
          argv,
          exitCode: 0,
          signal: null,
          timedOut: false,
          durationMs: 0,
          stdout: answer(argv),
          stderr: '',
        };
      },
      writeFiles: async (_ctx, written) => {
        for (const { path, content } of written) {
          if (path.startsWith(WRITTEN_DIR)) continue;
          files.set(path, content.toString());
          log.push(`${name}: write ${path}`);
        }
      },
      readFile: async () => undefined,
      upload: async () => {},
      open: async () => {
        throw new Error('not used');
      },
    }) as Machine;
  const toolbox = makeToolbox(spec, () => {
    throw new Error('not used');
  });
  const planes = controlPlanes(spec).map(({ name }) => machine(name));
  const fleet = { ...toolbox.fleet, spec, machines: spec.machines, controlPlanes: planes, machine };
  return { tools: { ...toolbox, fleet, revokeToken: async () => {} } as Toolbox, log, files };
}
