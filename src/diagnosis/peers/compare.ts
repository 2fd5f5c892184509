// The few things in which a machine differs from its healthy peers. Pure.

import { onMachine } from '../../cluster/advice/next-step.ts';
import { masked, secretRanges } from '../../core/secrets/secret-patterns.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type Deviation, deviationOf, isHazard, type Sample } from './deviation.ts';
import { firewall } from './firewall.ts';
import { kernel, mounts, space, sysctls } from './kernel.ts';
import { links, routes } from './network.ts';
import { resolvers } from './resolvers.ts';
import { files, services } from './software.ts';
import { hostOf, parseSections, type Trait, type TraitSource } from './trait.ts';

export const SOURCES: readonly TraitSource[] = [
  firewall,
  routes,
  links,
  space,
  mounts,
  resolvers,
  sysctls,
  files,
  services,
  kernel,
];

export interface Profile {
  readonly machine: Pick<MachineSpec, 'name' | 'role'>;
  readonly facts: MachineFacts;
  /** By area and key. An area that could not be read is absent. */
  readonly traits: ReadonlyMap<string, ReadonlyMap<string, Trait>>;
}

export interface PeerDifference {
  /** firewall, routes, links, free space, mounts, resolvers, kernel settings, files, services or kernel. */
  readonly area: string;
  readonly text: string;
  /** The command that makes the machine like its peers. The difference may be intended, so a person decides. */
  readonly undo?: string;
}

/** `output`: of describe-host.sh. `all`: the facts of every machine. */
export function profileOf(
  spec: ClusterSpec,
  { machine, facts }: Omit<Profile, 'traits'>,
  all: readonly MachineFacts[],
  output: string,
): Profile {
  const sections = parseSections(output);
  const host = hostOf(spec, facts, all, sections);
  const read = SOURCES.filter((source) => source.sections.every((name) => sections.has(name)));
  const byKey = (traits: readonly Trait[]) => new Map(traits.map((trait) => [trait.key, trait]));
  return { machine, facts, traits: new Map(read.map((source) => [source.area, byKey(source.read(host))])) };
}

export function unreadAreas({ traits }: Profile): readonly string[] {
  return SOURCES.map(({ area }) => area).filter((area) => !traits.has(area));
}

/** The areas that the machine, or all of its peers, could not read. */
export function uncomparedAreas(own: Profile, peers: readonly Profile[]): readonly string[] {
  return SOURCES.map(({ area }) => area).filter(
    (area) => !own.traits.has(area) || !peers.some(({ traits }) => traits.has(area)),
  );
}

export interface Symptoms {
  /** What rules and logs say. A path or a setting that they name ranks higher. */
  readonly text: string;
  readonly isNetwork: boolean;
  /** Something does not respond, which the network or the machine may cause. */
  readonly isUnresponsive?: boolean;
  /** The services that fail: containerd, kubelet. */
  readonly components?: readonly string[];
}

/** A single trait, or lines of one file or table. */
export interface Group {
  readonly source: TraitSource;
  readonly name: string;
  /** The heaviest first. */
  readonly deviations: readonly Deviation[];
}

/** The most likely cause first. */
export function differences(own: Profile, peers: readonly Profile[], symptoms: Symptoms): readonly PeerDifference[] {
  const groups = SOURCES.flatMap((source) => groupsOf(source, own, peers));
  return groups.sort((a, b) => rankOf(b, symptoms) - rankOf(a, symptoms)).map((group) => differenceOf(own, group));
}

/** The differences that could cut the machine off, or stop it. */
export function hazards(own: Profile, peers: readonly Profile[]): readonly PeerDifference[] {
  const groups = SOURCES.flatMap((source) => groupsOf(source, own, peers));
  return groups.filter(({ deviations }) => deviations.some(isHazard)).map((group) => differenceOf(own, group));
}

export function groupsOf(source: TraitSource, own: Profile, peers: readonly Profile[]): readonly Group[] {
  const { area } = source;
  if (!own.traits.has(area)) return [];
  const readablePeers = peers.filter(({ traits }) => traits.has(area));
  const keys = new Set([own, ...readablePeers].flatMap(({ traits }) => [...(traits.get(area)?.keys() ?? [])]));
  const found = [...keys].flatMap((key) => {
    const sampleOf = ({ machine, facts, traits }: Profile): Sample => ({
      role: machine.role,
      facts,
      trait: traits.get(area)?.get(key),
    });
    return deviationOf(sampleOf(own), readablePeers.map(sampleOf)) ?? [];
  });
  found.sort((a, b) => b.trait.weight - a.trait.weight);
  const byName = Map.groupBy(found, ({ trait }) => trait.partOf ?? trait.text);
  return [...byName].map(([name, deviations]) => ({ source, name, deviations }));
}

function rankOf({ source, name, deviations }: Group, symptoms: Symptoms): number {
  const isNamed = (name.match(/\/[\w./-]{3,}/g) ?? []).some((path) => symptoms.text.includes(path));
  return (deviations[0]?.trait.weight ?? 0) + (isNamed ? 3 : 0) + (source.isNetwork && symptoms.isNetwork ? 2 : 0);
}

function differenceOf({ machine }: Profile, { source, name, deviations }: Group): PeerDifference {
  return escapeControlCharacters({ area: source.area, ...describe(machine.name, name, deviations) });
}

const SHOWN_LINES = 2;
const LONGEST = 160;
const LABELS = { extra: 'only here', missing: 'missing here' } as const;

export function describe(machine: string, name: string, group: readonly Deviation[]): Omit<PeerDifference, 'area'> {
  const whole = group.find(({ trait }) => trait.partOf === undefined);
  const [first] = group as [Deviation];
  const { kind, trait, expected } = whole ?? first;
  const list = (of: Deviation['kind']) => {
    const lines = group.filter((one) => one !== whole && one.kind === of).map((one) => one.trait.text);
    const all = [...new Set(lines)].filter(Boolean);
    const more = all.length > SHOWN_LINES ? [`${all.length - SHOWN_LINES} more`] : [];
    return [...all.slice(0, SHOWN_LINES).map(shorten), ...more].join('; ');
  };
  const parts = (['extra', 'missing'] as const).flatMap((of) => (list(of) ? `${LABELS[of]}: ${list(of)}` : []));
  const text =
    kind === 'changed'
      ? `${trait.text} is ${shorten(trait.value ?? '')} here, and ${shorten(expected)} on its peers`
      : whole
        ? `${LABELS[kind]}: ${shorten(name)}${list(kind) && ` (${list(kind)})`}`
        : `${name} differs${parts.length > 0 ? `: ${parts.join('; ')}` : ''}`;
  const isComplete = whole !== undefined || group.length === 1;
  const argv = isComplete ? undoOf(whole ?? first) : undefined;
  const undo = argv && onMachine(machine, ...argv);
  return { text, ...(undo && secretRanges(undo).length === 0 && { undo }) };
}

export function undoOf({ kind, trait, expected }: Deviation): readonly string[] | undefined {
  return kind === 'missing' ? trait.restore : trait.undo?.(expected);
}

/** Masks first: half a secret no longer looks like one. */
function shorten(text: string): string {
  const safe = masked(text, secretRanges(text));
  return safe.length > LONGEST ? `${safe.slice(0, LONGEST)}…` : safe;
}
