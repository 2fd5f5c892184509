// `up --plan FILE`: stops the run before any step that the saved plan does not have.
import manifest from '../../../../package.json' with { type: 'json' };
import { hasReadApi } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { firstLine } from '../../../core/text.ts';
import type { OpenCluster } from '../../open/open-cluster.ts';
import { explainPlan, type PlannedPhase } from '../plan.ts';
import { inputDifferences, stepDifferences } from './compare.ts';
import { clusterKeys, type Digest, digestWith, keyIdOf } from './digests.ts';
import type { SavedPlan } from './file.ts';
import { digestInputs, savedSteps } from './save.ts';

const SHOWN = 20;

interface Source {
  readonly path: string;
  /** How to get a new plan. */
  readonly hint: string;
}

export class Hold {
  readonly #saved: SavedPlan;
  readonly #source: Source;
  #digest: Digest | undefined;
  /** A step has changed the cluster, so an error can no longer say that nothing was changed. */
  #hasBegun = false;
  /** From builtBy, before the first change. */
  #built: readonly (string | undefined)[] = [];

  /** `options`: those of this command that add steps. Throws PLAN_UNUSABLE. */
  constructor(saved: SavedPlan, source: Source, cluster: string, options: readonly string[]) {
    this.#saved = saved;
    this.#source = source;
    const text = (words: readonly string[]) => words.join(' ') || 'no options';
    if (saved.cluster !== cluster) throw this.#unusable(`it is for cluster ${saved.cluster}, not ${cluster}`);
    if (saved.quorate !== manifest.version)
      throw this.#unusable(`quorate ${saved.quorate} has made it, and this is quorate ${manifest.version}`);
    if (text(saved.options) !== text(options))
      throw this.#unusable(`it was made with ${text(saved.options)}, and this command has ${text(options)}`);
  }

  /** For a whole plan, from explainPlan. Throws PLAN_UNUSABLE, PLAN_CHANGED. */
  async checkPlan(ctx: Context, cluster: OpenCluster, explained: readonly PlannedPhase[]): Promise<void> {
    if (this.#hasBegun) return this.#compare(ctx, cluster, explained, true);
    const { unreachable, steps } = this.#saved;
    this.#built = builtBy(this.#saved, cluster);
    // An unreachable machine would only lose its steps, but other steps may rely on them. For example, cp1 must not be
    // removed if cp4 has not joined.
    const lost = Object.values(cluster.observed.machines).flatMap(({ name, state, error }) => {
      const isLost = state === 'unreachable' && !unreachable.includes(name);
      return isLost && steps.some(({ machine }) => machine === name)
        ? `${name} is unreachable: ${firstLine(error?.message ?? 'no response')}`
        : [];
    });
    if (lost.length > 0) throw this.#changed(lost);
    await this.#compare(ctx, cluster, explained, false);
  }

  /** For a phase that has just been planned again, and runs next. Throws PLAN_CHANGED. */
  async checkPhase(ctx: Context, cluster: OpenCluster, { phase, steps }: PlannedPhase): Promise<void> {
    const risky = steps.filter(({ irreversible }) => irreversible);
    const explained = await explainPlan(ctx, cluster.fleet, [{ phase, steps: risky }]);
    const others = { phase, steps: steps.filter((one) => !risky.includes(one)) };
    await this.#compare(ctx, cluster, [others, ...explained], true);
    this.#hasBegun ||= phase.isImplied !== 'on-this-host';
  }

  async #compare(
    ctx: Context,
    cluster: OpenCluster,
    planned: readonly PlannedPhase[],
    isRunning: boolean,
  ): Promise<void> {
    this.#digest ??= this.#digestFor(cluster);
    const followUps = planned.flatMap(({ phase, steps }) =>
      steps.flatMap(({ id, isImplied = phase.isImplied }) => (isImplied === 'follow-up' ? id : [])),
    );
    const differences = [
      ...inputDifferences(this.#saved.inputs, await digestInputs(ctx, cluster, this.#digest)),
      ...stepDifferences(this.#saved.steps, await savedSteps(ctx, planned, this.#digest), {
        isRunning,
        followUps: new Set(followUps),
        isBuilt: (machine) => this.#built.includes(machine),
      }),
    ];
    if (differences.length > 0) throw this.#changed(differences);
  }

  #digestFor({ observed }: OpenCluster): Digest {
    const { salt, keyId, cluster } = this.#saved;
    if (keyId === undefined) return digestWith(salt, undefined);
    const keys = clusterKeys(observed);
    const key = keys.find((one) => keyIdOf(salt, one) === keyId);
    if (key !== undefined) return digestWith(salt, key);
    throw this.#unusable(
      keys.length === 0
        ? `it is for an existing cluster ${cluster}, and no reachable machine has that cluster's keys`
        : `it is for another cluster named ${cluster}, or the service account key has been rotated since`,
    );
  }

  #unusable(why: string): QuorateError {
    const { path, hint } = this.#source;
    return new QuorateError('PLAN_UNUSABLE', escapeControlCharacters(`cannot use ${path}: ${why}`), { hint });
  }

  #changed(found: readonly string[]): QuorateError {
    const { path, hint } = this.#source;
    const differences = [...new Set(found)].map((text) => escapeControlCharacters(text));
    const more = differences.length > SHOWN ? [`and ${differences.length - SHOWN} more`] : [];
    const head = this.#hasBegun
      ? `the run has stopped part-way, because its next steps go beyond the plan in ${path}:`
      : `the plan in ${path} is out of date, and nothing was changed:`;
    return new QuorateError('PLAN_CHANGED', [head, ...differences.slice(0, SHOWN), ...more].join('\n'), {
      hint: `see who has changed the cluster: quorate runs list\n${hint}`,
      data: { differences, hasBegun: this.#hasBegun },
    });
  }
}

/** The machines of the saved plan that have not joined yet. It has `undefined` too for a new cluster. */
function builtBy({ keyId, joining }: SavedPlan, { observed }: OpenCluster): readonly (string | undefined)[] {
  if (!hasReadApi(observed)) return [];
  const { record, nodes } = observed.kube ?? {};
  if (keyId === undefined && record === undefined && joining.length > 0) return [undefined, ...joining];
  return joining.filter((name) => !findByName(nodes, name)?.ready);
}
