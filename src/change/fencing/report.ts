// Tells what the fence watcher did and refused: to its operator, in Events on the Node, and in the cluster's history.
import { abbreviateNames } from '../../cluster/health/condition.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/wait.ts';
import { operatorName, recordMoment } from '../engine/history.ts';
import type { Action, Refusal, RefusalReason } from './decide.ts';
import { removeRecord, writeRecord } from './records.ts';
import type { Sample, SampledNode } from './situation.ts';

export const WATCH_VERB = 'node fence --watch';
/** The API's limit for the note of an Event. */
const LONGEST_MESSAGE = 1_000;

type Done = 'PoweringOff' | 'Fenced' | 'PoweredOn' | 'Unfenced';

/** One line of the watcher's output. */
export interface WatchReport {
  readonly timeMs: number;
  /** Absent if it is about the watcher. */
  readonly node?: string;
  /** For a node, also the reason of its Event. */
  readonly event: Done | 'FenceRefused' | 'DryRun' | 'Watching' | 'Paused';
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
  /** Only for a dry run, which writes nothing. */
  readonly #said: Map<string, Set<string>> | undefined;

  constructor(ctx: Context, onReport: (report: WatchReport) => void, isDryRun: boolean) {
    this.#ctx = ctx;
    this.#onReport = onReport;
    this.#said = isDryRun ? new Map() : undefined;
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

  wouldDo({ name, power }: SampledNode, decision: Action): void {
    const { action } = decision;
    const then = action === 'fence' && decision.restarts ? ', and switch it on' : '';
    const what = action === 'fence' ? `switch it off with ${power?.title}, fence it${then}` : `${action} it`;
    if (action !== 'close' && this.#isNew(name, action))
      this.say({ node: name, event: 'DryRun', message: `would ${what}` });
  }

  async refusals({ kube }: Sample, all: readonly Refused[]): Promise<void> {
    const byText = new Map<string, string[]>();
    for (const { node, reason, why } of all) {
      const { name, refused } = node;
      if (this.#said ? !this.#isNew(name, reason) : refused.includes(reason)) continue;
      this.say({ node: name, event: 'FenceRefused', refusal: reason, message: why });
      if (this.#said) continue;
      await this.#event(kube, name, 'FenceRefused', why);
      await writeRecord(kube, 'refused', name, { reasons: [...refused, reason] });
      byText.set(why, [...(byText.get(why) ?? []), name]);
    }
    // One line for all nodes, or a large outage would push everything else out of the history.
    for (const [why, names] of byText) await this.history(kube, 'refused', `${abbreviateNames(names)}: ${why}`);
  }

  /** The node's outage is over. */
  async recovered({ kube }: Sample, { name, refused }: SampledNode): Promise<void> {
    if (this.#said) this.#said.delete(name);
    else if (refused.length > 0) await removeRecord(kube, 'refused', name);
  }

  async history(kube: KubeClient, outcome: 'ok' | 'refused', text: string): Promise<void> {
    const what = this.#ctx.redactor.redact(text);
    if (!this.#said) await this.#attempt('the history', recordMoment(kube, { verb: WATCH_VERB, outcome, what }));
  }

  #isNew(node: string, key: string): boolean {
    const said = this.#said?.get(node) ?? new Set();
    this.#said?.set(node, said);
    return !said.has(key) && Boolean(said.add(key));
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
