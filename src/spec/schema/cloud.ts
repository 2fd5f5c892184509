// spec.cloud, and the ID that machines have in their cloud.
import * as z from 'zod';
import { fieldDocs, patternString } from './field.ts';

/** aws:///eu-central-1a/i-0123456789abcdef0, hcloud://123 */
const PROVIDER_ID = /^[a-z][a-z0-9+.-]*:\/\/\S+$/;

export const providerID = fieldDocs(
  patternString(PROVIDER_ID, 'is not a provider ID (PROVIDER://ID)').optional(),
  "The cloud's ID of the machine. Becomes spec.providerID of its node, which never changes. `quorate import terraform` " +
    'writes it.',
  'aws:///eu-central-1a/i-0123456789abcdef0',
  { adopted: { instead: 'your cloud controller sets it' }, rke2: { instead: 'provider-id in kubelet-arg' } },
);

export const cloud = z.strictObject({
  provider: fieldDocs(
    z.enum(['aws', 'external']),
    "aws: runs upstream's AWS cloud controller manager, which creates load balancers for Services. external: kubelets " +
      'expect the cloud controller manager of another cloud, which you install. New nodes run only essential pods until that controller ' +
      'has initialized them.',
    'aws',
  ),
  volumes: fieldDocs(
    z.boolean().optional(),
    'With provider aws: runs the EBS CSI driver, and adds the default storage class `ebs` for encrypted gp3 volumes. ' +
      'Default: true.',
    false,
  ),
});
