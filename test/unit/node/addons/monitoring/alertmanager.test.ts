import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { alertmanagerConfig } from '../../../../../src/node/addons/monitoring/alertmanager.ts';
import { inhibitions } from '../../../../../src/node/addons/monitoring/rules/inhibitions.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const spec = makeSpec();

type Labels = Readonly<Record<string, string>>;

const alert = (alertname: string, labels: Labels = {}): Labels => ({ alertname, ...labels });
const at = (instance: string) => ({ instance });

function matches(matchers: readonly string[], labels: Labels): boolean {
  return matchers.every((matcher) => {
    const [, label = '', operator, value = ''] = /^(\w+)(=~|!=|=)"(.*)"$/.exec(matcher) ?? [];
    const isEqual = operator === '=~' ? new RegExp(`^(${value})$`).test(labels[label] ?? '') : labels[label] === value;
    return operator === '!=' ? !isEqual : isEqual;
  });
}

/** The alerts among those that fire of which somebody is told, as Alertmanager decides it. */
function told(of: ClusterSpec, firing: readonly Labels[]): readonly string[] {
  const isKeptQuiet = (target: Labels) =>
    inhibitions(of).some(
      ({ source_matchers, target_matchers, equal = [] }) =>
        matches(target_matchers, target) &&
        firing.some(
          (source) => matches(source_matchers, source) && equal.every((label) => source[label] === target[label]),
        ),
    );
  return firing.filter((each) => !isKeptQuiet(each)).map(({ alertname = '' }) => alertname);
}

describe('inhibition', () => {
  it('notifies only the root cause when one control plane is off', () => {
    const firing = [alert('EtcdSurvivesNoFailure'), alert('ControlPlaneDown', at('cp3')), alert('EtcdClusterSize')];
    expect(told(spec, firing)).toEqual(['EtcdSurvivesNoFailure']);
  });

  it('notifies only the root cause when two of three control planes are off', () => {
    const firing = [
      alert('EtcdQuorumLost'),
      alert('EtcdNoLeader'),
      alert('ApiServersDown'),
      alert('ControllerManagerNoLeader'),
      alert('SchedulerNoLeader'),
      alert('ControlPlaneDown', at('cp2')),
      alert('ControlPlaneDown', at('cp3')),
      alert('ApiServerDown', at('cp1')),
      alert('TargetDown', { job: 'kubelet', ...at('w1') }),
      alert('TargetDown', { job: 'kube-scheduler', ...at('cp1') }),
    ];
    expect(told(spec, firing)).toEqual(['EtcdQuorumLost']);
  });

  it('does not suppress alerts with another cause', () => {
    const external = makeSpec({ etcdMachines: 3 });
    const etcdAndMore = [alert('EtcdSurvivesNoFailure'), alert('ControlPlaneDown', at('cp1'))];
    expect(told(external, etcdAndMore)).toEqual(['EtcdSurvivesNoFailure', 'ControlPlaneDown']);
    const quorumAndMore = [
      alert('EtcdQuorumLost'),
      alert('MachineDown', at('w1')),
      alert('TargetDown', { job: 'node-exporter', ...at('w2') }),
      alert('CertificateEndsVerySoon', at('cp1')),
    ];
    expect(told(spec, quorumAndMore)).toHaveLength(4);
  });
});

describe('the operator’s alertmanager.yml', () => {
  const own = `route: { receiver: on-call } # mine
receivers:
  - name: on-call
    telegram_configs: [ { chat_id: -1001234567890123456, send_resolved: no } ]
`;

  it('keeps its content and gains the inhibition rules', () => {
    const config = alertmanagerConfig(spec, own);
    expect(config.startsWith(own)).toBe(true);
    expect(parse(config).inhibit_rules).toEqual(inhibitions(spec));
  });

  it('keeps its own inhibition rules, before ours', () => {
    const rule = { source_matchers: ['a="b"'], target_matchers: ['c="d"'] };
    const config = alertmanagerConfig(spec, `${own}inhibit_rules: ${JSON.stringify([rule])}\n`);
    expect(parse(config).inhibit_rules).toEqual([rule, ...inhibitions(spec)]);
    expect(parse(alertmanagerConfig(spec, `${own}inhibit_rules:\n`)).inhibit_rules).toEqual(inhibitions(spec));
  });

  it('is not validated, because Alertmanager reports its errors', () => {
    for (const broken of ['route: [', 'hello', '']) expect(alertmanagerConfig(spec, broken)).toBe(broken);
    expect(alertmanagerConfig(spec, 'route: *nobody\n')).toMatch(/^route: \*nobody\n/);
  });
});
