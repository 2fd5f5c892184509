// What `status`, `health`, `plan` and `upgrade` say between the stages of an upgrade. Pure.

import { ifPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { HeldWorkers } from '../../spec/settings/held-workers.ts';
import type { Observation } from '../observed.ts';
import type { Finding } from './finding.ts';

/** `w2, w3 stay at v1.36.3`. */
export function describeHeld(held: HeldWorkers): string {
  const groups = [...Map.groupBy(Object.entries(held), ([, version]) => version)].map(([version, workers]) => {
    const names = workers.map(([name]) => name);
    return `${abbreviateNames(names)} ${names.length === 1 ? 'stays' : 'stay'} at ${version}`;
  });
  return groups.join('; ');
}

export const nextStageCommand = (version: string): string => `quorate upgrade --to ${version}`;

/** It has no `fix`: nothing is broken, and a script that runs fixes must not upgrade workers. */
export function stageNotes({ kube }: Observation): readonly Finding[] {
  const record = ifPresent(kube)?.record;
  if (record?.heldWorkers === undefined) return [];
  const version = record.upgradingTo ?? record.kubernetesVersion;
  const title = `${describeHeld(record.heldWorkers)}; to finish the upgrade: ${nextStageCommand(version)}`;
  return [
    { id: 'upgrade-staged', severity: 'note', title, more: 'docs/guides/upgrade-kubernetes.md#upgrade-in-stages' },
  ];
}
