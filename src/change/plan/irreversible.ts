// The one gate for what cannot be taken back: it needs evidence or a typed name, and --yes is neither (ADR 0034).
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';

/** As `-o json` prints it. */
export interface Irreversible {
  /** frees-pods: of a machine that quorate cannot stop. deletes-data: its only copy. strands-data: out of reach. */
  readonly effect: 'frees-pods' | 'deletes-data' | 'strands-data';
  /** What `--confirm` takes: a machine, or a database's instance. */
  readonly name: string;
  readonly text: string;
  /** A host responds under this name, and the machine that must be off is the one that it replaces. */
  readonly isReplaced?: true;
  /** The trusted fence device that switches the machine off first. Without one, a person must confirm the name. */
  readonly device?: string;
}

export interface Declared extends Irreversible {
  /** With `device`. Throws FENCE_DEVICE_FAILED. */
  readonly switchOff?: (ctx: Context) => Promise<void>;
}

/** The names that a person has to confirm. */
export function namesToConfirm(effects: readonly Irreversible[]): readonly string[] {
  return [...new Set(effects.flatMap(({ name, device }) => (device === undefined ? name : [])))];
}

export function describeIrreversible({ text, device, name }: Irreversible): string {
  return device === undefined ? text : `${text}; ${device} switches ${name} off first`;
}

/** The command line ends the hint with the whole command, from `data.confirm`. */
export function unconfirmedError(
  effects: readonly Irreversible[],
  confirm: readonly string[] = namesToConfirm(effects),
): QuorateError {
  const machines = namesToConfirm(effects.filter(({ effect }) => effect === 'frees-pods')).map((name) =>
    effects.some((one) => one.name === name && one.isReplaced) ? `the former ${name}` : name,
  );
  const first = [
    ...(machines.length > 0 ? [`make sure that ${machines.join(', ')} ${machines.length > 1 ? 'are' : 'is'} off`] : []),
    ...dataAdvice(effects),
  ];
  const lines = effects.map(({ text }) => `\n  ${text}`).join('');
  return new QuorateError('CONFIRMATION_NEEDED', `this cannot be taken back, and --yes is no evidence:${lines}`, {
    hint: first.join(', and '),
    data: { confirm, irreversible: effects.map(withoutAction) },
  });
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
  readonly #confirmed = new Set<string>();
  readonly #maySwitch = new Set<string>();
  readonly #off = new Set<string>();

  /** A person has typed these names, or passed them with --confirm. */
  confirm(names: readonly string[]): void {
    for (const name of names) this.#confirmed.add(name);
  }

  /** For the effects of a plan that a person has agreed to. Throws CONFIRMATION_NEEDED. */
  agree(effects: readonly Irreversible[]): void {
    for (const { name, device } of effects) if (device !== undefined) this.#maySwitch.add(name);
    this.#refuse(effects.filter((one) => !this.#isAgreed(one)));
  }

  /** False if a person has to be asked. */
  covers(effects: readonly Irreversible[]): boolean {
    return effects.every((one) => this.#isAgreed(one));
  }

  /** Switches machines off. Throws CONFIRMATION_NEEDED, FENCE_DEVICE_FAILED. */
  async obtain(ctx: Context, effects: readonly Declared[]): Promise<void> {
    this.#refuse(effects.filter((one) => !this.#isAgreed(one)));
    for (const { name, switchOff } of effects) {
      if (switchOff === undefined || !this.#maySwitch.has(name) || this.#off.has(name)) continue;
      try {
        await switchOff(ctx);
        this.#off.add(name);
      } catch (error) {
        if (!this.#confirmed.has(name) || !hasCode(error, 'FENCE_DEVICE_FAILED')) throw error;
      }
    }
  }

  #isAgreed({ effect, name, device }: Irreversible): boolean {
    if (this.#confirmed.has(name)) return true;
    return effect === 'frees-pods' && (this.#off.has(name) || (device !== undefined && this.#maySwitch.has(name)));
  }

  /** A device that the plan did not show is not used. */
  #refuse(effects: readonly Irreversible[]): void {
    if (effects.length > 0) throw unconfirmedError(effects.map(({ device: _, ...effect }) => effect));
  }
}
