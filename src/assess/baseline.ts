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
  /** Not counted: the release that wrote the baseline did not look for these. */
  readonly notCompared: readonly string[];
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
  cause: text.optional(),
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
  revision: z.number().optional(),
  applications: z.array(z.object({ kind: text, weakest: z.object({ subject }).optional() })).optional(),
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

const SINCE_REVISION_3 = /^(named-member|named-node|maybe-sharded|shard|instance|no-pods|no-status)$/;

/** The findings as the baseline's release judged them, so that an upgrade of quorate alone fails no pipeline. */
function comparable(now: Baseline, { revision = 0, applications = [], unknowns }: Baseline): Baseline {
  if (revision >= 4) return now;
  const isNew = (code = '') => revision < 3 && SINCE_REVISION_3.test(code);
  const wasBlind = revision < 3 || unknowns.some(({ kind = '' }) => /^(services|ingresses|webhooks)$/.test(kind));
  const links = applications.flatMap(({ kind, weakest }) => (weakest ? { kind, ...weakest } : []));
  const paused = links.flatMap((one) =>
    wasBlind && /controller|monitoring/.test(one.kind) ? nameOf(one.subject) : [],
  );
  // The members of `zk*` were judged one by one.
  const wasSplit = ({ name }: { name: string }) =>
    name.endsWith('*') && links.some(({ subject: one }) => one.name !== name && one.name.startsWith(name.slice(0, -1)));
  const scenarios = now.scenarios.map(({ kind, impacts }) => ({
    kind,
    impacts: impacts
      .filter((one) => !isNew(one.cause) && !paused.includes(nameOf(one.subject)) && !wasSplit(one.subject))
      .map((one) =>
        revision < 3 && one.cause === 'start-dependency' && isOutage(one)
          ? { ...one, outcome: 'returns' as const }
          : one,
      ),
  }));
  return { ...now, scenarios, unknowns: now.unknowns.filter(({ code }) => !isNew(code)) };
}

export function compare(now: Baseline, before: Baseline): Comparison {
  const [every, present, former] = [findingsIn(now), findingsIn(comparable(now, before)), findingsIn(before)];
  const covered = (all: ReadonlyMap<string, BaselineFinding>) =>
    new Set([...all.values()].flatMap(({ covers }) => covers));
  const [known, remaining] = [covered(former), covered(every)];
  const fresh = [...present].flatMap(([key, finding]) => (known.has(key) ? [] : finding));
  const isCertain = ({ isUnknown }: BaselineFinding) => !isUnknown;
  const added = fresh.filter(isCertain).map(({ words }) => words);
  return {
    added,
    addedUnknowns: fresh.flatMap(({ words, isUnknown }) => (isUnknown ? words : [])),
    notCompared: [...every].flatMap(([key, { words }]) => (known.has(key) || present.has(key) ? [] : words)),
    known: [...present.values()].filter(isCertain).length - added.length,
    gone: [...former].filter(([key, finding]) => isCertain(finding) && !remaining.has(key) && !present.has(key)).length,
  };
}
