// Which settings of a machine can explain its symptoms, and what undoes them. Pure.

import { onMachine } from '../../cluster/advice/next-step.ts';
import type { Place } from '../../cluster/advice/remedies.ts';
import { secretRanges } from '../../core/secrets/secret-patterns.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { describe, type Group, groupsOf, type Profile, SOURCES, type Symptoms, undoOf } from './compare.ts';
import { type Deviation, isHazard } from './deviation.ts';
import { inTurn } from './trait.ts';

export interface HostCause {
  readonly area: string;
  readonly text: string;
  readonly place: Place;
  /** The error points to it. Otherwise it only fits the kind of symptom. */
  readonly isNamed: boolean;
  /** It is wrong on any machine, whatever the peers have. */
  readonly isFault: boolean;
  readonly strandsPods?: true;
  /** It only lies in the layer that fails. An error that points elsewhere counts for more. */
  readonly isWeak: boolean;
  /** Where there is no fix: what shows the difference on the machine. */
  readonly show?: { readonly argv: readonly string[]; readonly does: string };
  readonly fix?: { readonly argv: readonly string[]; readonly does: string };
}

/** Such a difference seldom leaves a node working. */
const HEAVY = 8;
/** A lighter difference is too often intended to be undone without a look. */
const WORTH_UNDOING = 5;
/** Lighter ones follow from hardware and pods. */
const NOTABLE = 4;

const SHOW: Readonly<Record<string, (name: string) => readonly string[] | undefined>> = {
  firewall: (name) => (/^ip6?tables/.test(name) ? [`${name.split(' ')[0]}-save`] : ['nft', 'list', 'ruleset']),
  routes: (name) => (name.startsWith('policy rule') ? ['ip', 'rule'] : ['ip', 'route', 'show', 'table', 'all']),
  links: () => ['ip', '-details', 'link'],
  'kernel settings': (name) => ['sysctl', '--all', '--pattern', name.replace('*', '.*')],
  files: (name) => (name.startsWith('/') ? ['cat', name] : undefined),
};

/** The most likely first. */
export function hostCauses(own: Profile, peers: readonly Profile[], symptoms: Symptoms): readonly HostCause[] {
  const groups = [...faultsOf(own, peers), ...SOURCES.flatMap((source) => groupsOf(source, own, peers))];
  const causes = groups.flatMap((group) => {
    const named = group.deviations.filter(({ trait }) => trait.signs?.test(symptoms.text));
    const fitting = group.deviations.filter((one) => fits(group, one, symptoms));
    const inLayer = group.deviations.filter((one) => isInFailingLayer(group, one, symptoms));
    const evidence = [named, fitting, inLayer].find((some) => some.length > 0) ?? [];
    const weight = evidence[0]?.trait.weight;
    return weight === undefined
      ? []
      : { weight, cause: causeOf(own, group, evidence, named.length > 0, evidence === inLayer) };
  });
  return causes.sort((a, b) => byStrength(a.cause, b.cause) || b.weight - a.weight).map(({ cause }) => cause);
}

export function byStrength(a: HostCause, b: HostCause): number {
  return Number(b.isNamed) - Number(a.isNamed) || Number(a.isWeak) - Number(b.isWeak);
}

/** Faults that fail every new pod. They show no symptom until a pod is created. */
export function podStoppers(own: Profile, peers: readonly Profile[]): readonly HostCause[] {
  return faultsOf(own, peers)
    .filter(({ deviations }) => deviations[0]?.trait.fault?.stopsPods)
    .map((group) => causeOf(own, group, group.deviations, true));
}

function faultsOf(own: Profile, peers: readonly Profile[]): readonly Group[] {
  return SOURCES.flatMap((source) =>
    [...(own.traits.get(source.area)?.values() ?? [])].flatMap((trait): Group[] => {
      if (trait.fault === undefined) return [];
      const sound = peers.map(({ traits }) => traits.get(source.area)?.get(trait.key)).find((one) => one && !one.fault);
      return [{ source, name: trait.text, deviations: [{ kind: 'extra', trait, expected: sound?.value ?? '' }] }];
    }),
  );
}

function fits({ source }: Group, deviation: Deviation, { isNetwork, isUnresponsive }: Symptoms): boolean {
  const { breaks = source.isNetwork ? 'network' : 'node', weight, fault } = deviation.trait;
  const isOfKind = { anything: true, nothing: false, node: !isNetwork, network: isNetwork || isUnresponsive === true }[
    breaks
  ];
  return isOfKind && (fault !== undefined || isHazard(deviation) || weight >= HEAVY);
}

function isInFailingLayer({ source, name }: Group, { kind, trait }: Deviation, symptoms: Symptoms): boolean {
  if (!symptoms.isNetwork)
    return source.area === 'files' && symptoms.components?.some((one) => name.includes(`/${one}`)) === true;
  // One more rule that accepts packets stops none.
  const isHarmless = kind === 'extra' && /\baccept\b/i.test(trait.text);
  return (trait.breaks ?? (source.isNetwork && 'network')) === 'network' && trait.weight >= NOTABLE && !isHarmless;
}

function causeOf(
  own: Profile,
  group: Group,
  evidence: readonly Deviation[],
  isNamed: boolean,
  isWeak = false,
): HostCause {
  const { source, name, deviations } = group;
  const [{ trait }] = evidence as [Deviation];
  const whole = deviations.find((one) => one.trait.partOf === undefined);
  // Removing the guilty lines is less than removing their table or file.
  const undos = (whole && !evidence.every(undoOf) ? [whole] : evidence).map(undoOf);
  const commands = undos.filter((one) => one !== undefined);
  const argv = commands.length === undos.length ? inTurn(...commands) : undefined;
  const does = trait.undoes ?? 'undoes this difference; if somebody intended it, correct it instead';
  const fix = argv && secretRanges(argv.join(' ')).length === 0 ? argv : undefined;
  const mayUndo = !isWeak || (source.area !== 'files' && trait.weight >= WORTH_UNDOING);
  const show = SHOW[source.area]?.(name);
  const undo = fix ? `; unless it is intended: ${onMachine(own.machine.name, ...fix)}` : '';
  return escapeControlCharacters({
    area: source.area,
    text: trait.fault?.text ?? describe(own.machine.name, name, deviations).text,
    place: trait.place ?? source.place,
    isNamed,
    isFault: trait.fault !== undefined,
    ...(trait.fault?.strandsPods && { strandsPods: true }),
    isWeak,
    ...(fix && mayUndo
      ? { fix: { argv: fix, does } }
      : show && { show: { argv: show, does: `shows this difference from its healthy peers${undo}` } }),
  });
}
