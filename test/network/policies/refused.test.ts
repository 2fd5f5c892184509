// A real API server, with Cilium's own CRDs, refuses the network policies that would not work.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { CILIUM_PROJECT } from '../../../src/artifacts/addons/cilium.ts';
import { fetchSourceCode } from '../../../src/artifacts/build/index.ts';
import { applyObject, requestObject } from '../../../src/cluster/kube/objects.ts';
import { silentContext } from '../../../src/core/context.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { RESTORE_MANAGER } from '../../../src/node/addons/addon.ts';
import { ciliumConfig } from '../../../src/node/addons/cilium/config.ts';
import { defaultDenyPolicy } from '../../../src/node/addons/cilium/default-deny.ts';
import { refuseHttpRules, refuseUnloadableRules } from '../../../src/node/addons/cilium/refusals/admission.ts';
import { refusePolicies } from '../../../src/node/addons/refuse-policies.ts';
import type { KubeObject } from '../../../src/node/object.ts';
import { clientOf, startControlPlane } from '../../assess/control-plane.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { until } from '../../support/wait.ts';
import * as cases from './refused/cilium-cases.ts';

const ctx = silentContext();
const plane = await startControlPlane();
afterAll(plane.stop);
const kube = await clientOf(ctx, plane);

const ACCEPTED = 'accepted';
const NAMESPACED = '/apis/cilium.io/v2/namespaces/default/ciliumnetworkpolicies';
const CLUSTERWIDE = '/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies';

const outcome = (method: string, path: string, body?: object): Promise<string> =>
  plane.request(method, path, body).then(() => ACCEPTED, messageOf);

async function applyAll(objects: readonly KubeObject[]): Promise<void> {
  for (const object of objects) await applyObject(kube, object);
}

function ciliumPolicy(path: string, content: object, name = 'trial'): object {
  const kind = path === NAMESPACED ? 'CiliumNetworkPolicy' : 'CiliumClusterwideNetworkPolicy';
  return { apiVersion: 'cilium.io/v2', kind, metadata: { name }, ...content };
}

const attempt = (path: string, content: object): Promise<string> =>
  outcome('POST', `${path}?dryRun=All&fieldValidation=Strict`, ciliumPolicy(path, content));

/** Tries each rule as `spec`, and as the last of `specs`. */
async function expectAll(rules: readonly string[], wanted: string, paths = [NAMESPACED, CLUSTERWIDE]): Promise<void> {
  const first = parse(`{ ${cases.POD}, egress: [{}] }`);
  for (const rule of rules)
    for (const path of paths)
      for (const content of [{ spec: parse(rule) }, { specs: [first, parse(rule)] }])
        expect.soft(await attempt(path, content), rule).toContain(wanted);
}

const untilOutcome = ([rule = '']: readonly string[] = [], wanted: string): Promise<boolean> =>
  until(`the API says: ${wanted}`, async () => {
    expect(await attempt(NAMESPACED, { spec: parse(rule) })).toContain(wanted);
    return true;
  });

function withSettings(extraConfig: Record<string, string> = {}): Promise<void> {
  const spec = makeSpec({ overrides: { networking: ciliumNetworking({ extraConfig }) } });
  return applyAll(refuseUnloadableRules(ciliumConfig(spec)));
}

describe('with Cilium', () => {
  const [TLS = ''] = cases.WITH_KEY['enable-policy-secrets-sync'] ?? [];

  beforeAll(async () => {
    const directory = join(await fetchSourceCode(ctx, CILIUM_PROJECT), 'pkg/k8s/apis/cilium.io/client/crds/v2');
    for (const path of [NAMESPACED, CLUSTERWIDE]) {
      await applyObject(kube, parse(await readFile(join(directory, `${path.split('/').at(-1)}.yaml`), 'utf8')));
      await until('the kind is served', () => plane.request('GET', path));
    }
    await plane.request('POST', NAMESPACED, ciliumPolicy(NAMESPACED, { spec: parse(TLS) }, 'older'));
    await withSettings();
    await untilOutcome([TLS], 'enable-policy-secrets-sync');
  });

  it('the API accepts what the agents load', async () => {
    await expectAll([...cases.PLAIN, ...cases.WITH_ENVOY], ACCEPTED);
    expect(await outcome('POST', `${CLUSTERWIDE}?dryRun=All`, defaultDenyPolicy(['kube-system']))).toBe(ACCEPTED);
  });

  it("large policies stay within CEL's budget", async () => {
    const many = <T>(length: number, item: (index: number) => T): T[] =>
      Array.from({ length }, (_, index) => item(index));
    const networks = many(5000, (index) => `10.${index >> 8}.${index & 255}.0/24`);
    const ports = many(10, (index) => ({ port: String(8000 + index), protocol: 'TCP' }));
    const entry = { toEndpoints: [{ matchLabels: { 'k8s:app': 'a', tier: 'b' } }], toPorts: [{ ports }] };
    for (const egress of [
      [{ toCIDR: networks }],
      [{ toCIDRSet: networks.map((cidr) => ({ cidr })) }],
      many(300, () => entry),
    ])
      expect.soft(await attempt(NAMESPACED, { spec: { endpointSelector: {}, egress } })).toBe(ACCEPTED);
  });

  it.each(Object.entries(cases.NEVER))('the API refuses a mistake: %s', (message, rules) => expectAll(rules, message));

  it.each(Object.entries(cases.WITH_KEY))('the API refuses what needs %s', (key, rules) => expectAll(rules, key));

  it('the API refuses rules that their kind of policy cannot have', async () => {
    await expectAll([cases.OF_HOSTS], 'needs a CiliumClusterwideNetworkPolicy', [NAMESPACED]);
    await expectAll([cases.OF_HOSTS], 'enable-host-firewall', [CLUSTERWIDE]);
    await expectAll(cases.HTTP_OF_HOSTS, 'cannot have HTTP rules', [CLUSTERWIDE]);
    await expectAll(cases.NAMESPACED_LISTENER, 'kind: CiliumClusterwideEnvoyConfig', [CLUSTERWIDE]);
  });

  it('an older policy can be labelled, corrected and deleted, but gets no other such rules', async () => {
    const patch = (body: object) => outcome('PATCH', `${NAMESPACED}/older?dryRun=All`, body);
    expect(await patch({ metadata: { labels: { a: 'b' }, finalizers: ['example.com/hold'] } })).toBe(ACCEPTED);
    expect(await patch({ spec: { description: 'changed' } })).toContain('enable-policy-secrets-sync');
    expect(await patch({ spec: { ingress: [{}] } })).toBe(ACCEPTED);
    expect(await outcome('DELETE', `${NAMESPACED}/older`)).toBe(ACCEPTED);
  });

  it('the refusals follow extraConfig', async () => {
    const keys = [...Object.keys(cases.WITH_KEY), 'enable-host-firewall', 'policy-secrets-only-from-secrets-namespace'];
    await withSettings({ ...Object.fromEntries(keys.map((key) => [key, 'true'])), 'policy-secrets-namespace': 'keys' });
    await untilOutcome([TLS], ACCEPTED);
    await expectAll(Object.values(cases.WITH_KEY).flat(), ACCEPTED);
    await expectAll([cases.OF_HOSTS], ACCEPTED, [CLUSTERWIDE]);
    await expectAll(cases.NAMESPACED_LISTENER, ACCEPTED, [NAMESPACED]);

    await withSettings({ 'enable-l7-proxy': 'false', 'enable-icmp-rules': 'false' });
    await untilOutcome(cases.ICMP, 'enable-icmp-rules');
    await expectAll([...cases.WITH_DNS, ...cases.WITH_ENVOY], 'enable-l7-proxy');
    await withSettings();
    await untilOutcome(cases.ICMP, ACCEPTED);
  });

  it('without Envoy, the API also refuses HTTP and TLS rules', async () => {
    await applyAll(refuseHttpRules());
    await untilOutcome(cases.WITH_ENVOY, 'need Envoy');
    await expectAll(cases.WITH_ENVOY, 'need Envoy');
    await expectAll(cases.PLAIN, ACCEPTED, [NAMESPACED]);
  });
});

describe('with flannel', () => {
  const PATH = '/apis/networking.k8s.io/v1/namespaces/default/networkpolicies';
  const RULES = { podSelector: { matchLabels: {} }, ingress: [{ from: [], ports: [{ port: 80 }] }], egress: [] };
  const policy = (name: string, spec: object = RULES): KubeObject => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name, namespace: 'default' },
    spec,
  });
  const REFUSED = 'flannel would ignore';

  beforeAll(async () => {
    await applyObject(kube, policy('older'));
    const { networking } = makeSpec();
    const spec = makeSpec({ overrides: { networking: { ...networking, unenforcedPolicies: 'refuse' } } });
    await applyAll(refusePolicies.objects(spec, { caCertificate: '' }));
    await until('it is in effect', async () =>
      (await outcome('POST', `${PATH}?dryRun=All`, policy('new'))).includes(REFUSED),
    );
  });

  it("the API refuses a change of a policy's rules", async () => {
    for (const spec of [{ ingress: [] }, { podSelector: { matchLabels: { a: 'b' } } }, { policyTypes: ['Egress'] }])
      expect.soft(await outcome('PATCH', `${PATH}/older`, { spec })).toContain(REFUSED);
    await expect(applyObject(kube, policy('older', { podSelector: {} }))).rejects.toThrow(REFUSED);
  });

  it('the same rules can be applied again', async () => {
    await applyObject(kube, policy('older'));
    expect(await outcome('PUT', `${PATH}/older`, policy('older'))).toBe(ACCEPTED);
    expect(await outcome('PATCH', `${PATH}/older`, { spec: RULES })).toBe(ACCEPTED);
  });

  it('a restore creates and overwrites policies', async () => {
    const query = `fieldManager=${RESTORE_MANAGER}`;
    expect(await outcome('POST', `${PATH}?${query}`, policy('restored'))).toBe(ACCEPTED);
    expect(await outcome('PUT', `${PATH}/restored?${query}`, policy('restored', { podSelector: {} }))).toBe(ACCEPTED);
  });

  it('a policy with a finalizer can be labelled and deleted', async () => {
    const patch = (metadata: object) => outcome('PATCH', `${PATH}/older`, { metadata });
    expect(await patch({ labels: { a: 'b' }, finalizers: ['example.com/hold'] })).toBe(ACCEPTED);
    await requestObject(kube, 'delete', policy('older'), { method: 'DELETE' });
    expect(await patch({ finalizers: null })).toBe(ACCEPTED);
    expect(await outcome('GET', `${PATH}/older`)).toContain('404');
  });
});
