// What `certs list` and `certs check` make of a machine's certificates and of what its ports present.

import { beforeAll, describe, expect, it } from 'vitest';
import { evaluateCertificates } from '../../../src/certificates/survey.ts';
import { exitCodeOf } from '../../../src/cli/commands/certs/check.ts';
import {
  type ClusterCertificates,
  checkCertificates,
  type MachineCertificates,
} from '../../../src/cluster/certificates/conditions.ts';
import { parseServingFacts } from '../../../src/cluster/certificates/served.ts';
import { silentContext } from '../../../src/core/context.ts';
import { certificateInventory, type ServedPort, servedPort } from '../../../src/pki/inventory.ts';
import { certificatePath, SHARED_PATHS } from '../../../src/pki/names.ts';
import { servingPorts } from '../../../src/pki/serving.ts';
import { generateSharedMaterial, sharedFiles } from '../../../src/pki/shared.ts';
import { localApiServerUrl } from '../../../src/spec/network/node-api.ts';
import { CP1, certificatesOf, DAY_MS, filesOfCp1, NOW_MS, SPEC } from './fixtures.ts';

const APISERVER = certificatePath('apiserver');
let found: Record<string, string>;
let other: Record<string, string>;

async function certificates(): Promise<Record<string, string>> {
  const material = await generateSharedMaterial(silentContext(), NOW_MS);
  return certificatesOf([...sharedFiles(material), ...(await filesOfCp1(material, { nowMs: NOW_MS }))]);
}

beforeAll(async () => {
  [found, other] = await Promise.all([certificates(), certificates()]);
});

describe('what a port presents', () => {
  const port = { name: 'kube-apiserver', target: '10.0.0.1:6443', path: APISERVER };
  it.each([
    ['same', () => found[APISERVER]],
    ['other', () => other[APISERVER]],
    ['silent', (): string | undefined => undefined],
    ['silent', () => 'nonsense'],
  ] as [ServedPort['state'], () => string | undefined][])('is %s', (state, presented) => {
    expect(servedPort(port, presented(), found).state).toBe(state);
  });

  it('is no file’s when it is made in memory', () => {
    expect(servedPort({ name: 'kube-scheduler', target: '127.0.0.1:10259' }, found[APISERVER], found).state).toBe(
      'in-memory',
    );
  });

  it('is read from what the script prints', () => {
    const base64 = Buffer.from('PEM').toString('base64');
    const text = `served\ta:1\t${base64}\nserved\tb:2\t\nconf\t/x.conf\thttps://h:6443\t${base64}\nprogram\tkube-scheduler\tstale\nprogram\tkube-scheduler\tfresh\n`;
    expect(parseServingFacts(text)).toEqual({
      presented: { 'a:1': 'PEM' },
      kubeconfigs: [{ path: '/x.conf', server: 'https://h:6443', caBundle: 'PEM' }],
      programs: { 'kube-scheduler': 'stale' },
    });
  });
});

describe('the inventory', () => {
  it('lists every certificate with the authority that signed it, by signature and not by name', () => {
    const mixed = { ...found, [APISERVER]: other[APISERVER] ?? '' };
    const { rows, missing } = certificateInventory(SPEC, { machine: CP1, certificates: mixed, served: [] }, NOW_MS);
    const authority = Object.fromEntries(rows.map((row) => [row.name, row.authority]));
    expect(authority).toMatchObject({
      ...{ ca: 'self', 'etcd-ca': 'self', 'etcd-server': 'etcd-ca', 'front-proxy-client': 'front-proxy-ca' },
      ...{ 'admin.conf': 'ca', 'kubelet-client': 'ca', apiserver: 'unknown (CN=kubernetes)' },
    });
    expect(missing).toEqual([]);
    expect(rows.find(({ name }) => name === 'admin.conf')?.daysLeft).toBe(364);
  });

  it('names what ought to be there and is not', () => {
    const { [APISERVER]: _gone, ...rest } = found;
    const { missing } = certificateInventory(SPEC, { machine: CP1, certificates: rest, served: [] }, NOW_MS);
    expect(missing).toMatchObject([{ name: 'apiserver', problems: [{ kind: 'missing' }] }]);
  });
});

describe('certs check', () => {
  const URL_OF: Record<string, string> = { '/etc/kubernetes/scheduler.conf': localApiServerUrl(CP1) };

  /** cp1 as it should be, with some of it changed. */
  function survey(nowMs = NOW_MS, change: Partial<MachineCertificates> = {}, presented = found): ClusterCertificates {
    const ports = servingPorts(SPEC, CP1)
      .filter(({ name }) => name !== 'kubelet')
      .map((port) => servedPort(port, port.path === undefined ? found[APISERVER] : presented[port.path], found));
    const ca = found[certificatePath('ca')] ?? '';
    const seen: MachineCertificates = {
      machine: CP1,
      ...certificateInventory(SPEC, { machine: CP1, certificates: found, served: ports }, nowMs),
      ports,
      kubeconfigs: ['admin.conf', 'scheduler.conf'].map((name) => {
        const path = `/etc/kubernetes/${name}`;
        return { path, server: URL_OF[path] ?? SPEC.endpoint.url, caBundle: ca };
      }),
      programs: { 'kube-scheduler': 'fresh' },
      certificates: found,
      digests: { [certificatePath('ca')]: 'aa' },
      ...change,
    };
    return { cluster: 'demo', takenAtMs: nowMs, machines: [seen], silent: [] };
  }

  const failures = (of: ClusterCertificates) =>
    checkCertificates(SPEC, of)
      .filter(({ state }) => state === 'failed')
      .map(({ id, detail }) => `${id}: ${detail}`);

  it('finds nothing on a machine as it should be', () => {
    expect(failures(survey())).toEqual([]);
  });

  describe('that cannot read everything', () => {
    function exitCodeIf(change: Partial<MachineCertificates>, more: Partial<ClusterCertificates>): number {
      const [seen] = survey().machines as [MachineCertificates];
      const kubelet = { path: '/etc/kubernetes/kubelet.conf', server: localApiServerUrl(CP1), caBundle: '' };
      const digests = Object.fromEntries(SHARED_PATHS.map((path) => [path, 'aa']));
      const whole = { ...seen, kubeconfigs: [...seen.kubeconfigs, kubelet], digests };
      // The other machine is readable, so that no condition is skipped.
      return exitCodeOf(
        evaluateCertificates(SPEC, { ...survey(), machines: [{ ...whole, ...change }, whole], ...more }),
      );
    }

    it.each<[string, number, Partial<MachineCertificates>, Partial<ClusterCertificates>]>([
      ['nothing', 0, {}, {}],
      ['kubeconfigs', 12, { kubeconfigs: [] }, {}],
      ['processes', 12, { programs: {} }, {}],
      ['shared keys', 12, { digests: {} }, {}],
      ['a machine', 7, {}, { silent: [{ name: 'cp2', reason: 'off' }] }],
      ['all machines', 12, {}, { machines: [] }],
    ])('and lacks %s exits with %i', (_what, exitCode, change, more) => {
      expect(exitCodeIf(change, more)).toBe(exitCode);
    });
  });

  it('finds what ends soon, and what has ended', () => {
    expect(failures(survey(NOW_MS + 340 * DAY_MS)).join()).toMatch(
      /^not-ending: .*apiserver of cp1 expires in 24 days/,
    );
    expect(failures(survey(NOW_MS + 366 * DAY_MS)).join()).toMatch(/^not-ended: .*apiserver of cp1 expired on /);
  });

  it('finds an authority that ends, which no leaf tells of', () => {
    const nearEnd = failures(survey(NOW_MS + 3640 * DAY_MS)).join('\n');
    expect(nearEnd).toMatch(/not-ending: .*ca of cp1 expires on /);
  });

  it.each<[string, () => ClusterCertificates, RegExp]>([
    [
      'an old certificate from memory',
      () => survey(NOW_MS, {}, other),
      /^served: kube-apiserver of cp1 serves a certificate other than/,
    ],
    [
      'a port without an answer',
      () => survey(NOW_MS, {}, {}),
      /^served: kube-apiserver of cp1 does not answer at 10\.87\.0\.11:6443/,
    ],
    [
      'a program that still uses the old one',
      () => survey(NOW_MS, { programs: { 'kube-scheduler': 'stale' } }),
      /^reloaded: kube-scheduler of cp1 started before/,
    ],
    [
      'a kubeconfig for another server',
      () =>
        survey(NOW_MS, { kubeconfigs: [{ path: '/etc/kubernetes/admin.conf', server: 'https://x', caBundle: '' }] }),
      /^kubeconfigs: \/etc\/kubernetes\/admin.conf of cp1 points to https:\/\/x, not https:\/\/10\.87\.0\.10:6443$/,
    ],
    [
      'a kubeconfig that trusts another authority',
      () =>
        survey(NOW_MS, {
          kubeconfigs: [
            {
              path: '/etc/kubernetes/admin.conf',
              server: SPEC.endpoint.url,
              caBundle: other[certificatePath('ca')] ?? '',
            },
          ],
        }),
      /^kubeconfigs: .* trusts a CA other than/,
    ],
    [
      'a renewal that failed',
      () =>
        survey(NOW_MS, {
          renewal: { lastAttempt: '2026-01-01T00:17:00Z', outcome: 'failed', renewed: [], error: 'no' },
        }),
      /^renewal: cp1, 2026-01-01T00:17:00Z: no$/,
    ],
    [
      'machines whose shared files differ',
      () => {
        const one = survey();
        const [seen = expect.fail('one')] = one.machines;
        const machine = { ...CP1, name: 'cp2' };
        return {
          ...one,
          machines: [seen, { ...seen, machine, digests: { [certificatePath('ca')]: 'bb' }, kubeconfigs: [] }],
        };
      },
      /^shared: \/etc\/kubernetes\/pki\/ca.crt differs: cp1 aa, cp2 bb$/,
    ],
    [
      'a machine that is silent',
      () => ({ ...survey(), silent: [{ name: 'cp2', reason: 'no route' }] }),
      /^machines: cp2: no route$/,
    ],
  ])('finds %s, and nothing else', (_what, of, text) => {
    const found = failures(of());
    expect(found).toHaveLength(1);
    expect(found[0]).toMatch(text);
  });
});
