import { describe, expect, it } from 'vitest';
import { hasPolicy, isolatingPolicies } from '../../../../src/cluster/cilium/hubble/isolation.ts';
import { unisolatedPods } from '../../../../src/cluster/cilium/open-pods.ts';
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import { exemptNamespaces } from '../../../../src/node/addons/catalogue.ts';
import { defaultDenyPolicy } from '../../../../src/node/addons/cilium/default-deny.ts';
import { addonObjects } from '../../../../src/node/addons/index.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const denying = (...exemptNamespaces: string[]): ClusterSpec => ({
  ...makeSpec(),
  security: { networkPolicy: { default: 'deny', exemptNamespaces } },
});
const read = (object: object) => isolatingPolicies(object);
const pod = (namespace: string, name: string, hostNetwork = false): V1Pod => ({
  metadata: { namespace, name, labels: { app: name } },
  spec: { hostNetwork, containers: [] },
  status: { phase: 'Running', podIP: '10.244.0.5' },
});

describe('deny by default', () => {
  it('is applied only where cluster.yaml asks for it', () => {
    const names = (spec: ClusterSpec) => addonObjects(spec, { caCertificate: '' }).map(({ metadata }) => metadata.name);
    expect(names(denying())).toContain('quorate-default-deny');
    expect(names(makeSpec())).not.toContain('quorate-default-deny');
  });

  it("covers every namespace but the exempt ones and the cluster's own", () => {
    const policies = read(defaultDenyPolicy(exemptNamespaces(denying('ingress'))));
    const all = ['default', 'shop', 'ingress', 'kube-system', 'quorate-monitoring', 'quorate-drill'];
    expect(all.filter((namespace) => hasPolicy(policies, namespace))).toEqual(['default', 'shop']);
  });

  it('is not mistaken for a policy of nodes', () => {
    const policies = read({ metadata: { name: 'hosts' }, spec: { nodeSelector: {}, ingress: [{}] } });
    expect(hasPolicy(policies, 'shop')).toBe(false);
  });

  it('names the pods that no policy covers, and in which direction', () => {
    const policies = read({
      metadata: { namespace: 'shop', name: 'api' },
      spec: { podSelector: { matchLabels: { app: 'api' } }, policyTypes: ['Ingress'] },
    });
    const pods = [
      ...['api', 'web', 'job'].map((name) => pod('shop', name)),
      pod('shop', 'agent', true),
      pod('ingress', 'a'),
    ];
    expect(unisolatedPods(denying('ingress'), pods, policies)).toEqual([
      { namespace: 'shop', side: 'egress', names: ['api'] },
      { namespace: 'shop', side: 'ingress and egress', names: ['web', 'job'] },
    ]);
  });

  it('names only the pods of a namespace that stops being exempt', () => {
    const before = read(defaultDenyPolicy(exemptNamespaces(denying('ingress'))));
    const open = unisolatedPods(denying(), [pod('shop', 'web'), pod('ingress', 'proxy')], before);
    expect(open.map(({ names }) => names)).toEqual([['proxy']]);
  });
});
