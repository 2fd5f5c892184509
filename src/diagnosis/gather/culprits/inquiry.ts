// What is known when the object that a message blames is looked at.

import type { KubeClient } from '../../../cluster/kube/client.ts';
import { unlessMissing } from '../../../cluster/kube/client.ts';
import { requestObject } from '../../../cluster/kube/objects.ts';
import type { Observation } from '../../../cluster/observed.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Blame } from '../../reports/blame.ts';
import type { Claim, Culprit } from '../../reports/types.ts';
import type { SubjectState } from '../subjects.ts';

export interface Inquiry {
  readonly kube: KubeClient;
  readonly spec: ClusterSpec;
  readonly observed: Observation;
  readonly claim: Claim;
  readonly subject: SubjectState;
}

export type Found = Promise<Culprit | undefined>;
export type BlameOf<Kind> = Blame & { readonly kind: Kind };

export const readNamed = (kube: KubeClient, apiVersion: string, kind: string, name: string, namespace?: string) =>
  unlessMissing(requestObject(kube, 'read', { apiVersion, kind, metadata: { name, namespace } }));
