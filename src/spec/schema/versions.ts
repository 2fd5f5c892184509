// spec.versions
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { recommendedContainerd } from '../versions/release-components.ts';
import { fieldDocs, patternString } from './field.ts';

const release = () =>
  patternString(/^v?(0|[1-9][0-9]*)(\.(0|[1-9][0-9]*)){2}$/, 'is not a release (vMAJOR.MINOR.PATCH)').optional();

export const versions = fieldDocs(
  z
    .strictObject({
      runc: fieldDocs(release(), `A change drains the nodes in turn. Default: ${DEFAULTS.runc}.`, DEFAULTS.runc),
      containerd: fieldDocs(
        release(),
        `A change drains the nodes in turn. Default: ${recommendedContainerd('v1.36.0')} for a new cluster of Kubernetes v1.36; a running cluster keeps its value.`,
        'v2.4.3',
      ),
      etcd: fieldDocs(release(), 'A change restarts the members in turn.', 'v3.7.5'),
    })
    .optional(),
  'Newer patch releases than those that come with kubernetesVersion. Each is a minimum: an upgrade that brings a ' +
    'later release overtakes it. See docs/guides/upgrade-kubernetes.md.',
  { runc: 'v1.5.4' },
  {
    adopted: {
      instead: 'etcd follows kubeadm; for the runtime: quorate machine reboot --upgrade-packages --runtime patch',
    },
    rke2: { instead: 'a release of RKE2 that has them' },
  },
);
