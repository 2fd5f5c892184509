// Whether the objects that quorate applied still exist, and whether the API admits new pods.

import { memoizeByObject } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { addonsOf, monitoring } from '../../node/addons/catalogue.ts';
import { addonObjects } from '../../node/addons/index.ts';
import { alertmanagerSecret } from '../../node/addons/monitoring/alertmanager.ts';
import { withRecordedRules } from '../../spec/settings/eviction.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { editNotes } from '../addons/edits/notes.ts';
import { type Condition, NOT_CHECKED, ok, unknown } from '../findings/condition.ts';
import { failing } from '../findings/finding.ts';
import { addonKey } from '../kube/addons.ts';
import type { Observation } from '../observed.ts';
import type { ObservedKube } from '../observed-kube.ts';
import { driftOf } from './drift.ts';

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
  find: (spec, observed) => {
    const { kube } = observed;
    const missing = isPresent(kube) ? absentFrom(kube, spec) : [];
    const failures = [...(missing.length === 0 ? [] : [`missing: ${missing.join(', ')}`]), ...wrongAddresses(observed)];
    const about = { place: 'missing-objects', breaks: 'objects' } as const;
    return [
      ...failures.map((title) => failing('objects', title)),
      ...driftOf(spec, observed, [
        {
          ...about,
          title: 'objects of the cluster are missing',
          found: missingObjects(spec, observed),
          does: 'applies them; they were deleted, or are new in cluster.yaml or in this release',
        },
        {
          ...about,
          title: 'Services are at wrong addresses',
          found: wrongAddresses(observed),
          does: 'creates them again',
        },
      ]),
      ...editNotes(observed),
    ];
  },
  summarize: (spec, { kube }) => (isPresent(kube) ? ok(`${wantedKeys(spec).length} objects`) : unknown(NOT_CHECKED)),
};
