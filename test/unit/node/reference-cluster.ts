// The one cluster whose golden files are complete. The golden files of other clusters hold their differences from it.
import { addonGroups, type Stages } from '../../../src/node/addons/index.ts';
import type { RenderedFile } from '../../../src/node/file.ts';
import { type KubeObject, toYaml } from '../../../src/node/object.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { differences, type Sections } from '../../helpers/manual/differences.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { asText, everyFile, machineOf, makeFacts } from './helpers.ts';

export const REFERENCE: ClusterSpec = makeSpec({ driver: 'ssh' });
export const CA = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';

/**
 * How the files of a machine differ from those of the reference's worker if it is `w1`, or else its control plane.
 * `shown`: more files to compare with, which another golden file has.
 */
export function fileDifferences(
  name: string,
  files: readonly RenderedFile[],
  shown: readonly RenderedFile[] = [],
): string {
  const byPath = (list: readonly RenderedFile[]): Sections =>
    new Map(list.map((file) => [file.path, asText([file]).replace(`=== ${file.path} `, 'mode ')]));
  const reference = everyFile(REFERENCE, machineOf(REFERENCE, name === 'w1' ? name : 'cp1'), makeFacts());
  return differences(byPath([...shown, ...reference]), byPath(files));
}

/** The add-ons in the order of the golden files. */
export function goldenGroups(spec: ClusterSpec): Readonly<Record<string, Stages>> {
  const { access = [], ...others } = addonGroups(spec, { caCertificate: CA });
  return { access, ...others };
}

/** How the add-ons of a cluster differ from those of the reference. */
export function objectDifferences(spec: ClusterSpec): string {
  const nameOf = ({ kind, metadata }: KubeObject) =>
    [kind, metadata.namespace, metadata.name].filter(Boolean).join(' ');
  const byName = (of: ClusterSpec): Sections =>
    new Map(
      Object.values(goldenGroups(of))
        .flat(2)
        .map((object) => [nameOf(object), toYaml(object)]),
    );
  return differences(byName(REFERENCE), byName(spec));
}
