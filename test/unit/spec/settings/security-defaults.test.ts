import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { growthYaml } from '../../../../bench/growth/spec.ts';
import { benchCluster } from '../../../../bench/spec.ts';
import { renderClusterYaml } from '../../../../src/spec/init.ts';
import { SECURITY_DEFAULTS, SECURITY_DEFAULTS_YAML } from '../../../../src/spec/settings/security-defaults.ts';

test('the text and the data are the same settings', () => {
  expect(parse(`spec:\n${SECURITY_DEFAULTS_YAML}`)).toEqual({ spec: SECURITY_DEFAULTS });
});

test.each([
  ['init', renderClusterYaml()],
  ['init --single', renderClusterYaml({ single: true })],
  ['init for SSH', renderClusterYaml({ driver: 'ssh' })],
  ['the benchmark of failover', benchCluster().yaml],
  ['the benchmark of growth', growthYaml(5)],
])('%s writes them', (_, text) => {
  expect(parse(text).spec).toMatchObject(SECURITY_DEFAULTS);
});
