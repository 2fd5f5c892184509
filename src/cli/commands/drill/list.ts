import { Option } from 'commander';
import { listScenarios } from '../../../drills/catalogue.ts';
import { renderScenarioList } from '../../../drills/report/catalogue-screen.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { DRILL_FILTER_OPTIONS, type DrillFilterFlags } from './options.ts';

export const command: CommandDefinition = {
  kind: 'DrillList',
  description:
    'Lists all scenarios by family, with what each one proves. Scenarios that this cluster cannot run are marked. This is based on the cluster file; --probe also inspects the machines, which must be running.',
  examples: [
    ['quorate drill list', ''],
    ['quorate drill list --family etcd', 'one family'],
    ['quorate drill list --probe', 'also check the machines, e.g. for kernel modules'],
    ['quorate drill list -o json', 'as JSON'],
  ],
  takes: ['cluster'],
  options: [new Option('--probe', 'also inspect the machines'), ...DRILL_FILTER_OPTIONS],
};

interface Flags extends DrillFilterFlags {
  readonly probe?: boolean;
}

export async function run(session: Session, { options }: Invocation<Flags>): Promise<Result> {
  const { probe = false, family: families, suite: suites } = options;
  const spec = await session.spec({ isOffline: true });
  const part = { ...(families && { families }), ...(suites && { suites }) };
  const scenarios = await listScenarios(session.ctx, spec, { probe, ...part });
  const isPart = Object.keys(part).length > 0;
  return {
    data: { cluster: spec.name, scenarios },
    text: (theme) => renderScenarioList(scenarios, theme, { isPart }),
  };
}
