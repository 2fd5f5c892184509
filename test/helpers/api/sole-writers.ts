// Which pods wait for a fence. The admission policy and its counterpart for running pods must agree on every case.
import type { V1Pod, V1PodSpec, V1Toleration } from '../../../src/cluster/kube/api-types.ts';

export const UNREACHABLE = 'node.kubernetes.io/unreachable';
export const NOT_READY = 'node.kubernetes.io/not-ready';

export const CLAIMS: Readonly<Record<string, readonly string[]>> = {
  once: ['ReadWriteOnce'],
  'once-pod': ['ReadWriteOncePod'],
  'once-or-readers': ['ReadWriteOnce', 'ReadOnlyMany'],
  'once-or-many': ['ReadWriteOnce', 'ReadWriteMany'],
  labelled: ['ReadWriteOnce'],
  many: ['ReadWriteMany'],
  'many-too': ['ReadWriteMany'],
  readers: ['ReadOnlyMany'],
};

export interface WriterCase {
  readonly title: string;
  readonly pod: Omit<V1Pod, 'spec'> & { readonly spec: V1PodSpec };
  /** The taints that it must tolerate without a limit. */
  readonly endures: readonly string[];
}

const BOTH = [UNREACHABLE, NOT_READY];
const claim = (claimName: string, more: object = {}): object => ({ persistentVolumeClaim: { claimName, ...more } });
const image = { name: 'app', image: 'app' };

export function mounting(sources: readonly object[], mount: object = {}): V1PodSpec {
  const volumes = sources.map((source, index) => ({ name: `v${index}`, ...source }));
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}`, ...mount }));
  return { volumes, containers: [{ ...image, volumeMounts }] };
}

export const writing = (...names: readonly string[]): V1PodSpec => mounting(names.map((name) => claim(name)));
const tolerating = (toleration: V1Toleration): V1PodSpec => ({ ...writing('once'), tolerations: [toleration] });
const bounded = (key: string, tolerationSeconds?: number): V1Toleration => ({
  key,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds,
});
const ownedBy = (kind: string): V1Pod['metadata'] => ({
  ownerReferences: [{ apiVersion: 'apps/v1', kind, name: 'owner', uid: 'owner', controller: true }],
});
const row = (title: string, spec: V1PodSpec, endures: readonly string[], metadata?: V1Pod['metadata']): WriterCase => ({
  title,
  pod: { metadata, spec },
  endures,
});

const ISCSI = { targetPortal: 'storage:3260', iqn: 'iqn.2001-04.com.example:disk', lun: 0 };
const TEMPLATE = { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } } };

export const WRITER_CASES: readonly WriterCase[] = [
  row('ReadWriteOnce', writing('once'), BOTH, ownedBy('ReplicaSet')),
  row('a Job', writing('once'), BOTH, ownedBy('Job')),
  row('ReadWriteOncePod', writing('once-pod'), BOTH),
  row('ReadWriteOnce and ReadOnlyMany', writing('once-or-readers'), BOTH),
  row('a claim that does not exist yet', writing('later'), BOTH),
  row('shared claims and a ReadWriteOnce one', writing('many', 'once', 'many-too'), BOTH),
  row('a shared claim and a missing one', writing('many', 'later'), BOTH),
  row('a claim with a copied label', writing('labelled'), BOTH),
  row('an inline iSCSI disk', mounting([{ iscsi: ISCSI }, claim('many')]), BOTH),
  row(
    'an init container',
    { ...writing('once'), initContainers: writing('once').containers, containers: [{ ...image, name: 'main' }] },
    BOTH,
  ),
  row(
    'a block device',
    { ...writing('once'), containers: [{ ...image, volumeDevices: [{ name: 'v0', devicePath: '/dev/v0' }] }] },
    BOTH,
  ),
  row('a toleration of another taint', tolerating({ key: 'gpu', operator: 'Exists' }), BOTH),
  row("upstream's default toleration", tolerating(bounded(UNREACHABLE, 300)), BOTH),
  row('its own seconds for unreachable', tolerating(bounded(UNREACHABLE, 60)), [NOT_READY]),
  row('its own seconds for not-ready', tolerating(bounded(NOT_READY, 60)), [UNREACHABLE]),
  row('its own toleration without a limit', { ...writing('many'), tolerations: [bounded(UNREACHABLE)] }, [UNREACHABLE]),
  row('a StatefulSet', writing('once'), [], ownedBy('StatefulSet')),
  row('no volume', mounting([]), []),
  row('ReadWriteMany', writing('many'), []),
  row('ReadWriteOnce and ReadWriteMany', writing('once-or-many'), []),
  row('ReadOnlyMany', writing('readers'), []),
  row('several shared claims', writing('many', 'readers', 'many-too'), [], { annotations: { own: 'yes' } }),
  row('a read-only mount', mounting([claim('once')], { readOnly: true }), []),
  row('a read-only claim', mounting([claim('once', { readOnly: true }), claim('many')]), []),
  row('a claim that is not mounted', { ...writing('once'), containers: [image] }, []),
  row('a read-only iSCSI disk', mounting([{ iscsi: { ...ISCSI, readOnly: true } }]), []),
  row('inline NFS', mounting([{ nfs: { server: 'storage', path: '/' } }]), []),
  row('a generic ephemeral volume', mounting([{ ephemeral: { volumeClaimTemplate: TEMPLATE } }]), []),
];

/** The taint eviction controller uses the first toleration that matches. */
export function enduredBy({ spec }: V1Pod): readonly string[] {
  return BOTH.filter((key) => {
    const first = spec?.tolerations?.find((one) => one.key === key);
    return first !== undefined && first.tolerationSeconds === undefined;
  });
}
