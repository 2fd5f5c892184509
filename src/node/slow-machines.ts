// Scales timeouts in installed files and pods. They follow cluster.yaml alone, so that all operators get the same plan.
import type { ClusterSpec } from '../spec/types.ts';
import type { KubeObject } from './object.ts';
import { UNITS_DIR } from './paths.ts';
import { installedScript } from './scripts/script.ts';

type Factor = Pick<ClusterSpec, 'timeFactor'>;

export function scaleTimeoutFor({ timeFactor = 1 }: Factor, timeout: number): number {
  return Math.round(timeout * timeFactor);
}

/** The text of a file on a machine, with the start timeout of a unit or the timeouts of a script scaled. */
export function scaledFile(spec: Factor, path: string, content: string): string {
  const scale = (timeout: number) => scaleTimeoutFor(spec, timeout);
  if (content.startsWith('#!')) return installedScript(content, scale);
  if (!path.startsWith(UNITS_DIR)) return content;
  return content.replace(/(?<=^TimeoutStartSec=)\d+$/gm, (seconds) => String(scale(Number(seconds))));
}

interface Probe {
  readonly initialDelaySeconds?: number;
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

/** Kubernetes' defaults. */
const PROBE_DEFAULTS: Required<Probe> = {
  initialDelaySeconds: 0,
  periodSeconds: 10,
  timeoutSeconds: 1,
  failureThreshold: 3,
};

/** Startup and readiness probes keep their period, so that a pod serves as soon as it can. */
const SCALED_FIELDS: Readonly<Record<string, readonly (keyof Probe)[]>> = {
  startupProbe: ['timeoutSeconds', 'failureThreshold'],
  livenessProbe: ['timeoutSeconds', 'initialDelaySeconds', 'periodSeconds'],
  readinessProbe: ['timeoutSeconds'],
};

/** A container with its probes scaled. */
export function scaledContainer(spec: Factor, container: Record<string, unknown>): Record<string, unknown> {
  if (spec.timeFactor === undefined) return container;
  const probes = Object.entries(SCALED_FIELDS).flatMap(([kind, fields]) => {
    const probe = container[kind] as Probe | undefined;
    if (probe === undefined) return [];
    const values = fields.map((field) => [field, scaleTimeoutFor(spec, probe[field] ?? PROBE_DEFAULTS[field])]);
    // The API omits a delay of 0, which would look like an edit.
    return [[kind, { ...probe, ...Object.fromEntries(values.filter(([, value]) => value !== 0)) }]];
  });
  return { ...container, ...Object.fromEntries(probes) };
}

interface WorkloadSpec {
  readonly template?: { readonly spec?: { readonly containers?: readonly Record<string, unknown>[] } };
}

/** An object with the probes of its pod template scaled, if it has one. */
export function scaledWorkload(spec: Factor, object: KubeObject): KubeObject {
  const workload = object.spec as WorkloadSpec | undefined;
  const pod = workload?.template?.spec;
  if (spec.timeFactor === undefined || pod?.containers === undefined) return object;
  const containers = pod.containers.map((container) => scaledContainer(spec, container));
  return { ...object, spec: { ...workload, template: { ...workload?.template, spec: { ...pod, containers } } } };
}
