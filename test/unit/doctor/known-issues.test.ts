import { describe, expect, it } from 'vitest';
import { parseInspection } from '../../../src/cluster/machines/inspect-host.ts';
import { machineProblems } from '../../../src/doctor/machines/index.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ driver: 'ssh' });
const w1 = (await healthyCluster(spec)).machines.w1 ?? expect.fail('no w1');
const newHost = { ...(w1.facts ?? expect.fail('no facts')), cluster: undefined, units: {} };

describe('a host with a known issue', () => {
  function warningsFor(record: string, kernel = '7.0.0-14-generic', vxlanPort?: number): string {
    const inspection = parseInspection(`resolver\t/etc/resolv.conf\t192.0.2.53\n${record}\nlooked`);
    const found = machineProblems({
      spec: { ...spec, networking: { ...spec.networking, vxlanPort } },
      observed: { machines: { w1: { ...w1, facts: { ...newHost, kernel }, inspection } } },
    });
    expect(found.filter(({ state }) => state !== 'warning')).toEqual([]);
    return found.map(({ evidence }) => evidence).join('\n');
  }

  it('is named for vmxnet3, until it has another port and no offload', () => {
    expect(warningsFor('vmxnet3\tens192\ton')).toMatch(/vxlanPort.*offload on ens192/);
    expect(warningsFor('vmxnet3\tens192', undefined, 8423)).toMatch(/adapter: checksum offload on ens192/);
    expect(warningsFor('vmxnet3\tens192\toff', undefined, 8423)).toBe('');
  });

  it('is named if its pods have no IPv6, and its DNS servers nothing else', () => {
    expect(warningsFor('resolver\t/etc/resolv.conf\t2001:db8::53')).toContain('only IPv6 DNS servers');
  });
});
