// The add-ons that have versions of their own. CoreDNS and kube-proxy follow the Kubernetes release.
import { cilium, clustermesh } from './cilium.ts';
import { flannel } from './flannel.ts';
import { gateway } from './gateway.ts';
import { localPath } from './local-path.ts';
import { metallb } from './metallb.ts';
import { metricsServer } from './metrics-server.ts';
import { monitoring } from './monitoring.ts';
import type { AddonRecord } from './record.ts';

export const ADDON_RECORDS = {
  flannel,
  cilium,
  clustermesh,
  'metrics-server': metricsServer,
  monitoring,
  metallb,
  'local-path': localPath,
  gateway,
} as const;

export type AddonName = keyof typeof ADDON_RECORDS;

export const ADDON_LIST: readonly AddonRecord[] = Object.values(ADDON_RECORDS);

type Table = 'versions' | 'modules' | 'images' | 'manifests';
/** The keys of one table in any record, so that a wrong name does not compile. */
type NameIn<T extends Table, R = (typeof ADDON_RECORDS)[AddonName]> =
  R extends Record<T, infer Rows> ? keyof Rows : never;
type Merged<T extends Table> = Readonly<Record<NameIn<T>, NonNullable<AddonRecord[T]>[string]>>;

function merged<T extends Table>(table: T): Merged<T> {
  return Object.assign({}, ...ADDON_LIST.map((record) => record[table]));
}

export const ADDON_VERSIONS: Merged<'versions'> = merged('versions');
export const ADDON_MODULES: Merged<'modules'> = merged('modules');
export const ADDON_IMAGES: Merged<'images'> = merged('images');
export const ADDON_MANIFESTS: Merged<'manifests'> = merged('manifests');

export type ManifestName = keyof typeof ADDON_MANIFESTS;
