// Machines that balance: what is planned for them, and that a configuration is tested before it replaces one that
// works.

import { beforeAll, describe, expect, it } from 'vitest';
import { balancerSteps } from '../../../../src/change/load-balancers/load-balancers.ts';
import type { Step } from '../../../../src/change/plan/step.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { dropInPath } from '../../../../src/node/component.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { haproxy } from '../../../../src/node/load-balancers/haproxy.ts';
import { keepalived } from '../../../../src/node/load-balancers/keepalived.ts';
import { certificatePath } from '../../../../src/pki/names.ts';
import type { SharedMaterial } from '../../../../src/pki/shared.ts';
import type { ClusterSpec, MachineSpec } from '../../../../src/spec/types.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import type { FakeRule } from '../../../helpers/fake-machines/fake-machine.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { intermediateCa } from '../../../helpers/pki/intermediate-ca.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';

const CA = certificatePath('ca');
const spec = makeSpec({ loadBalancers: 2 });
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

function machine(name: string, of: ClusterSpec = spec): MachineSpec {
  return of.machines.find((candidate) => candidate.name === name) ?? expect.fail(`no machine ${name}`);
}

function withFacts(name: string, fields: Partial<MachineFacts>): Seen {
  const seen = healthy.machines[name] ?? expect.fail('is there');
  const facts = { ...(seen.facts ?? expect.fail('answers')), ...fields };
  return { ...healthy, machines: { ...healthy.machines, [name]: { ...seen, facts } } };
}

const ids = (steps: readonly Step[]) => steps.map(({ id }) => id);

describe('the steps of a machine that balances', () => {
  it('are none when all is as it should be, and none for machines that do not balance', () => {
    for (const name of ['lb1', 'lb2', 'cp1', 'w1']) expect(balancerSteps(spec, healthy, machine(name))).toEqual([]);
  });

  it('bring HAProxy the authority first, and NGINX none', () => {
    expect(ids(balancerSteps(spec, absentCluster(spec), machine('lb1')))).toEqual([
      'lb1/authority',
      'lb1/load-balancer',
    ]);
    const nginx: ClusterSpec = { ...spec, loadBalancer: { type: 'nginx' } };
    const [step, ...others] = balancerSteps(nginx, absentCluster(nginx), machine('lb1'));
    expect(others).toEqual([]);
    expect(step?.title).toBe('write nginx and keepalived configuration (8 files), start nginx, keepalived');
  });

  it('mark an intermediate CA as trusted before HAProxy checks its configuration, also on a new machine', async () => {
    const seen = withFacts('cp1', { certificates: { [CA]: (await intermediateCa('kubernetes')).certificate } });
    const machines = { ...seen.machines, lb1: absentCluster(spec).machines.lb1 ?? expect.fail('is there') };
    expect(ids(balancerSteps(spec, { ...seen, machines }, machine('lb1')))).toEqual([
      'lb1/authority',
      'lb1/trust-anchors',
      'lb1/load-balancer',
    ]);
  });

  it('are those of control planes where no machine is there for it', () => {
    const plain = makeSpec();
    expect(ids(balancerSteps(plain, absentCluster(plain), machine('cp1', plain)))).toEqual(['cp1/load-balancer']);
  });

  it('renew an authority that is not the control planes’', () => {
    const files = { ...healthy.machines.lb1?.facts?.files, [CA]: { sha256: 'old', mode: 0o644, mtimeMs: 0 } };
    expect(balancerSteps(spec, withFacts('lb1', { files }), machine('lb1'))).toMatchObject([
      { id: 'lb1/authority', why: 'the control planes have a different CA certificate' },
    ]);
  });

  it('stop what another type of load balancer left, before its successor starts', () => {
    const nginx: ClusterSpec = { ...spec, loadBalancer: { type: 'nginx' } };
    const steps = balancerSteps(nginx, healthy, machine('lb1'));
    expect(ids(steps)).toEqual(['lb1/haproxy', 'lb1/load-balancer']);
    expect(steps[0]?.title).toBe('remove haproxy');
    const external: ClusterSpec = { ...makeSpec(), loadBalancer: { type: 'external' } };
    const files = Object.fromEntries(
      ['haproxy.service', 'keepalived.service'].map((unit) => [dropInPath(unit), { sha256: '', mode: 0, mtimeMs: 0 }]),
    );
    const steps2 = balancerSteps(external, withFacts('cp1', { files }), machine('cp1'));
    expect(steps2.map(({ title }) => title)).toEqual(['remove keepalived', 'remove haproxy']);
  });

  it('protect a running load balancer from the OOM killer with a reload, which keeps connections and the virtual IP', () => {
    const entries = Object.entries(healthy.machines.lb1?.facts?.files ?? {});
    const files = Object.fromEntries(entries.filter(([path]) => !path.endsWith('/20-quorate-oom.conf')));
    expect(balancerSteps(spec, withFacts('lb1', { files }), machine('lb1'))).toMatchObject([
      { title: 'write haproxy and keepalived configuration (2 files), reload haproxy, keepalived' },
    ]);
  });

  it('never stop an NGINX that is not quorate’s', () => {
    expect(healthy.machines.w1?.facts?.units['nginx.service']?.active).toBe(true);
    expect(balancerSteps(spec, healthy, machine('w1'))).toEqual([]);
  });
});

describe('running them', () => {
  function start(rules: readonly FakeRule[] = []) {
    const driver = createFakeDriver({ power: 'running', rules });
    const fleet = createFleet(spec, () => driver);
    const cas = { ca: { certificate: 'the authority' } };
    const tools = {
      ...makeToolbox(spec, () => healthy),
      fleet,
      shared: async () => ({ cas }) as SharedMaterial,
    };
    return { tools, inside: driver.inside(spec, 'lb1') };
  }
  const steps = () => balancerSteps(spec, absentCluster(spec), machine('lb1'));
  const wordsOf = (commands: readonly { argv: readonly string[] }[]) => commands.map(({ argv }) => argv.join(' '));

  it('writes the authority, tests each configuration, then writes and starts', async () => {
    const { tools, inside } = start();
    for (const step of steps()) await step.run(recordingContext(), tools);
    expect(String(inside.files.get(CA)?.content)).toBe('the authority');
    const words = wordsOf(inside.commands);
    const at = (text: string) => words.findIndex((line) => line.includes(text));
    expect(at('haproxy -c -f /run/quorate/candidates/etc/haproxy/haproxy.cfg')).toBeGreaterThanOrEqual(0);
    expect(at('keepalived -t -f /run/quorate/candidates/etc/keepalived/keepalived.conf')).toBeGreaterThanOrEqual(0);
    expect(at('haproxy.service keepalived.service')).toBe(words.length - 1);
    expect(inside.files.has('/etc/haproxy/haproxy.cfg')).toBe(true);
  });

  it('changes nothing when a program refuses its configuration, and says why in its words', async () => {
    const refuses: FakeRule = {
      when: ({ argv }) => argv.includes('keepalived'),
      answer: {
        exitCode: 5,
        stderr: '(/run/quorate/candidates/etc/keepalived/keepalived.conf: Line 3) number 900 outside range\n',
      },
    };
    const { tools, inside } = start([refuses]);
    const step = steps().at(-1) ?? expect.fail('has steps');
    await expect(step.run(recordingContext(), tools)).rejects.toMatchObject({
      code: 'CONFIG_REJECTED',
      message: expect.stringContaining('(/etc/keepalived/keepalived.conf: Line 3) number 900 outside range'),
    });
    for (const { path } of [...haproxy.files, ...keepalived.files]) expect(inside.files.has(path), path).toBe(false);
    expect(wordsOf(inside.commands).filter((line) => line.includes('systemctl'))).toEqual([]);
  });
});
