// The findings of each add-on's own check.

import { ifPresent, isUnread } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { ADDON_CHECKS, hasAddonOf } from '../addons/check-addons.ts';
import type { AddonCheck, AddonNote, AddonProblem } from '../addons/checks/check.ts';
import { collectUsage, scrapeTargets } from '../addons/checks/metrics.ts';
import { type Condition, NOT_CHECKED, notApplicable, ok, unknown } from '../findings/condition.ts';
import type { Finding, Situation } from '../findings/finding.ts';
import type { Observation } from '../observed.ts';

const SHOWN = 5;

export const ADDON_CONDITIONS: readonly Condition[] = ADDON_CHECKS.map((check) => ({
  id: check.id,
  title: check.title,
  appliesTo: (spec) => hasAddonOf(spec, check),
  inspects: 'addonChecks',
  find: (_spec, { inspection }) => {
    const { problems = [], notes = [] } = ifPresent(inspection?.addonChecks?.[check.id]) ?? {};
    return escapeControlCharacters([
      ...problems.map((one) => faultOf(check, one)),
      ...notes.slice(0, SHOWN).map(unserved),
    ]);
  },
  summarize: (_spec, { inspection }) => {
    const result = inspection?.addonChecks?.[check.id];
    if (result === undefined) return unknown(NOT_CHECKED);
    if (isUnread(result)) return unknown(`cannot check: ${firstLine(result.unread.message)}`);
    return result.notApplicable === undefined
      ? ok(escapeControlCharacters(result.summary))
      : notApplicable(result.notApplicable);
  },
}));

function faultOf(check: AddonCheck, { title, found, isCertain, ...step }: AddonProblem): Situation {
  return {
    id: 'addon-broken',
    title: title ?? `${check.name} runs, but does not do its job`,
    found: [found],
    fails: check.id,
    detail: found,
    // These ask every node.
    ...(!isCertain && [collectUsage, scrapeTargets].includes(check) && { layer: 'requests' }),
    ...step,
  };
}

function unserved({ found, ...own }: AddonNote): Finding {
  const more = 'docs/guides/storage-and-ingress.md';
  return { id: 'application-unserved', severity: 'blocked', title: found, kind: 'inspect', more, ...own };
}

/** The claims, as namespace/name, that the check of their provisioner has judged. */
export function reportedClaims({ inspection }: Observation): readonly string[] {
  return ADDON_CHECKS.flatMap(({ id }) => ifPresent(inspection?.addonChecks?.[id])?.claims ?? []);
}
