import { afterEach, describe, expect, it } from 'vitest';
import { exitCodeOf, renderSecurity } from '../../../src/cli/commands/security/check.ts';
import { makeTheme } from '../../../src/core/terminal/theme.ts';
import type { MachineDriver } from '../../../src/machines/machine.ts';
import { checkSecurity, chosenControls, evaluateControls } from '../../../src/security/check.ts';
import { CONTROLS } from '../../../src/security/controls/index.ts';
import { collectSecurityFacts } from '../../../src/security/machine.ts';
import { readObjects } from '../../../src/security/objects.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { recordingContext } from '../../helpers/context.ts';
import { RootedMachine } from '../../helpers/machines/rooted-machine.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { changed, EMPTY, hardened } from './clusters.ts';

const spec = makeSpec({ controlPlanes: 1, workers: 1 });

describe('the script', () => {
  let rooted: RootedMachine;
  afterEach(() => rooted.remove());

  it('reads files, flags and configuration, and no keys', async () => {
    rooted = new RootedMachine();
    // A process that exists, so that ps knows its age.
    const process = `/proc/${globalThis.process.pid}`;
    const words = ['kube-apiserver', '--profiling=false', '--audit-policy-file=/a/policy.yaml'];
    rooted.put('/proc/sys/kernel/hostname', 'cp1\n');
    rooted.put(`${process}/comm`, 'kube-apiserver\n');
    rooted.put(`${process}/cmdline`, [...words, '--encryption-provider-config=/a/enc.yaml', ''].join('\0'));
    rooted.put(`${process}/root/a/policy.yaml`, 'kind: Policy\n');
    const keys = 'providers: [{ secretbox: { keys: [{ name: one, secret: c2VjcmV0 }] } }, { identity: {} }]\n';
    rooted.put(`${process}/root/a/enc.yaml`, keys);
    rooted.put('/etc/kubernetes/pki/ca.key', 'key', 0o640);
    const seen = await collectSecurityFacts(recordingContext(), rooted.machine);
    expect(seen.hostname).toBe('cp1');
    expect(seen.files.find(({ path }) => path.endsWith('/pki/ca.key'))?.mode).toBe(0o640);
    expect(seen.programs['kube-apiserver']).toMatchObject({
      flags: { profiling: ['false'] },
      files: { 'audit-policy-file': { content: { kind: 'Policy' } } },
    });
    expect(seen.providers).toEqual(['secretbox', 'identity']);
    expect(JSON.stringify(seen)).not.toContain('c2VjcmV0');
  });
});

/** Machines that answer with a host name, and count their commands. */
function countingDriver(): { readonly asked: string[]; readonly driver: MachineDriver } {
  const asked: string[] = [];
  const machine = (_spec: unknown, { name, address }: { name: string; address: string }) => ({
    name,
    address,
    exec: async () => {
      asked.push(name);
      return { stdout: `hostname\t${name}\n`, stderr: '', exitCode: 0 };
    },
    readFile: async () => undefined,
  });
  return { asked, driver: { kind: 'fake', machine } as unknown as MachineDriver };
}

describe('a check', () => {
  it('asks each machine once, and says that the API server is unreachable', async () => {
    const { asked, driver } = countingDriver();
    const report = await checkSecurity(recordingContext(), spec, {}, { drivers: () => driver });
    expect(asked.sort()).toEqual(['cp1', 'w1']);
    expect(report.silent.map(({ name }) => name)).toEqual(['API']);
    expect(report.controls.find(({ cis }) => cis === '5.2.1')?.state).toBe('unknown');
    expect(exitCodeOf(report)).toBe(12);
  });

  it('queries only the named machines, and not the API', async () => {
    const { asked, driver } = countingDriver();
    const choice = { machines: ['w1'], sections: ['4.2', '5.2'] };
    const report = await checkSecurity(recordingContext(), spec, choice, { drivers: () => driver });
    expect([asked, report.silent]).toEqual([['w1'], []]);
    expect(new Set(report.controls.map(({ section }) => section))).toEqual(new Set(['4.2']));
  });

  it('refuses machines and sections that do not exist', async () => {
    const { driver } = countingDriver();
    const choice = { machines: ['w9'] };
    await expect(checkSecurity(recordingContext(), spec, choice, { drivers: () => driver })).rejects.toMatchObject({
      code: 'MACHINE_NOT_FOUND',
    });
    expect(() => chosenControls({ sections: ['1.2', '6'] })).toThrow('the benchmark has no section 6');
    expect(chosenControls({ sections: ['1.2.1'] }).map(({ cis }) => cis)).toEqual(['1.2.1']);
  });
});

describe('the API', () => {
  it('is asked once for each kind of object', async () => {
    const metadata = { name: 'own', namespace: 'own' };
    // As while Cilium's operator starts: its group exists, but has no policies yet.
    const body = { items: [{ metadata, spec: { podSelector: {} } }] };
    const { kube, requests, close } = await startApi(recordingContext(), ({ path }) =>
      path.includes('cilium') ? undefined : { body },
    );
    try {
      const { isolated, daemons, roles, bindings, pods } = await readObjects(kube);
      expect({ isolated, daemons }).toEqual({ isolated: ['own'], daemons: ['own'] });
      expect([roles.length, bindings.length, pods[0]?.metadata?.name]).toEqual([2, 2, 'own']);
      const paths = requests.map(({ path }) => path);
      expect([paths.length, new Set(paths).size]).toEqual([11, 11]);
    } finally {
      await close();
    }
  });
});

describe('the report', () => {
  const reportOf = (...machines: ReturnType<typeof hardened>[]) =>
    evaluateControls(CONTROLS, { spec, machines, objects: EMPTY, silent: [] }, ['cp1', 'w1']);
  const open = changed(hardened('cp1'), { 'kube-scheduler': { 'bind-address': '0.0.0.0' } });

  it('begins with the summary, then what fails', async () => {
    const theme = makeTheme({ isTTY: false, env: { LANG: 'C.UTF-8' } });
    const text = `${renderSecurity(reportOf(open, hardened('w1')), theme)}\n`;
    await expect(text).toMatchFileSnapshot('../../golden/security/check.txt');
  });

  it('has the exit code of its worst result', () => {
    expect(exitCodeOf(reportOf(hardened('cp1'), hardened('w1')))).toBe(0);
    expect(exitCodeOf(reportOf(hardened('cp1')))).toBe(12);
    expect(exitCodeOf(reportOf(open))).toBe(7);
  });
});
