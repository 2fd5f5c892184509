import { expect, it } from 'vitest';
import { soleWriters } from '../../../../src/node/addons/eviction/sole-writers.ts';
import { apiServerExtraFlags } from '../../../../src/node/control-plane/kube-apiserver.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const GATE = 'MutatingAdmissionPolicy=true';
const BETA = 'admissionregistration.k8s.io/v1beta1';
const withArgs = (extraArgs: Record<string, string>): Partial<ClusterSpec> => ({ apiServer: { extraArgs } });

it.each<[string, Partial<ClusterSpec>, (string | undefined)[]]>([
  ['v1.36.1', {}, ['admissionregistration.k8s.io/v1', undefined, undefined]],
  ['v1.35.4', {}, [BETA, GATE, `${BETA}=true`]],
  ['v1.36.1', withArgs({ 'emulated-version': '1.35' }), [undefined, undefined, undefined]],
  [
    'v1.34.4',
    withArgs({ 'runtime-config': 'a/v1=true', 'feature-gates': 'A=true' }),
    [BETA, `${GATE},A=true`, `${BETA}=true,a/v1=true`],
  ],
  [
    'v1.35.4',
    { featureGates: { MutatingAdmissionPolicy: false } },
    [undefined, 'MutatingAdmissionPolicy=false', undefined],
  ],
  ['v1.35.4', withArgs({ 'runtime-config': `${BETA}=false` }), [undefined, undefined, `${BETA}=false`]],
])('the API server of %s with %j serves the policy that quorate applies', (kubernetesVersion, more, expected) => {
  const spec = { ...makeSpec(), kubernetesVersion, ...more };
  const flags = apiServerExtraFlags(spec);
  const [policy] = soleWriters.objects(spec, { caCertificate: '' });
  expect([policy?.apiVersion, flags['feature-gates'], flags['runtime-config']]).toEqual(expected);
});
