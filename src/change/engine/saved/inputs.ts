// What a plan is made from on the operator's host: cluster.yaml, and the files that it names.
import { parse } from 'yaml';
import { bgpPasswordPath, readBgpPassword } from '../../../cluster/addons/metallb/password.ts';
import type { Observation, OperatorFile } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { writeYaml } from '../../../core/formats/yaml.ts';
import { memoizeByObject } from '../../../core/per-object.ts';
import { clusterFileText } from '../../../spec/export.ts';
import type { ClusterSpec } from '../../../spec/types.ts';

/** Undefined for a file that this host cannot read. Values can be secret. */
export type Input = readonly [name: string, value: string | undefined];

/** They are the same on every host that has the same files, wherever it keeps them. */
export async function inputsOf(ctx: Context, spec: ClusterSpec, observed: Observation): Promise<readonly Input[]> {
  const path = bgpPasswordPath(spec);
  const password = path && (await readBgpPassword(ctx, path).catch(() => undefined));
  return [
    ...fieldsOf(spec),
    ...namedFiles(spec, observed),
    ...fileIf(path, 'spec.services.bgp.passwordFile', password),
  ];
}

/** With their defaults, and without comments, layout or order. */
const fieldsOf = memoizeByObject((spec: ClusterSpec): readonly Input[] => {
  const { machines, ...fields } = parse(clusterFileText(spec), { logLevel: 'error' }).spec;
  // Exported copies of cluster.yaml omit the fence devices.
  const all = { ...fields, fencing: spec.fencing, powerOffCommand: spec.powerOffCommand };
  const values = [
    ...Object.entries(all).map(([name, value]) => [`spec.${name}`, value] as const),
    ...(machines as readonly { name: string }[]).map((one) => [`machine ${one.name}`, one] as const),
  ];
  return values.flatMap(([name, value]): Input[] =>
    value === undefined ? [] : [[`cluster.yaml: ${name}`, writeYaml(value, { sortKeys: true })]],
  );
});

function fileIf(isNamed: unknown, field: string, value: string | undefined): readonly Input[] {
  return isNamed ? [[`the content of ${field}`, value]] : [];
}

function namedFiles(spec: ClusterSpec, observed: Observation): readonly Input[] {
  const { backupCredentials, backupCa, registryAccess, alertmanagerConfig, meshCaFile, namedCas = {} } = observed;
  const sha256 = (file?: OperatorFile | { problem: string }) => (file && 'sha256' in file ? file.sha256 : undefined);
  const access = registryAccess && 'credentials' in registryAccess ? registryAccess : undefined;
  const sorted = (map?: ReadonlyMap<string, string>) => map && JSON.stringify([...map].sort());
  const { credentialsFile, caFiles = {} } = spec.registries ?? {};
  return [
    ...fileIf(backupCredentials, 'spec.etcd.snapshots.s3.credentialsFile', sha256(backupCredentials)),
    ...fileIf(backupCa, 'spec.etcd.snapshots.s3.caFile', sha256(backupCa)),
    ...fileIf(credentialsFile, 'spec.registries.credentialsFile', sorted(access?.credentials)),
    ...fileIf(Object.keys(caFiles).length, 'spec.registries.caFiles', sorted(access?.caBundles)),
    ...fileIf(spec.monitoring.alertmanagerConfig, 'spec.monitoring.alertmanagerConfig', alertmanagerConfig?.sha256),
    ...fileIf(meshCaFile, 'spec.networking.cilium.mesh.caFile', meshCaFile?.certificate),
    ...fileIf(spec.pki, 'spec.pki', Object.keys(namedCas).length > 0 ? JSON.stringify(namedCas) : undefined),
    ...(spec.hostFiles ?? []).flatMap(({ path }, index) =>
      fileIf(true, `spec.hostFiles[${index}] (${path})`, sha256(observed.hostFiles?.get(index))),
    ),
    ...[...(observed.chartFiles ?? [])].flatMap(([name, files]) =>
      fileIf(true, `add-on ${name}`, 'digest' in files ? files.digest : undefined),
    ),
  ];
}
