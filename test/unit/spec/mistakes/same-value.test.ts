// A fix that names a value keeps the user's value, and the file is valid with it. Otherwise it names only the rule.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { clusterText, problemsOf } from '../../../helpers/spec/follow-fix.ts';

type Units = Readonly<Record<string, number>>;
const SECONDS: Units = { ms: 0.001, s: 1, m: 60, min: 60, minutes: 60, h: 3600, hours: 3600, d: 86_400, w: 604_800 };
const BYTES: Units = { Mi: 2 ** 20, MiB: 2 ** 20, mib: 2 ** 20, Gi: 2 ** 30, GiB: 2 ** 30, G: 1e9, M: 1e6 };
/** What these mean depends on the author. */
const AMBIGUOUS = ['GB', 'gb', 'MB', 'g', 'x', '%', 'months'];

/** The lines of spec, the key, and the amount that each unit means there. A bare number has the unit ''. */
const FIELDS: readonly (readonly [lines: string, key: string, units: Units])[] = [
  ['addons: [{ name: a, chart: a, @ }]', 'timeout', SECONDS],
  ['storage: { @ }', 'keepDeleted', SECONDS],
  ['etcd: { snapshots: { @ } }', 'retention', SECONDS],
  ['apiServer: { extraArgs: { @ } }', 'event-ttl', SECONDS],
  ['kubelet: { @ }', 'syncFrequency', SECONDS],
  ['loadBalancer: { type: external, @ }', 'detectionSeconds', { ...SECONDS, '': 1 }],
  ['etcd: { extraArgs: { @ } }', 'quota-backend-bytes', { ...BYTES, '': 1 }],
  ['scheduler: { @ }', 'memoryLimit', BYTES],
  ['kubelet: { kubeReserved: { @ } }', 'ephemeral-storage', { ...BYTES, '': 1 }],
  ['apiServer: { extraArgs: { @ } }', 'audit-log-maxage', { '': 1 }],
  ['kubelet: { @ }', 'podPidsLimit', { '': 1 }],
];

function amountOf(value: unknown, units: Units): number {
  const [, number, unit = ''] = /^([\d.]+) ?(\D*)$/.exec(String(value)) ?? [];
  return Number(number) * (units[unit] ?? Number.NaN);
}

it('a suggested amount is the amount that was written', async () => {
  let suggested = 0;
  const written = fc.constantFrom(...FIELDS).chain((field) => {
    const unit = fc.constantFrom('', ...Object.keys(field[2]), ...Object.keys(field[2]), ...AMBIGUOUS);
    const text = fc.tuple(fc.integer({ min: 300, max: 900 }), fc.constantFrom('', ' '), unit);
    return fc.tuple(
      fc.constant(field),
      text.map((parts) => parts.join('').trim()),
    );
  });
  await fc.assert(
    fc.property(written, ([[lines, key, units], value]) => {
      const errorsWith = (field: string) =>
        problemsOf(clusterText(lines.replace('@', field))).filter(({ kind }) => kind !== 'warning');
      for (const { fix } of errorsWith(`${key}: "${value}"`)) {
        const [field] = new RegExp(`${key}: .*`).exec(fix) ?? [];
        if (field === undefined) continue;
        suggested++;
        expect(amountOf(parse(field)[key], units) / amountOf(value, units), fix).toBeCloseTo(1, 9);
        expect(errorsWith(field), fix).toEqual([]);
      }
    }),
    { seed: 146, numRuns: 250 },
  );
  expect(suggested).toBeGreaterThan(40);
});

it('a suggested text differs from the written one only in spaces, case and a last slash', async () => {
  const fields = fc.constantFrom<readonly [string, string]>(
    ['registries: { @ }', 'default'],
    ['proxy: { http: "http://p:1", @ }', 'https'],
    ['networking: { @ }', 'podSubnet'],
    ['networking: { @ }', 'cni'],
    ['etcd: { snapshots: { @ } }', 'schedule'],
    ['etcd: { snapshots: { s3: { bucket: abc, credentialsFile: c, @ } } }', 'endpoint'],
    ['addons: [{ name: a, chart: a, repository: "https://a.io", @ }]', 'version'],
    ['hostFiles: [{ path: /etc/a/b, content: a, @ }]', 'owner'],
    ['kubelet: { @ }', 'cpuManagerPolicy'],
  );
  const core = fc.constantFrom('a.io', 'https://a.io', 'a.io:81', '10.9.0.0/16', '1.20', '^1.2.3', 'Cilium', 'calico');
  const value = fc.tuple(fc.constantFrom('', ' '), core, fc.constantFrom('', '/', ' ', '/v2', ',b'));
  const essence = (text: unknown) => String(text).trim().toLowerCase().replace(/\/$/, '');
  let suggested = 0;
  await fc.assert(
    fc.property(fields, value, ([lines, key], parts) => {
      const errorsWith = (field: string) =>
        problemsOf(clusterText(lines.replace('@', field))).filter(({ kind }) => kind !== 'warning');
      for (const { fix } of errorsWith(`${key}: "${parts.join('')}"`)) {
        const [field] = new RegExp(`\\b${key}: .*`).exec(fix) ?? [];
        if (field === undefined) continue;
        suggested++;
        expect(essence(parse(field)[key]), fix).toBe(essence(parts.join('')));
        expect(errorsWith(field), fix).toEqual([]);
      }
    }),
    { seed: 146, numRuns: 250 },
  );
  expect(suggested).toBeGreaterThan(5);
});
