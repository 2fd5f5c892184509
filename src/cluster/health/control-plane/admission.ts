// Webhooks, policies and quotas can reject the pods that the control plane itself needs.

import { admissionWorkaround } from '../../admission/admission.ts';
import { type Condition, ok } from '../../findings/condition.ts';
import type { Finding, SituationRule } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

export const podsAdmitted: Condition = {
  id: 'admission',
  title: 'the API admits new pods to kube-system',
  inspects: 'refusal',
  find: (spec, observed) => [...refusedPods(spec, observed), ...admissionNotes(observed)],
  summarize: () => ok('checked with a dry run'),
};

const refusedPods: SituationRule = (_spec, { inspection }) => {
  const { refusal } = inspection ?? {};
  if (!refusal) return [];
  const title = 'the API refuses new pods in kube-system';
  return [
    {
      id: 'pods-refused',
      title,
      found: [refusal.reason],
      fails: 'admission',
      detail: refusal.reason,
      place: 'users-objects',
      ...admissionWorkaround(refusal),
    },
  ];
};

function admissionNotes({ inspection }: Observation): readonly Finding[] {
  const why = inspection?.errors?.blockedWrites;
  if (why === undefined) return [];
  const title = `cannot check webhooks and admission policies: ${why}`;
  return [{ id: 'admission-unchecked', severity: 'note', title, more: 'docs/runbooks/writes-blocked.md' }];
}
