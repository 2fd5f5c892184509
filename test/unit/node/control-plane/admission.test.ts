// What API servers check before they accept an object.
import { describe, expect, it } from 'vitest';
import { admissionConfig, configuredPlugins } from '../../../../src/node/control-plane/api-server-config.ts';
import { apiServerExtraFlags } from '../../../../src/node/control-plane/kube-apiserver.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const namesIn = (overrides: Partial<ClusterSpec>) => configuredPlugins(makeSpec({ overrides })).map(({ name }) => name);
const enabled = (overrides: Partial<ClusterSpec>) =>
  apiServerExtraFlags(makeSpec({ overrides }))['enable-admission-plugins'];
const podSecurity = { enforce: 'baseline' } as const;

describe('admission', () => {
  it('limits events, and leaves pods alone unless cluster.yaml says otherwise', () => {
    expect(enabled({})).toBe('NodeRestriction,EventRateLimit');
    expect(enabled({ security: { podSecurity } })).toBe('NodeRestriction,EventRateLimit,PodSecurity');
  });

  it('gives pods a level, and never limits kube-system', () => {
    const security = { podSecurity: { ...podSecurity, exemptNamespaces: ['storage', 'kube-system'] } };
    expect(admissionConfig(makeSpec({ overrides: { security } }))).toMatchObject({
      plugins: [
        { name: 'EventRateLimit', configuration: { kind: 'Configuration', limits: [{ type: 'Namespace' }] } },
        {
          name: 'PodSecurity',
          configuration: {
            apiVersion: 'pod-security.admission.config.k8s.io/v1',
            kind: 'PodSecurityConfiguration',
            defaults: { enforce: 'baseline', warn: 'baseline', audit: 'restricted' },
            exemptions: { namespaces: ['kube-system', 'storage'] },
          },
        },
      ],
    });
  });

  it('takes the configuration of cluster.yaml instead of its own', () => {
    const limits = { name: 'EventRateLimit', configuration: { limits: [{ type: 'Server', qps: 9, burst: 9 }] } };
    const apiServer = { admission: { plugins: [limits] } };
    expect(configuredPlugins(makeSpec({ overrides: { apiServer } }))).toEqual([limits]);
    expect(namesIn({ apiServer, security: { podSecurity } })).toEqual(['PodSecurity', 'EventRateLimit']);
  });

  it('enables no plugin that cluster.yaml disables, which the API server refuses', () => {
    const apiServer = { extraArgs: { 'disable-admission-plugins': ['EventRateLimit', 'PodSecurity'] } };
    expect(enabled({ apiServer, security: { podSecurity } })).toBe('NodeRestriction');
  });
});
