// Finds manual changes to the files that quorate manages on machines.
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { CATALOGUE } from '../../../node/catalogue.ts';
import { filesOf } from '../../../node/component.ts';
import { KUBELET_DEFAULTS_PATH } from '../../../node/kubelet/kubelet.ts';
import { isNode } from '../../../spec/types.ts';
import type { OpenCluster } from '../../open/open-cluster.ts';
import { textOf } from '../changed-lines.ts';
import { isFileOutdated } from '../managed-files.ts';
import { fileGroupInput } from '../node-groups.ts';
import { isChangedByHand, writtenCopyPath } from '../written.ts';

export interface ManualChange {
  readonly machine: string;
  readonly path: string;
  /** The content that quorate wrote. */
  readonly written: string;
  readonly current: string;
}

/** If an older quorate kept no copy of a file, the file is compared with its desired content. */
export async function findManualChanges(
  ctx: Context,
  { fleet, observed }: OpenCluster,
  names: readonly string[],
): Promise<readonly ManualChange[]> {
  const changes = await mapLimit(names, MACHINES_AT_ONCE, async (machine) => {
    const spec = fleet.spec.machines.find(({ name }) => name === machine);
    const input = spec && fileGroupInput(fleet.spec, observed, spec);
    if (input === undefined) return [];
    const { facts } = input;
    const remote = fleet.machine(machine);
    const found: ManualChange[] = [];
    for (const file of CATALOGUE.flatMap((component) => filesOf(component, input))) {
      const { path } = file;
      const hasCopy = facts.files[writtenCopyPath(path)] !== undefined;
      if (facts.files[path] === undefined || !(hasCopy ? isChangedByHand(facts, path) : isFileOutdated(facts, file)))
        continue;
      const current = textOf(await remote.readFile(ctx, path));
      const written = textOf(hasCopy ? await remote.readFile(ctx, writtenCopyPath(path)) : file.content);
      if (current === undefined || written === undefined || current === written) continue;
      found.push({ machine, path, written, current });
    }
    const extra = isNode(input.machine) ? textOf(await remote.readFile(ctx, KUBELET_DEFAULTS_PATH)) : undefined;
    // Distribution packages ship this file without flags.
    const hasFlags = extra !== undefined && /^[^#\n]*[=\s"']--?[a-z]/m.test(extra);
    return hasFlags ? [...found, { machine, path: KUBELET_DEFAULTS_PATH, written: '', current: extra }] : found;
  });
  return changes.flat();
}
