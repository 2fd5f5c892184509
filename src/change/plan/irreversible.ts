// The one gate for what cannot be taken back: it needs evidence or a typed name, and --yes is neither (ADR 0034).
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';

export interface LostVolume {
  /** The PersistentVolume's name. */
  readonly name: string;
  /** `namespace/name` */
  readonly claim: string;
  readonly machine: string;
}

/** As `-o json` prints it. */
export interface Irreversible {
  /** frees-pods: of a machine that quorate cannot stop. deletes-data: its only copy. strands-data: out of reach. */
  readonly effect: 'frees-pods' | 'deletes-data' | 'strands-data';
  /** What `--confirm` takes: the machine whose pods are freed, a claim, or a database's instance. */
  readonly name: string;
  readonly text: string;
  /** The volume whose data is lost. A claim that is created again has another one. */
  readonly volume?: LostVolume;
  /** A host responds under this name, and the machine that must be off is the one that it replaces. */
  readonly isReplaced?: true;
  /** The trusted fence device that switches the machine off first. Without one, a person must confirm the name. */
  readonly device?: string;
}

export interface Declared extends Irreversible {
  /** With `device`. Throws FENCE_DEVICE_FAILED. */
  readonly switchOff?: (ctx: Context) => Promise<void>;
}

/** What one name confirms. A volume stays the same subject when its claim is deleted. */
function subjectOf({ effect, name, volume }: Irreversible): string {
  return volume === undefined ? `${effect} ${name}` : `${volume.machine} ${volume.name}`;
}

/** The names that a person has to confirm: one for each subject, so two subjects with one name need it twice. */
export function namesToConfirm(effects: readonly Irreversible[]): readonly string[] {
  const asked = effects.filter(({ device }) => device === undefined);
  return [...new Map(asked.map((one) => [subjectOf(one), one.name])).values()];
}

/** Removes each of `spent` once. */
export function withoutNames(names: readonly string[], spent: readonly string[]): readonly string[] {
  return spent.reduce((left, name) => (left.includes(name) ? left.toSpliced(left.indexOf(name), 1) : left), names);
}

/** Spends each name on the first subject that has it. Returns the names by subject. */
function spend(names: readonly string[], effects: readonly Irreversible[]): ReadonlyMap<string, string> {
  const spent = new Map<string, string>();
  let left = names;
  for (const one of effects) {
    if (spent.has(subjectOf(one)) || !left.includes(one.name)) continue;
    spent.set(subjectOf(one), one.name);
    left = withoutNames(left, [one.name]);
  }
  return spent;
}

interface Match {
  /** The effects that still need a name. */
  readonly open: readonly Irreversible[];
  /** The names that no effect has. */
  readonly unused: readonly string[];
}

export function matchNames(names: readonly string[], effects: readonly Irreversible[]): Match {
  const spent = spend(names, effects);
  return {
    open: effects.filter((one) => one.device === undefined && !spent.has(subjectOf(one))),
    unused: names.filter((name) => !effects.some((one) => one.name === name)),
  };
}

export function describeIrreversible({ text, device, name }: Irreversible): string {
  return device === undefined ? text : `${text}; ${device} switches ${name} off first`;
}

/** The command line ends the hint with the whole command: it adds `data.confirm`, and drops `data.unused`. */
export function unconfirmedError(
  { open: effects, unused }: Match,
  confirm: readonly string[] = namesToConfirm(effects),
): QuorateError {
  const machines = namesToConfirm(effects.filter(({ effect }) => effect === 'frees-pods')).map((name) =>
    effects.some((one) => one.name === name && one.isReplaced) ? `the former ${name}` : name,
  );
  const first = [
    ...(machines.length > 0 ? [`make sure that ${machines.join(', ')} ${machines.length > 1 ? 'are' : 'is'} off`] : []),
    ...dataAdvice(effects),
  ];
  const lines = [...effects.map(({ text }) => text), ...describeUnused(effects, unused)].map((text) => `\n  ${text}`);
  const message = `this cannot be taken back, and --yes does not confirm it:${lines.join('')}`;
  return new QuorateError('CONFIRMATION_NEEDED', message, {
    hint: first.join(', and '),
    data: { confirm, ...(unused.length > 0 && { unused }), irreversible: effects.map(withoutAction) },
  });
}

function describeUnused(effects: readonly Irreversible[], unused: readonly string[]): readonly string[] {
  if (unused.length === 0) return [];
  const isMachine = effects.some(({ volume }) => volume !== undefined && unused.includes(volume.machine));
  const why = isMachine ? 'data is given up by claim, not by machine' : 'the plan did not ask for that';
  return [escapeControlCharacters(`--confirm ${unused.join(',')} covers none of this: ${why}`)];
}

function dataAdvice(effects: readonly Irreversible[]): readonly string[] {
  const has = (kind: Irreversible['effect']) => effects.some(({ effect }) => effect === kind);
  if (has('strands-data'))
    return ['remove the cause, and the same command moves the data; or copy what you still need'];
  return has('deletes-data') ? ['copy the data that you still need'] : [];
}

export function withoutAction({ switchOff: _, ...effect }: Declared): Irreversible {
  return effect;
}

/** What one command has been told, and what its fence devices have done. */
export class Evidence {
  /** By subject, the name that has confirmed it. */
  readonly #confirmed = new Map<string, string>();
  /** For effects that no plan can show, such as those behind a restored API. An earlier refusal has listed them. */
  #unspent: readonly string[] = [];
  #disregarded: readonly string[] = [];
  readonly #maySwitch = new Set<string>();
  readonly #off = new Set<string>();

  /** All names that a person has typed, or passed with --confirm. Repeating the call confirms no further subject. */
  confirm(names: readonly string[]): void {
    this.#unspent = withoutNames(names, [...this.#confirmed.values()]);
    this.#disregarded = [];
  }

  /** For the effects of a plan that a person has agreed to. Throws CONFIRMATION_NEEDED. */
  agree(effects: readonly Irreversible[]): void {
    for (const { name, device } of effects) if (device !== undefined) this.#maySwitch.add(name);
    this.#require(effects);
  }

  /** The agreed plan contradicts these names, so they confirm nothing that the run finds later. */
  disregard(names: readonly string[]): void {
    const spent = [...this.#confirmed.values()];
    this.#disregarded = this.#unspent.filter((name) => names.includes(name) && !spent.includes(name));
    this.#unspent = this.#unspent.filter((name) => !names.includes(name));
  }

  /** False if a person has to see the plan again. */
  covers(effects: readonly Irreversible[]): boolean {
    return effects.every((one) => this.#isAgreed(one));
  }

  /** Switches machines off. Throws CONFIRMATION_NEEDED, FENCE_DEVICE_FAILED. */
  async obtain(ctx: Context, effects: readonly Declared[]): Promise<void> {
    this.#require(effects);
    for (const effect of effects) {
      const { name, switchOff } = effect;
      if (switchOff === undefined || !this.#maySwitch.has(name) || this.#off.has(name)) continue;
      try {
        await switchOff(ctx);
        this.#off.add(name);
      } catch (error) {
        if (!this.#isConfirmed(effect) || !hasCode(error, 'FENCE_DEVICE_FAILED')) throw error;
      }
    }
  }

  #isConfirmed(effect: Irreversible): boolean {
    return this.#confirmed.has(subjectOf(effect));
  }

  #isAgreed(one: Irreversible): boolean {
    const { effect, name, device } = one;
    if (this.#isConfirmed(one)) return true;
    return effect === 'frees-pods' && (this.#off.has(name) || (device !== undefined && this.#maySwitch.has(name)));
  }

  #require(effects: readonly Irreversible[]): void {
    const unconfirmed = effects.filter((one) => !this.#isConfirmed(one));
    const spent = spend(this.#unspent, unconfirmed);
    for (const [subject, name] of spent) this.#confirmed.set(subject, name);
    this.#unspent = withoutNames(this.#unspent, [...spent.values()]);
    // A device that the plan did not show is not used.
    const open = effects.filter((one) => !this.#isAgreed(one)).map(({ device: _, ...effect }) => effect);
    if (open.length > 0) throw unconfirmedError({ open, unused: this.#disregarded });
  }
}
