// Compares findings with earlier ones. Pods move, so an outage is known by its subject and not by its node.
import * as z from 'zod';
import { OUTCOMES } from './findings.ts';
import { isOutage } from './model/effects.ts';
import { objectName as nameOf } from './report/words.ts';

export interface Comparison {
  /** Outages, blocked drains and critical risks that the baseline lacks, and all that is down now. */
  readonly added: readonly string[];
  /** What the baseline could check, and this run could not. */
  readonly addedUnknowns: readonly string[];
  readonly known: number;
  readonly gone: number;
}

const text = z.string();
const subject = z.object({ kind: text, namespace: text.optional(), name: text });
const accepted = text.optional();
const impact = z.object({
  subject,
  accepted,
  outcome: z.enum(OUTCOMES),
  why: text,
  stops: z.boolean().optional(),
  blocksDrain: z.boolean().optional(),
});

/** Earlier baselines name a certificate or a flag only in the message. This is their wording, which cannot change. */
function formerSubject(message: string): z.infer<typeof subject> | undefined {
  const [, file, flag] =
    /^(?:the certificate of (.*) (?:expires|has expired)|(--\S+ of \S+) differs)/.exec(message) ?? [];
  return file ? { kind: 'Certificate', name: file } : flag ? { kind: 'Flag', name: flag } : undefined;
}
const risk = z
  .object({ code: text, severity: text, message: text, subject: subject.optional(), accepted })
  .overwrite((one) => ({ ...one, subject: one.subject ?? formerSubject(one.message) }));

/** The part of an Assessment that is compared. Every release has written it. */
export const BASELINE = z.object({
  scenarios: z.array(z.object({ kind: text, impacts: z.array(impact) })),
  risks: z.array(risk),
  unknowns: z.array(z.object({ code: text, message: text, kind: text.optional(), subject: subject.optional() })),
});
export type Baseline = z.infer<typeof BASELINE>;

const WHEN: Readonly<Record<string, string>> = {
  node: 'if a node fails',
  zone: 'if a zone fails',
  drain: 'in a drain',
  'cold-start': 'after a cold start',
  combination: 'if the chosen nodes fail',
};
/** What stops with a node also stops with its zone, and in its drain. */
const IMPLIED: Readonly<Record<string, readonly string[]>> = { node: ['zone', 'drain'] };

interface BaselineFinding {
  readonly words: string;
  /** The keys of findings that are no worse. */
  readonly covers: readonly string[];
  readonly isUnknown?: boolean;
}

function findingsIn({ scenarios, risks, unknowns }: Baseline): Map<string, BaselineFinding> {
  const all = new Map<string, BaselineFinding>();
  for (const { kind, impacts } of scenarios) {
    for (const one of impacts.filter((each) => each.accepted === undefined)) {
      const levels = ['may stop', 'stops', 'stays down'];
      const level = one.outcome === 'stays-down' ? 2 : isOutage(one) ? 1 : one.outcome === 'unknown' ? 0 : -1;
      const keyOf = (what: string, when = kind) => `${nameOf(one.subject)} ${what} ${WHEN[when]}`;
      const covers = [kind, ...(IMPLIED[kind] ?? [])].flatMap((when) =>
        levels.slice(0, level + 1).map((what) => keyOf(what, when)),
      );
      const [key, blocks] = [keyOf(levels[level] ?? ''), `${nameOf(one.subject)} blocks a drain`];
      if (level >= 0) all.set(key, { words: `${key}: ${one.why}`, covers, isUnknown: level === 0 });
      if (one.blocksDrain) all.set(blocks, { words: `${blocks}: ${one.why}`, covers: [blocks] });
    }
  }
  for (const { code, severity, message, ...risk } of risks) {
    const key = `${code} ${risk.subject && nameOf(risk.subject)}`;
    const covers = /^(already-down|node-not-ready)$/.test(code) ? [] : [key];
    if (severity === 'critical' && risk.accepted === undefined) all.set(key, { words: message, covers });
  }
  for (const { code, kind, message, subject: about } of unknowns) {
    const key = `${code} ${about ? nameOf(about) : kind}`;
    all.set(key, { words: message, covers: [key], isUnknown: true });
  }
  return all;
}

export function compare(now: Baseline, before: Baseline): Comparison {
  const [present, former] = [findingsIn(now), findingsIn(before)];
  const covered = (all: ReadonlyMap<string, BaselineFinding>) =>
    new Set([...all.values()].flatMap(({ covers }) => covers));
  const [known, remaining] = [covered(former), covered(present)];
  const fresh = [...present].flatMap(([key, finding]) => (known.has(key) ? [] : finding));
  const isCertain = ({ isUnknown }: BaselineFinding) => !isUnknown;
  const added = fresh.filter(isCertain).map(({ words }) => words);
  return {
    added,
    addedUnknowns: fresh.flatMap(({ words, isUnknown }) => (isUnknown ? words : [])),
    known: [...present.values()].filter(isCertain).length - added.length,
    gone: [...former].filter(([key, finding]) => isCertain(finding) && !remaining.has(key) && !present.has(key)).length,
  };
}
