// What health, status and recover say of the checks of add-ons.

import { ifPresent, isUnread } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { ADDON_CHECKS, hasAddonOf } from '../addons/check-addons.ts';
import { collectUsage, scrapeTargets } from '../addons/checks/metrics.ts';
import {
  type Condition,
  clusterProblem,
  expectNoProblems,
  notApplicable,
  unchecked,
  unknown,
} from '../findings/condition.ts';
import { explainsAll } from '../findings/explains.ts';
import type { SituationRule } from '../findings/finding.ts';
import type { Note } from '../findings/notes.ts';
import type { Observation } from '../observed.ts';

export const ADDON_CONDITIONS: readonly Condition[] = ADDON_CHECKS.map((check) => ({
  id: check.id,
  title: check.title,
  appliesTo: (spec) => hasAddonOf(spec, check),
  check: (_spec, observed) => {
    const result = observed.inspection?.addonChecks?.[check.id];
    if (result === undefined) return unchecked(observed, 'addonChecks');
    if (isUnread(result)) return unknown(`cannot check: ${firstLine(result.unread.message)}`);
    if (result.notApplicable !== undefined) return notApplicable(result.notApplicable);
    return escapeControlCharacters(
      expectNoProblems(
        result.problems.map(({ found }) => clusterProblem(found)),
        result.summary,
      ),
    );
  },
}));

function resultsOf({ inspection }: Observation) {
  return ADDON_CHECKS.flatMap((check) => {
    const result = ifPresent(inspection?.addonChecks?.[check.id]);
    return result === undefined ? [] : { check, ...escapeControlCharacters(result) };
  });
}

export const failingAddonChecks: SituationRule = (_spec, observed) =>
  resultsOf(observed).flatMap(({ check, problems }) =>
    problems.map(({ title, found, isCertain, ...step }) => ({
      id: 'addon-broken' as const,
      title: title ?? `${check.name} runs, but does not do its job`,
      found: [found],
      explains: explainsAll([check.id]),
      // These ask every node.
      ...(!isCertain &&
        [collectUsage, scrapeTargets].includes(check) && { layer: 'add-ons' as const, on: 'any' as const }),
      ...step,
    })),
  );

/** The claims, as namespace/name, that the check of their provisioner has judged. */
export function reportedClaims(observed: Observation): readonly string[] {
  return resultsOf(observed).flatMap(({ claims = [] }) => claims);
}

const SHOWN = 5;

export function unservedApplicationNotes(observed: Observation): readonly Note[] {
  return resultsOf(observed).flatMap(({ notes = [] }) =>
    notes.slice(0, SHOWN).map(({ id, found, command, more }) => ({
      id: id ?? 'application-unserved',
      text: found,
      fix: command,
      fixKind: 'inspect',
      more: more ?? 'docs/guides/storage-and-ingress.md',
    })),
  );
}
