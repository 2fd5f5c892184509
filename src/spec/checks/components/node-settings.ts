// The configuration that each kubelet ends up with: upstream's defaults, quorate's, spec.kubelet, and the machine's.

import { differsIn } from '../../local-differences.ts';
import type { SpecPath } from '../../problem.ts';
import { SHARED_DISK_SETTINGS, shutdownDefaults } from '../../settings/kubelet-values.ts';
import { deepMerge, type Fields, isMap, ownValue } from '../../yaml/values.ts';
import type { CheckedMachine, SpecView } from '../view.ts';

export interface NodeSettings {
  readonly machine: CheckedMachine;
  readonly config: Fields;
  /** The path of the first of these fields that cluster.yaml sets. */
  readonly placeOf: (...fields: readonly string[]) => SpecPath;
}

/** Upstream defaults that the rules need (k8s.io/kubernetes, pkg/kubelet/apis/config/v1beta1/defaults.go). */
const UPSTREAM_DEFAULTS: Fields = {
  enforceNodeAllocatable: ['pods'],
  imageGCHighThresholdPercent: 85,
  imageGCLowThresholdPercent: 80,
  imageMinimumGCAge: '2m',
};

const mapOf = (value: unknown): Fields => (isMap(value) ? value : {});

export function nodeSettings({ spec, machines }: SpecView): readonly NodeSettings[] {
  const shared = deepMerge({ featureGates: mapOf(spec.featureGates) }, mapOf(spec.kubelet));
  return machines
    .filter(({ role }) => role === 'control-plane' || role === 'worker')
    .map((machine) => {
      const own = mapOf(machine.draft.kubelet);
      const isSharing = machine.driver !== undefined && differsIn('disk', { driver: machine.driver });
      const sources = [
        { path: [...machine.path, 'kubelet'], value: own },
        { path: ['spec', 'kubelet'], value: spec.kubelet },
        { path: ['spec'], value: { featureGates: spec.featureGates } },
      ];
      const placeOf = (...fields: readonly string[]): SpecPath => {
        const places = fields.flatMap((field) =>
          sources.flatMap(({ path, value }) => (ownValue(value, [field]) === undefined ? [] : [[...path, field]])),
        );
        return places[0] ?? ['spec', 'kubelet'];
      };
      const shutdown = shutdownDefaults(deepMerge(shared, own));
      const config = deepMerge(UPSTREAM_DEFAULTS, shutdown, isSharing ? SHARED_DISK_SETTINGS : {}, shared, own);
      return { machine, config, placeOf };
    });
}
