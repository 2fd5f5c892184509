// What held workers rule out. Pure.
import type { Observed } from '../../../cluster/observed.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { HeldWorkers } from '../../../spec/settings/held-workers.ts';
import { type ClusterSpec, controlPlanes } from '../../../spec/types.ts';
import { isOlder, isWithinSkew, KUBELET_SKEW } from '../../../spec/versions/versions.ts';
import { heldWorkers } from '../../open/upgrade-stage.ts';

/** Throws VERSION_SKEW. */
export function refuseHeldSkew(held: HeldWorkers, to: string): void {
  const behind = Object.entries(held).filter(([, version]) => isOlder(version, to) && !isWithinSkew(version, to));
  if (behind.length === 0) return;
  const names = behind.map(([name, version]) => `${name} (${version})`).join(', ');
  const text = `${names} would be more than ${KUBELET_SKEW} minor versions behind ${to}`;
  throw new QuorateError('VERSION_SKEW', text, { hint: 'upgrade the workers first; to see how: quorate upgrade' });
}

/** Throws VERSION_SKEW. */
export function refuseBrokenStage(spec: ClusterSpec, observed: Observed): void {
  const to = spec.kubernetesVersion;
  const held = heldWorkers(spec, observed);
  refuseHeldSkew(held, to);
  const recorded = observed.kube?.record?.heldWorkers ?? {};
  const promoted = controlPlanes(spec).find(({ name }) => isOlder(recorded[name] ?? to, to));
  if (promoted === undefined) return;
  const { name } = promoted;
  throw new QuorateError('VERSION_SKEW', `${name} cannot become a control plane while it stays at ${recorded[name]}`, {
    hint: `undo the edit of its role, and upgrade it first: quorate upgrade --to ${to} --workers ${name}`,
  });
}
