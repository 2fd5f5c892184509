// spec.security: what pods may do.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { fieldDocs, label } from './field.ts';

const level = () => z.enum(['privileged', 'baseline', 'restricted']);

const podSecurity = z.strictObject({
  enforce: fieldDocs(
    level().default(DEFAULTS.podSecurity.enforce),
    'New pods that violate this level are rejected. privileged: nothing is rejected. baseline: pods cannot take over their ' +
      'machine, for example with privileged containers or hostPath volumes. restricted: pods also cannot run as root.',
    'baseline',
  ),
  warn: fieldDocs(
    level().optional(),
    'Users who create pods or workloads that violate this level get a warning. Default: the level of enforce.',
    'restricted',
  ),
  audit: fieldDocs(
    level().optional(),
    'The audit log marks requests for pods that violate this level. Default: restricted.',
    'restricted',
  ),
  exemptNamespaces: fieldDocs(
    z.array(label()).optional(),
    'Namespaces that are exempt from Pod Security, in addition to kube-system.',
    ['storage'],
  ),
});

const networkPolicy = z.strictObject({
  default: fieldDocs(
    z.enum(['allow', 'deny']),
    'allow: pods that no policy selects can connect to everything. deny: they can only use DNS, also in namespaces ' +
      'that are created later. deny needs Cilium.',
    'deny',
  ),
  exemptNamespaces: fieldDocs(
    z.array(label()).optional(),
    "Namespaces that are exempt from default deny, in addition to kube-system and quorate's own.",
    ['ingress'],
  ),
});

export const security = z.strictObject({
  podSecurity: fieldDocs(
    podSecurity.optional(),
    "Level of Kubernetes' Pod Security Standards, for namespaces without a label of their own. Default: baseline, unless " +
      'apiServer configures or disables the plugin PodSecurity.',
    { enforce: 'baseline' },
  ),
  networkPolicy: fieldDocs(
    networkPolicy.optional(),
    'What happens to connections that no network policy mentions. Default: they are allowed.',
    { default: 'deny' },
  ),
  longLivedTokens: fieldDocs(
    z.boolean().optional(),
    'false: the token of a pod is valid for an hour, and programs have to read its file again, as current client ' +
      'libraries do. true: it stays valid for a year. Default: false.',
    false,
  ),
});
