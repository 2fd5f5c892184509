// Which clusters a run builds, and which parts share them.
import type { Context } from '../src/core/context.ts';
import { count } from '../src/core/terminal/format.ts';
import { postgresImages } from '../test/support/upstream/postgres-images.ts';
import { stockKubeadm, tunedKubeadm } from './kubeadm.ts';
import { onMachines } from './machines.ts';
import type { BenchOptions, Part } from './options.ts';
import { measureApplications, withAddons } from './parts/applications.ts';
import { measureBuild } from './parts/build.ts';
import { measureCapacity } from './parts/capacity.ts';
import { measureDaily } from './parts/daily.ts';
import { measureEvictions } from './parts/evictions.ts';
import { measureHeartbeats } from './parts/heartbeats.ts';
import { measureIdle } from './parts/idle.ts';
import { measureOutages } from './parts/outages.ts';
import { measureHosts, measureMachines } from './parts/size.ts';
import { measureUpgrade } from './parts/upgrade.ts';
import { measureUsed } from './parts/used.ts';
import { quorate, quorateOf } from './quorate.ts';
import { type Figures, RIVAL, say } from './report.ts';
import { benchCluster, VERSION } from './spec.ts';
import type { Tool } from './tool.ts';

export type Measured = Partial<Record<Part, Figures>>;

interface Column {
  readonly title: string;
  /** The parts whose tables have this column. */
  readonly parts: readonly Part[];
  /** This run does not measure it, and the page keeps it. */
  readonly isLeftOut?: boolean;
  /** One round of some of its parts. */
  readonly measure: (parts: readonly Part[]) => Promise<Measured>;
}

/** Columns that take turns in each round. */
export interface Series {
  readonly versions: readonly string[];
  readonly cni?: Tool['cni'];
  readonly columns: readonly Column[];
}

const TITLES: Readonly<Record<Tool['name'], string>> = {
  stock: 'stock kubeadm',
  tuned: RIVAL,
  peer: 'peer',
  quorate: 'quorate',
};

export function allSeries(ctx: Context, options: BenchOptions): readonly Series[] {
  const { peer, from, cni } = options;
  const rivals = peer ? [quorateOf('peer', peer)] : [stockKubeadm, tunedKubeadm];
  const tools = [...rivals, quorate];
  const withNetwork = tools.map((tool): Tool => ({ ...tool, cni }));
  const launchers = tools.filter(({ program }) => program);
  const about = ({ name }: Tool) => ({ title: TITLES[name], isLeftOut: !peer && !options.tools.includes(name) });
  const alone = (part: Part, some: readonly Tool[], measure: typeof measureDaily, versions = [VERSION]): Series => ({
    versions,
    columns: some.map((tool) => ({
      ...about(tool),
      parts: [part],
      measure: async () => ({ [part]: shown(await measure(ctx, tool)) }),
    })),
  });
  const sized = (part: Part, noun: string, sizes: readonly number[], measure: typeof measureHosts): Series => ({
    versions: [VERSION],
    columns: sizes.map((n) => ({
      title: count(n, noun),
      parts: [part],
      measure: async () => ({ [part]: shown(await measure(ctx, n)) }),
    })),
  });
  const shared = (tool: Tool): Column => ({
    ...about(tool),
    // Timers play no role in a build.
    parts: tool.name === 'stock' ? ['outages', 'applications'] : ['build', 'idle', 'outages', 'applications'],
    measure: (parts) => onOneCluster(ctx, tool, parts),
  });
  return [
    { versions: [benchCluster({ cni }).spec.kubernetesVersion], cni, columns: withNetwork.map(shared) },
    alone('evictions', tools, measureEvictions),
    alone('heartbeats', launchers, measureHeartbeats),
    alone('daily', launchers, measureDaily),
    { ...alone('upgrade', withNetwork, (...on) => measureUpgrade(...on, from), [from, VERSION]), cni },
    sized('size', 'machine', options.machines, measureMachines),
    sized('ssh', 'host', options.hosts, measureHosts),
    alone(
      'capacity',
      tools.filter(({ name }) => name !== 'stock'),
      measureCapacity,
    ),
    sized('used', 'pod', options.pods, measureUsed),
  ];
}

/** The add-ons come after the outages, so that each part has the same cluster as it has alone. */
async function onOneCluster(ctx: Context, tool: Tool, parts: readonly Part[]): Promise<Measured> {
  const hasApplications = parts.includes('applications');
  if (hasApplications) {
    say('  getting CloudNativePG and PostgreSQL');
    await postgresImages();
  }
  return onMachines(
    ctx,
    benchCluster(tool),
    async (fleet) => ({
      build: shown(await measureBuild(ctx, fleet, tool)),
      ...(parts.includes('idle') && { idle: shown(await measureIdle(ctx)) }),
      ...(parts.includes('outages') && { outages: shown(await measureOutages(ctx, fleet, tool)) }),
      ...(hasApplications && { applications: shown(await measureApplications(ctx, fleet, tool)) }),
    }),
    hasApplications ? withAddons(tool).spec : undefined,
  );
}

/** At once, because a later part may fail. */
function shown(figures: Figures): Figures {
  for (const [row, value] of Object.entries(figures)) say(`  ${row}: ${value.toFixed(2)}`);
  return figures;
}
