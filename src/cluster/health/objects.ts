// Whether the objects that quorate applied still exist, and whether the API admits new pods.

import { memoizeByObject } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { addonsOf, monitoring } from '../../node/addons/catalogue.ts';
import { soleWriters } from '../../node/addons/eviction/sole-writers.ts';
import { addonObjects } from '../../node/addons/index.ts';
import { alertmanagerSecret } from '../../node/addons/monitoring/alertmanager.ts';
import { withRecordedRules } from '../../spec/settings/eviction.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { editNotes } from '../addons/edits/notes.ts';
import { type Condition, NOT_CHECKED, ok, unknown } from '../findings/condition.ts';
import { type Finding, failing } from '../findings/finding.ts';
import { addonKey } from '../kube/addons.ts';
import type { Observation } from '../observed.ts';
import type { ObservedKube } from '../observed-kube.ts';
import { driftOf } from './drift.ts';

/** A cluster of an earlier release is healthy without this policy, so its absence is a risk and no fault. */
const writerKeys = memoizeByObject((spec: ClusterSpec) =>
  addonsOf(spec).includes(soleWriters) ? soleWriters.objects(spec, { caCertificate: '' }).map(addonKey) : [],
);

function unprotectedWriters(spec: ClusterSpec, { kube }: Observation): readonly Finding[] {
  if (!isPresent(kube) || kube.record === undefined || writerKeys(spec).every((key) => key in kube.addons)) return [];
  const title = 'a volume can get a second writer when a node is lost: the admission policy against that is missing';
  return [{ id: 'writers-unprotected', severity: 'risk', title, command: 'quorate up', more: 'docs/guides/fence.md' }];
}

/** Keys of all other objects that a cluster has. Their content does not matter here. */
const wantedKeys = memoizeByObject((spec: ClusterSpec) =>
  [
    ...addonObjects(spec, { caCertificate: '' }).filter((object) => !writerKeys(spec).includes(addonKey(object))),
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
      ...unprotectedWriters(spec, observed),
      ...editNotes(observed),
    ];
  },
  summarize: (spec, { kube }) =>
    isPresent(kube)
      ? ok(`${wantedKeys(spec).length + writerKeys(spec).filter((key) => key in kube.addons).length} objects`)
      : unknown(NOT_CHECKED),
};
