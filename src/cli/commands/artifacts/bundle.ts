import { Argument, Option } from 'commander';
import { checkBundle, openBundle } from '../../../artifacts/bundle/open.ts';
import { readSigningKey } from '../../../artifacts/bundle/signature.ts';
import { withRehearsalPrograms } from '../../../artifacts/catalog.ts';
import { pullArtifacts } from '../../../artifacts/pull.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { bytes, count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { HOST_SYSTEMS } from '../../../machines/packages/debian.ts';
import { type BundleReport, bundleReport, makeBundle } from '../../bundle/assemble.ts';
import { pullCharts } from '../../bundle/charts.ts';
import { bundleKeyOption } from '../../bundle/options.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { listOf, SELECTION_OPTIONS, type SelectionFlags, selectArtifacts } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'Bundle',
  description:
    "Writes one directory with everything for a cluster: binaries, images, the charts of add-ons, OS packages, quorate with Node.js, checksums and an SBOM. Run it next to your cluster.yaml, on a host with network access. An interrupted command continues when you run it again. Packages come from this host's apt sources.",
  examples: [
    ['quorate artifacts bundle /mnt/usb --for debian-12,ubuntu-24.04', 'for hosts with these operating systems'],
    ['quorate artifacts bundle /mnt/usb --kubernetes-version v1.37.3', 'for an upgrade'],
    ['quorate artifacts bundle /mnt/usb --arch amd64,arm64', 'for a mixed cluster'],
    ['quorate artifacts bundle /mnt/usb --sign-key bundle.key', 'signed; see create-key'],
    ['quorate artifacts bundle /mnt/usb --verify', 'read a bundle and compare every checksum'],
    ['quorate up --bundle /mnt/usb', 'build the cluster on the offline hosts'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('<dir>', 'an empty directory, or a bundle to update')],
  options: [
    new Option(
      '--for <systems>',
      `operating systems of the hosts: ${HOST_SYSTEMS.join(', ')} (default: this host's)`,
    ).argParser(listOf('--for', 'operating system', HOST_SYSTEMS)),
    ...SELECTION_OPTIONS.options,
    new Option('--sign-key <file>', 'sign the bundle with this private key'),
    new Option('--verify', 'verify an existing bundle instead of writing one').conflicts(['for', 'signKey']),
    bundleKeyOption(),
  ],
};

interface Flags extends SelectionFlags {
  readonly for?: readonly string[];
  readonly signKey?: string;
  readonly verify?: boolean;
  readonly bundleKey?: string;
}

export async function run(session: Session, { args: [dir], options }: Invocation<Flags, [string]>): Promise<Result> {
  if (options.verify) {
    const bundle = await openBundle(session.ctx, dir, options.bundleKey);
    await checkBundle(session.ctx, bundle);
    return bundleResult({ ...bundleReport(bundle), signedBy: bundle.signedBy, problems: [] }, 'has not changed');
  }
  // Read the key first, to fail before the downloads, which take minutes.
  const key = options.signKey === undefined ? undefined : await readSigningKey(options.signKey);
  const { artifacts, kubernetesVersion, registries } = await selectArtifacts(session, {
    args: [[]],
    options: { ...options, withRunning: true },
  });
  const cached = await pullArtifacts(session.ctx, withRehearsalPrograms(artifacts, kubernetesVersion), { registries });
  const spec = await session.spec({ isOffline: true });
  const charts = await pullCharts(session.ctx, spec);
  const made = await makeBundle(session.ctx, dir, kubernetesVersion, cached, {
    systems: options.for,
    key,
    charts,
    hostPackages: spec.hostPackages,
  });
  return bundleResult(made, 'is complete');
}

function bundleResult(report: BundleReport, verdict: string): Result {
  const isPartial = report.problems.length > 0;
  return {
    data: report,
    text: (theme) => render(report, isPartial ? 'was written, but is incomplete' : verdict, theme),
    ...(isPartial ? { exitCode: FAMILIES.incomplete } : {}),
  };
}

function render(report: BundleReport, verdict: string, { style, glyphs }: Theme): string {
  const { path, files, sizeBytes, systems, hasQuorate, signedBy, problems } = report;
  const size = sizeBytes === undefined ? '' : `, ${bytes(sizeBytes)}`;
  const packages = systems.length === 0 ? 'no packages for hosts' : `packages for ${systems.join(', ')}`;
  return [
    `${problems.length === 0 ? style.green(glyphs.ok) : style.yellow(glyphs.warning)} the bundle ${path} ${verdict}`,
    `  ${count(files, 'file')}${size} for ${report.architectures.join(' and ')}; ${packages}; ${hasQuorate ? 'with' : 'without'} quorate itself`,
    `  ${signedBy === undefined ? 'not signed' : `signed with ${signedBy}`}`,
    ...problems.map((text) => style.yellow(`  ${glyphs.warning} ${text}`)),
    `on the offline host: ${style.bold(`quorate up --bundle ${path}${signedBy === undefined ? '' : ' --bundle-key FILE.pub'}`)}`,
  ].join('\n');
}
