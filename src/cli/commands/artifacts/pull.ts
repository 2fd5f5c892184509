import { Option } from 'commander';
import { withRehearsal } from '../../../artifacts/catalog.ts';
import { pullArtifacts } from '../../../artifacts/pull.ts';
import { makeBundle } from '../../bundle/assemble.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleOf } from '../../bundle/options.ts';
import type { Call, CommandDefinition, Result, Session } from '../../command.ts';
import { SELECTION, type SelectionFlags, select, show } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'ArtifactList',
  description:
    "Gets each missing artifact from the first source that has it: a bundle if you name one, then upstream's registries and releases, checked by digest. What cannot be downloaded is built from Go modules. Without names it also gets kube-apiserver's binary, which rehearsals run. An interrupted pull continues where it stopped.",
  examples: [
    ['quorate artifacts pull', 'so that up, restore and rehearsal need no network'],
    ['quorate artifacts pull etcdutl', 'one artifact'],
    ['quorate artifacts pull cilium --replace-packed', "upstream's image, once its registry is reachable"],
    ['quorate artifacts pull --bundle /mnt/usb', 'from a bundle'],
  ],
  takes: ['cluster', 'act'],
  arguments: SELECTION.arguments,
  options: [
    ...SELECTION.options,
    ...BUNDLE_OPTIONS,
    new Option('--replace-packed', "replace locally packed images with upstream's, if a registry is reachable"),
    new Option('--to-bundle <dir>', 'also write the artifacts to a bundle, like quorate artifacts bundle'),
  ],
};

interface Flags extends SelectionFlags, BundleFlags {
  readonly replacePacked?: boolean;
  readonly toBundle?: string;
}

export async function run(session: Session, call: Call<Flags, [string[]]>): Promise<Result> {
  const bundle = bundleOf(call.options);
  const selection = await select(session, call, bundle);
  const { toBundle } = call.options;
  const isWhole = call.args[0].length === 0;
  const cached = await pullArtifacts(
    session.ctx,
    isWhole ? withRehearsal(selection.artifacts, selection.kubernetesVersion) : selection.artifacts,
    {
      ...bundle,
      registries: selection.registries,
      replacesPacked: call.options.replacePacked,
    },
  );
  if (toBundle !== undefined) {
    const { problems } = await makeBundle(session.ctx, toBundle, selection.kubernetesVersion, cached);
    for (const text of problems) session.ctx.emit('warning', { text });
  }
  return show(selection);
}
