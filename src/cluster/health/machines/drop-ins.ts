// Drop-ins that override quorate's settings of a unit. They are the user's, so `plan` names them and `up` keeps them.
import { basename, dirname } from 'node:path/posix';
import { CATALOGUE } from '../../../node/catalogue.ts';
import { filesOf, unitPath } from '../../../node/component.ts';
import type { RenderedFile } from '../../../node/file.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { onMachine } from '../../advice/next-step.ts';
import type { Finding } from '../../findings/finding.ts';
import { machineInputs } from '../../findings/machine.ts';
import type { Observation } from '../../observed.ts';

/** A drop-in adds to these settings. */
const LISTS = /^(After|Before|Wants|Requires|Documentation|Environment(File)?|Exec(Start|Stop)(Pre|Post))$/;

export function overridingDropIns(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  return machineInputs(spec, observed).flatMap(({ machine, facts }) => {
    if (facts.dropIns === undefined) return [];
    const files = CATALOGUE.flatMap((component) => filesOf(component, { spec, whole: spec, machine, facts }));
    return Object.entries(facts.dropIns).flatMap(([path, keys]): Finding[] => {
      const unit = basename(dirname(path), '.d');
      const overridden = keys.filter((key) => !LISTS.test(key) && sets(files, unit, key));
      if (overridden.length === 0 || files.some((file) => file.path === path)) return [];
      const disable = 'mv "$0" "$0.disabled" && systemctl daemon-reload && systemctl try-restart "$1"';
      return [
        {
          id: 'unit-overridden',
          severity: 'note',
          title: `${machine.name}: ${path} overrides ${overridden.join(', ')} of ${unit}`,
          command: onMachine(machine.name, 'sh', '-c', disable, path, unit),
          more: 'docs/runbooks/changed-by-hand.md',
        },
      ];
    });
  });
}

function sets(files: readonly RenderedFile[], unit: string, key: string): boolean {
  const own = files.filter(({ path }) => path === unitPath(unit) || dirname(path) === `${unitPath(unit)}.d`);
  return own.some(({ content }) => String(content).includes(`\n${key}=`));
}
