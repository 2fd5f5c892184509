import { describe, expect, it } from 'vitest';
import { type CheckedControl, type CollectedFacts, evaluateControls } from '../../../src/security/check.ts';
import type { Control } from '../../../src/security/control.ts';
import { CONTROLS, SECTIONS, sectionOf } from '../../../src/security/controls/index.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { careless, changed, EMPTY, goldenMachine, hardened } from './clusters.ts';

const spec = makeSpec({ controlPlanes: 1, workers: 1 });
const NAMES = ['cp1', 'w1'];

function check(seen: Partial<CollectedFacts>, names = NAMES): (cis: string) => CheckedControl {
  const whole = { spec, machines: [hardened('cp1'), hardened('w1')], objects: EMPTY, silent: [], ...seen };
  const { controls } = evaluateControls(CONTROLS, whole, names);
  return (cis) => {
    const found = controls.find((control) => control.cis === cis);
    if (found === undefined) throw new Error(`no control ${cis}`);
    return found;
  };
}

const numbers = (isWanted: (control: Control) => boolean) => CONTROLS.filter(isWanted).map(({ cis }) => cis);
/** quorate writes no kubeconfig of kube-proxy to machines. */
const ABSENT = ['4.1.3', '4.1.4'];

describe('the list of controls', () => {
  it('has every number of the benchmark once', () => {
    const last = { '1.1': 21, '1.2': 30, '1.3': 7, '1.4': 2, '2': 7, '3.1': 3, '3.2': 2, '4.1': 10, '4.2': 14 };
    const policies = { '4.3': 1, '5.1': 13, '5.2': 12, '5.3': 2, '5.4': 2, '5.5': 1, '5.6': 4 };
    const all = Object.entries({ ...last, ...policies }).flatMap(([section, count]) =>
      Array.from({ length: count }, (_, index) => `${section}.${index + 1}`),
    );
    expect(CONTROLS.map(({ cis }) => cis)).toEqual(all.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })));
  });

  it('has ids for scripts, and a section for each control', () => {
    const ids = CONTROLS.map(({ id }) => id);
    expect(new Set(ids).size).toBe(ids.length);
    expect(ids.filter((id) => !/^[a-z0-9]+(-[a-z0-9]+)*$/.test(id))).toEqual([]);
    expect([...new Set(CONTROLS.map(sectionOf))]).toEqual([...SECTIONS.keys()]);
  });
});

describe('controls of quorate', () => {
  it('pass on machines with the values that the benchmark expects', () => {
    const of = check({});
    const others = numbers(({ owner }) => owner === 'quorate').filter((cis) => of(cis).state !== 'passed');
    expect(others.map((cis) => [cis, of(cis).state])).toEqual(ABSENT.map((cis) => [cis, 'not-applicable']));
  });

  it('all fail on a careless machine', () => {
    const of = check({ machines: [careless()] }, ['cp1']);
    expect(numbers(({ owner }) => owner === 'quorate').filter((cis) => of(cis).state !== 'failed')).toEqual([]);
  });

  it('never fail if they are yours', () => {
    const of = check({ machines: [careless()] }, ['cp1']);
    expect(numbers(({ owner }) => owner === 'you').filter((cis) => of(cis).state === 'failed')).toEqual([]);
  });

  it('name the machine, what it has, and the command that corrects it', () => {
    const good = hardened('w1');
    const open = good.files.map((file) => (file.path.endsWith('kubelet.conf') ? { ...file, mode: 0o644 } : file));
    expect(check({ machines: [hardened('cp1'), { ...good, files: open }] })('4.1.5')).toMatchObject({
      state: 'failed',
      evidence: [{ found: '/etc/kubernetes/kubelet.conf has 0644', machines: ['w1'] }],
      fixes: ['quorate machine exec w1 -- chmod 0600 /etc/kubernetes/kubelet.conf'],
    });
  });

  it('point to cluster.yaml where it has the value, because quorate up would write it again', () => {
    const machines = [changed(hardened('cp1'), { 'kube-apiserver': { profiling: 'true' } }), hardened('w1')];
    expect(check({ machines })('1.2.15').fixes).toEqual(['quorate up']);
    const asked = { ...spec, apiServer: { extraArgs: { profiling: 'true' } } };
    expect(check({ machines, spec: asked })('1.2.15').fixes).toEqual([
      'remove profiling from spec.apiServer.extraArgs in cluster.yaml, then run: quorate up',
    ]);
    const open = [hardened('cp1'), changed(hardened('w1'), {}, { readOnlyPort: 10_255 })];
    expect(check({ machines: open })('4.2.4').fixes).toEqual(['quorate up']);
    expect(check({ machines: open, spec: { ...spec, kubelet: { readOnlyPort: 10_255 } } })('4.2.4').fixes).toEqual([
      'remove readOnlyPort from spec.kubelet in cluster.yaml, then run: quorate up',
    ]);
  });

  it('have a line for cluster.yaml where quorate up alone changes nothing', () => {
    const api = { 'kube-apiserver': { 'service-account-extend-token-expiration': 'true' } };
    const machines = [changed(hardened('cp1'), api), changed(hardened('w1'), {}, { podPidsLimit: -1 })];
    const set = { apiServer: { extraArgs: { 'service-account-extend-token-expiration': 'true' } } };
    const of = check({ machines, spec: { ...spec, ...set } });
    expect([...of('1.2.30').fixes, ...of('4.2.13').fixes]).toEqual([
      'in cluster.yaml: apiServer: { extraArgs: { service-account-extend-token-expiration: false } }',
      'in cluster.yaml: kubelet: { podPidsLimit: 4096 }',
    ]);
  });

  it('do not believe a file that the kubelet has not read yet', () => {
    const machine = hardened('w1');
    const { kubelet } = machine.programs;
    const config = { content: kubelet?.files.config?.content ?? {}, isStale: true };
    const programs = { ...machine.programs, kubelet: { flags: kubelet?.flags ?? {}, files: { config } } };
    expect(check({ machines: [hardened('cp1'), { ...machine, programs }] })('4.2.1')).toMatchObject({
      state: 'failed',
      fixes: ['quorate machine exec w1 -- systemctl restart kubelet'],
    });
  });

  it('are not passed while a machine is unreachable, or a component is not running', () => {
    const of = check({ machines: [hardened('cp1')] });
    expect([of('4.2.1').state, of('1.2.1').state]).toEqual(['unknown', 'passed']);
    const { etcd, ...programs } = hardened('cp1').programs;
    expect(etcd).toBeDefined();
    expect(check({ machines: [{ ...hardened('cp1'), programs }, hardened('w1')] })('2.1')).toMatchObject({
      state: 'unknown',
      evidence: [{ found: 'etcd is not running', machines: ['cp1'] }],
    });
  });
});

describe('a configuration that was changed after its program had started', () => {
  it.each([
    ['3.2.2', 'kube-apiserver', 'audit-policy-file', { rules: [{ level: 'Metadata' }] }],
    ['1.4.1', 'kube-scheduler', 'config', { enableProfiling: false }],
  ] as const)('is not in force: %s', (cis, program, flag, content) => {
    const withFile = (isStale: boolean) => {
      const machine = hardened('cp1');
      const files = { [flag]: { content, isStale } };
      const programs = { ...machine.programs, [program]: { flags: machine.programs[program]?.flags ?? {}, files } };
      return check({ machines: [{ ...machine, programs }] }, ['cp1'])(cis).state;
    };
    expect([withFile(false), withFile(true)]).toEqual(['passed', 'failed']);
  });
});

describe('the audit policy', () => {
  const withPolicy = (content: object) => {
    const machine = goldenMachine('cp1');
    const api = machine.programs['kube-apiserver'];
    const files = { ...api?.files, 'audit-policy-file': { content: { ...content }, isStale: false } };
    const programs = { ...machine.programs, 'kube-apiserver': { flags: api?.flags ?? {}, files } };
    return check({ machines: [{ ...machine, programs }] }, ['cp1'])('3.2.2');
  };

  it('passes as quorate writes it', () => {
    expect(check({})('3.2.2').state).toBe('passed');
  });

  it('fails if it logs the content of Secrets, or leaves out exec', () => {
    const exec = { level: 'None', resources: [{ group: '', resources: ['pods/*'] }] };
    expect(withPolicy({ rules: [exec, { level: 'Request' }] }).evidence[0]?.found).toBe(
      'get secrets: Request, get configmaps: Request, create tokenreviews: Request, create pods/exec: None, ' +
        'create pods/portforward: None, get pods/proxy: None',
    );
  });

  it('is not taken in by rules for some users', () => {
    const some = { level: 'Metadata', users: ['alice'] };
    expect(withPolicy({ rules: [some] }).state).toBe('failed');
    expect(withPolicy({ rules: [some, { level: 'Metadata' }] }).state).toBe('passed');
  });
});
