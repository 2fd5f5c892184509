// Reports what the fence watcher did and refused: to its operator, in Events on the Node, and in the cluster's history.

import { confirmHint } from '../change/fencing/switching.ts';
import { operatorName, recordMoment } from '../change/records/history.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { abbreviateNames, firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { type Action, NEEDS_PERSON, type Refusal, type RefusalReason } from './decide.ts';
import type { Sample, SampledNode } from './situation.ts';

export const WATCH_VERB = 'node fence --watch';
/** The API's limit for the note of an Event. */
const LONGEST_MESSAGE = 1_000;

type Done = 'Rebooting' | 'PoweringOff' | 'FoundOff' | 'Fenced' | 'PoweredOn' | 'Unfenced';

/** One line of the watcher's output. */
export interface WatchReport {
  readonly timeMs: number;
  /** Absent if it is about the watcher. */
  readonly node?: string;
  /** For an action or refusal, also the reason of its Event. */
  readonly event: Done | 'FenceRefused' | 'CheckFailed' | 'CheckPassed' | 'DryRun' | 'Watching' | 'Paused';
  readonly refusal?: RefusalReason;
  readonly message: string;
}

export interface Refused extends Refusal {
  readonly node: SampledNode;
}

/** Each refusal is reported once for each outage of a node. */
export class Reporter {
  readonly #ctx: Context;
  readonly #onReport: (report: WatchReport) => void;
  readonly #isDryRun: boolean;

  constructor(ctx: Context, onReport: (report: WatchReport) => void, isDryRun: boolean) {
    this.#ctx = ctx;
    this.#onReport = onReport;
    this.#isDryRun = isDryRun;
  }

  say(report: Omit<WatchReport, 'timeMs'>): void {
    this.#onReport({ timeMs: Date.now(), ...report, message: this.#ctx.redactor.redact(report.message) });
  }

  async action({ kube }: Sample, node: string, event: Done, message: string): Promise<void> {
    this.say({ node, event, message });
    await Promise.all([
      this.#event(kube, node, event, message),
      this.history(kube, 'ok', `${node}: ${event}: ${message}`),
    ]);
  }

  async wouldDo({ records }: Sample, { name, refused }: SampledNode, decision: Action, device?: string): Promise<void> {
    const { action } = decision;
    if (action === 'close' || refused.includes(action)) return;
    const then = action === 'fence' && decision.restarts ? ', and switch it on' : '';
    const first =
      action === 'fence' && decision.isFoundOff ? `accept "off" from ${device}` : `switch it off with ${device}`;
    const what = action === 'fence' ? `${first}, fence it${then}` : `${action} it`;
    this.say({ node: name, event: 'DryRun', message: `would ${what}` });
    await records.write('refused', name, { reasons: [...refused, action] });
  }

  async refusals({ kube, records }: Sample, all: readonly Refused[]): Promise<void> {
    const byText = new Map<string, string[]>();
    for (const { node, reason, why } of all) {
      const { name, refused, isFenced } = node;
      if (refused.at(-1) === reason) continue;
      await records.write('refused', name, { reasons: [...refused.filter((one) => one !== reason), reason] });
      if (refused.includes(reason)) continue;
      const message = NEEDS_PERSON.has(reason) && !isFenced ? `${why}; ${confirmHint(name)}` : why;
      this.say({ node: name, event: 'FenceRefused', refusal: reason, message });
      if (!this.#isDryRun) await this.#event(kube, name, 'FenceRefused', message);
      byText.set(why, [...(byText.get(why) ?? []), name]);
    }
    // One line for all nodes, or a large outage would push everything else out of the history.
    for (const [why, names] of byText) await this.history(kube, 'refused', `${abbreviateNames(names)}: ${why}`);
  }

  /** The node's outage is over. */
  async recovered({ records }: Sample, { name, refused }: SampledNode): Promise<void> {
    if (refused.length > 0) await records.remove('refused', name);
  }

  async history(kube: KubeClient, outcome: 'ok' | 'refused', text: string): Promise<void> {
    const what = this.#ctx.redactor.redact(text);
    if (!this.#isDryRun) await this.#attempt('the history', recordMoment(kube, { verb: WATCH_VERB, outcome, what }));
  }

  #event(kube: KubeClient, name: string, reason: Done | 'FenceRefused', text: string): Promise<void> {
    const now = new Date().toISOString();
    const event = {
      metadata: { namespace: 'default', generateName: `${name}.` },
      // As the kubelet writes it, so that kubectl describe finds it.
      involvedObject: { apiVersion: 'v1', kind: 'Node', name, uid: name },
      type: reason === 'PoweredOn' || reason === 'Unfenced' ? 'Normal' : 'Warning',
      reason,
      message: this.#ctx.redactor.redact(text).slice(0, LONGEST_MESSAGE),
      source: { component: 'quorate-fence-watcher', host: operatorName() },
      firstTimestamp: now,
      lastTimestamp: now,
      count: 1,
    };
    return this.#attempt('an Event', kube.create(`record an Event of ${name}`, 'Event', event));
  }

  /** A failed report must not leave a machine switched off. */
  async #attempt(what: string, write: Promise<unknown>): Promise<void> {
    await write.catch((error: unknown) => {
      throwIfAborted(this.#ctx);
      this.#ctx.emit('warning', { text: `cannot write ${what}: ${firstLine(messageOf(error))}` });
    });
  }
}
