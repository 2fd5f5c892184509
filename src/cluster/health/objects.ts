// Whether the objects that quorate applied still exist, and whether the API admits new pods.

import { memoizeByObject } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { addonsOf, monitoring } from '../../node/addons/catalogue.ts';
import { addonObjects } from '../../node/addons/index.ts';
import { alertmanagerSecret } from '../../node/addons/monitoring/alertmanager.ts';
import { withRecordedRules } from '../../spec/settings/eviction.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import {
  type Condition,
  clusterProblem,
  expectNoProblems,
  failed,
  NOT_CHECKED,
  ok,
  unchecked,
  unknown,
} from '../findings/condition.ts';
import { addonKey } from '../kube/addons.ts';
import type { Observation } from '../observed.ts';
import type { ObservedKube } from '../observed-kube.ts';

/** Keys of all objects that a cluster has. Their content does not matter here. */
const wantedKeys = memoizeByObject((spec: ClusterSpec) =>
  [
    ...addonObjects(spec, { caCertificate: '' }),
    ...(addonsOf(spec).includes(monitoring) ? [alertmanagerSecret('')] : []),
  ].map(addonKey),
);

/** `DaemonSet kube-system/kube-proxy` for each object that was deleted; none while the cluster is being built. */
export function missingObjects(spec: ClusterSpec, { kube, inspection }: Observation): readonly string[] {
  // An object that has only lost its label is an edit.
  const edited = inspection?.edits?.edits.map(({ key }) => key);
  // The record is written once everything has been applied.
  return isPresent(kube) && (kube.record ?? kube.unreadableRecord) ? absentFrom(kube, spec, edited) : [];
}

export function wrongAddresses({ kube }: Pick<Observation, 'kube'>): readonly string[] {
  return (ifPresent(kube)?.misplaced ?? []).map(
    ({ key, actual, wanted }) => `${key.replace('/', ' ')} has the cluster IP ${actual}, but its clients use ${wanted}`,
  );
}

function absentFrom(kube: ObservedKube, spec: ClusterSpec, except: readonly string[] = []): readonly string[] {
  return wantedKeys(withRecordedRules(spec, kube.record))
    .filter((key) => !(key in kube.addons) && !except.includes(key))
    .map((key) => {
      const [kind, namespace, name] = key.split('/');
      return `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`;
    });
}

/** A deleted DaemonSet, ConfigMap or binding goes unnoticed until it is needed next. */
export const objectsPresent: Condition = {
  id: 'objects',
  title: 'all objects that quorate applied exist',
  part: 'cluster-objects',
  whyNotOurs: () => "the cluster's objects are kubeadm's",
  check: (spec, { kube }) => {
    if (!isPresent(kube)) return unknown(NOT_CHECKED);
    const missing = absentFrom(kube, spec);
    return expectNoProblems(
      [...(missing.length === 0 ? [] : [`missing: ${missing.join(', ')}`]), ...wrongAddresses({ kube })].map(
        clusterProblem,
      ),
      `${wantedKeys(spec).length} objects`,
    );
  },
};

/** Webhooks, policies and quotas can reject the pods that the control plane itself needs. */
export const podsAdmitted: Condition = {
  id: 'admission',
  title: 'the API admits new pods to kube-system',
  check: (_spec, observed) => {
    const { inspection } = observed;
    if (inspection?.refusal === undefined) return unchecked(observed, 'refusal');
    return inspection.refusal === null ? ok('checked with a dry run') : failed(inspection.refusal.reason);
  },
};
