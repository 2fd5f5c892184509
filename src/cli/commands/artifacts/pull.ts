import { Option } from 'commander';
import { withRehearsalPrograms } from '../../../artifacts/catalog.ts';
import { pullArtifacts } from '../../../artifacts/pull.ts';
import { pullCharts } from '../../bundle/charts.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleFromFlags } from '../../bundle/options.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { SELECTION_OPTIONS, type SelectionFlags, selectArtifacts, showArtifacts } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'ArtifactList',
  description:
    "Gets each missing artifact from the first source that has it: a bundle if you name one, then upstream's registries and releases, checked by digest. What cannot be downloaded is built from Go modules. Without names it also gets kube-apiserver's binary, which rehearsals run, and the charts of add-ons. An interrupted pull continues where it stopped.",
  examples: [
    ['quorate artifacts pull', 'so that up, restore and rehearsal need no network'],
    ['quorate artifacts pull etcdutl', 'one artifact'],
    ['quorate artifacts pull --arch arm64', 'for arm64 machines'],
    ['quorate artifacts pull cilium --replace-packed', "upstream's image, once its registry is reachable"],
    ['quorate artifacts pull --bundle /mnt/usb', 'from a bundle'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: SELECTION_OPTIONS.arguments,
  options: [
    ...SELECTION_OPTIONS.options,
    ...BUNDLE_OPTIONS,
    new Option('--replace-packed', "replace locally packed images with upstream's, if a registry is reachable"),
  ],
};

interface Flags extends SelectionFlags, BundleFlags {
  readonly replacePacked?: boolean;
}

export async function run(session: Session, call: Invocation<Flags, [string[]]>): Promise<Result> {
  const bundle = bundleFromFlags(call.options);
  const selection = await selectArtifacts(session, call, bundle);
  const isWhole = call.args[0].length === 0;
  await pullArtifacts(
    session.ctx,
    isWhole ? withRehearsalPrograms(selection.artifacts, selection.kubernetesVersion) : selection.artifacts,
    {
      ...bundle,
      registries: selection.registries,
      replacesPacked: call.options.replacePacked,
    },
  );
  if (isWhole) await pullCharts(session.ctx, await session.spec({ isOffline: true }), bundle);
  return showArtifacts(selection);
}
