// Whether one trait of a machine deviates from what its peers agree on. Pure.
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Trait } from './trait.ts';

/** One trait on one machine. */
export interface Sample {
  readonly role: MachineSpec['role'];
  readonly facts: MachineFacts;
  /** Undefined if the machine lacks it. */
  readonly trait: Trait | undefined;
}

export interface Deviation {
  readonly kind: 'extra' | 'missing' | 'changed';
  /** The machine's own, unless it is missing. */
  readonly trait: Trait;
  /** The peers' value of a setting. */
  readonly expected: string;
}

export function deviationOf(own: Sample, allPeers: readonly Sample[]): Deviation | undefined {
  const trait = own.trait ?? allPeers.find((peer) => peer.trait !== undefined)?.trait;
  if (trait === undefined || trait.isIntended) return undefined;
  const isSetting = trait.value !== undefined;
  if (isSetting && own.trait === undefined) return undefined;
  const peers = isSetting ? allPeers.filter((peer) => peer.trait !== undefined) : allPeers;
  const sameRole = peers.filter(({ role }) => role === own.role);
  const reference = sameRole[0] ?? referenceOfOtherRoles(trait, peers);
  // One peer alone proves little, so the other roles count too.
  const decidingPeers = sameRole.length > 1 ? sameRole : peers;
  const worksOnAPeer = decidingPeers.some((peer) => agree(peer, own));
  if (reference === undefined || worksOnAPeer || variesWithinARole(decidingPeers)) return undefined;
  const kind = isSetting ? 'changed' : own.trait ? 'extra' : 'missing';
  if (trait.only !== undefined && trait.only !== kind) return undefined;
  return { kind, trait, expected: reference.trait?.value ?? '' };
}

/** True if it could cut the machine off, or stop it. */
export function isHazard({ kind, trait, expected }: Deviation): boolean {
  return trait.hazardIf === 'lower' ? Number(trait.value) < Number(expected) : trait.hazardIf === kind;
}

/** Other roles set the norm only if they all agree, and the trait does not follow from the role. */
function referenceOfOtherRoles(trait: Trait, [first, ...others]: readonly Sample[]): Sample | undefined {
  if (first === undefined || trait.follows === 'role') return undefined;
  return others.every((peer) => agree(peer, first)) ? first : undefined;
}

function variesWithinARole(peers: readonly Sample[]): boolean {
  return peers.some((a) => peers.some((b) => a.role === b.role && !agree(a, b)));
}

function agree(a: Sample, b: Sample): boolean {
  if (a.trait === undefined || b.trait === undefined) return a.trait === b.trait;
  return a.trait.value === b.trait.value || (a.trait.follows === 'size' && isInProportion(a, b));
}

/** A limit that follows from a machine's size counts only if it is far from what that size explains. */
function isInProportion(a: Sample, b: Sample): boolean {
  const ratio = (x: number, y: number) => Math.max(x, y, 1) / Math.max(Math.min(x, y), 1);
  const sizeRatio = Math.max(ratio(a.facts.cpus, b.facts.cpus), ratio(a.facts.memoryBytes, b.facts.memoryBytes));
  const limitOf = ({ trait }: Sample) => Number(trait?.value?.split(' ').at(-1));
  return ratio(limitOf(a), limitOf(b)) <= 4 * sizeRatio;
}
