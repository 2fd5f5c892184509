import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import type { Artifact, CachedArtifact } from '../../artifacts/types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { ApiProbe } from '../../cluster/kube/probe.ts';
import type { ObservedPart } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { SharedMaterial } from '../../pki/shared.ts';
import type { RunState } from './run-state.ts';

/** What the quorum gate counts while a step runs. */
export interface Disruption {
  /** The machine whose etcd member is down, leaves, or becomes a voter. */
  readonly machine: string;
  /** restart: the step returns only when the member is back. */
  readonly kind: 'restart' | 'remove' | 'promote';
  /** The whole machine stops, with its load balancer. */
  readonly isOff?: boolean;
}

/** What the steps of a run share. Each part is made on first use. */
export interface Toolbox {
  readonly fleet: Fleet;
  readonly run: RunState;
  /** Downloads what the cache does not have. */
  artifacts(ctx: Context, wanted: readonly Artifact[]): Promise<readonly CachedArtifact[]>;
  /** The user's offline bundle, which also has packages for machines. */
  readonly bundle?: BundleOpener;
  /** The CAs and keys of the cluster. `observed`: what the running phase was planned from; it saves an inspection. */
  shared(ctx: Context, observed?: Observation): Promise<SharedMaterial>;
  /** Waits for an API server that is ready. */
  kube(ctx: Context): Promise<KubeClient>;
  /** Returns a few seconds sooner than `kube`, for steps that retry requests to a starting API server. */
  startingKube(ctx: Context): Promise<KubeClient>;
  /** `machines`: those to inspect, by default all. */
  observe(ctx: Context, parts?: readonly ObservedPart[], machines?: Fleet['machines']): Promise<Observation>;
  /**
   * Checks the quorum gate again, for a step that has waited since the first check. `what` names the action in errors.
   */
  checkQuorumGate(ctx: Context, what: string, disruption: Disruption): Promise<void>;
  probe(ctx: Context, address: string): Promise<ApiProbe>;
}
