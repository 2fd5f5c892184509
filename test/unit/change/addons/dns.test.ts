// spec.dns in the Corefile, and the steps that protect the cluster's DNS from it.
import { beforeAll, expect, it } from 'vitest';
import { objectSteps } from '../../../../src/change/addons/cluster-objects.ts';
import { corednsObjects, trialPod } from '../../../../src/node/addons/coredns.ts';
import { corefile } from '../../../../src/node/addons/corefile.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { VERSION } from '../../../support/versions.ts';

const plain = makeSpec();
const withDns = (dns: object): ClusterSpec => ({ ...plain, dns: { forward: {}, ...dns } });
const NAMES = withDns({ hosts: { 'DB.example.com.': ['192.0.2.10', '2001:db8::10'] } });
const OWN = withDns({ extraPlugins: 'log' });
let healthy: Seen;
let withOwn: Seen;
beforeAll(async () => {
  [healthy, withOwn] = await Promise.all([healthyCluster(plain), healthyCluster(OWN)]);
});

const steps = (spec: ClusterSpec, observed: Seen) =>
  objectSteps(spec, observed).first.flatMap(({ id }) => (/dns|cluster-objects/.test(id) ? id : []));

it('serves static names, and passes all others on', () => {
  expect(corefile(NAMES)).toMatch(
    /hosts \/dev\/null \{\s+192.0.2.10 db.example.com\s+2001:db8::10 db.example.com\s+ttl 30\s+fallthrough\s+\}\n\}\n$/,
  );
});

it("keeps the user's text as it is", () => {
  const [extraPlugins, extraServers] = ['template IN TXT {\n  answer "$& $1 `a`\n b"\n}', 'a.test {\n\twhoami\n}'];
  expect(corefile(withDns({ extraPlugins, extraServers }))).toContain(`\n${extraPlugins}\n}\n${extraServers}\n`);
});

it('restarts CoreDNS for each of the settings', () => {
  const specs = [plain, NAMES, OWN, withDns({ extraServers: 'a.test {\n}' })];
  const deployments = specs.map((spec) => corednsObjects(spec).find(({ kind }) => kind === 'Deployment'));
  expect(new Set(deployments.map((one) => JSON.stringify(one))).size).toBe(specs.length);
});

it('tries own text before the cluster gets it, also with another version of CoreDNS', () => {
  expect(steps(OWN, healthy)).toEqual(['dns-trial', 'cluster-objects', 'dns-rollout']);
  expect(steps({ ...OWN, kubernetesVersion: VERSION }, withOwn)[0]).toBe('dns-trial');
  expect(steps(NAMES, healthy)).toEqual(['cluster-objects', 'dns-rollout']);
  expect(steps(OWN, withOwn)).toEqual([]);
});

it('tries nothing where no CoreDNS can run before the objects are applied', () => {
  const kube = healthy.kube ?? expect.fail();
  const { 'ServiceAccount/kube-system/coredns': _deleted, ...addons } = kube.addons;
  expect(steps(OWN, { ...healthy, kube: { ...kube, addons } })).toEqual(['cluster-objects']);
  expect(steps(OWN, { ...healthy, kube: undefined })).toEqual(['cluster-objects']);
});

it('keeps the trial pod out of the Service', () => {
  expect(JSON.stringify(trialPod(OWN, 'w1'))).not.toMatch(/kube-dns|priorityClassName/);
});
